import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { formatProblem } from '../../../../agent/config/problems.ts';
import { allChecks } from '../../../../agent/config/reload/config-diff.ts';

async function load(text: string) {
  const folder = mkdtempSync(join(tmpdir(), 'script-key-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'old.hcl');
  writeFileSync(path, `enable_local_script_checks = true\n${text}`);
  const { definitions, problems } = await loadConfig({ paths: [path], flags: {}, partial: true });
  return {
    specs: allChecks(definitions).map(({ spec }) => spec),
    problems: problems.map((problem) => formatProblem(problem).replace(/^.*old\.hcl:/, '')),
  };
}

test('`script` of a check runs in a shell, with a warning', async () => {
  const { specs, problems } = await load(`
check { id = "a", script = "df | grep sda", interval = "10s" }
service { name = "web", check { script = "test -e /run/web", interval = "10s" } }
services { name = "db", checks { Script = "true", interval = "10s" } }`);
  expect(specs).toEqual([
    expect.objectContaining({ type: 'script', args: ['/bin/sh', '-c', 'df | grep sda'] }),
    expect.objectContaining({ type: 'script', args: ['/bin/sh', '-c', 'true'] }),
    expect.objectContaining({ type: 'script', args: ['/bin/sh', '-c', 'test -e /run/web'] }),
  ]);
  const text = 'is deprecated: write args: [/bin/sh, -c, COMMAND]';
  expect(problems).toEqual([
    `3:19: warning: check.script: ${text}`,
    `4:33: warning: service.check.script: ${text}`,
    `5:34: warning: services[0].checks[0].Script: ${text}`,
  ]);
});

test('`script` of a docker check runs in its shell', async () => {
  const check = 'docker_container_id = "c", shell = "/bin/bash", script = "true", interval = "10s"';
  expect((await load(`check { id = "a", ${check} }`)).specs).toEqual([
    expect.objectContaining({ type: 'docker', args: ['/bin/bash', '-c', 'true'] }),
  ]);
});

test('`script` beside `args` is an error', async () => {
  const { problems } = await load('check { id = "a", args = ["true"], script = "true", interval = "10s" }');
  expect(problems).toEqual([expect.stringContaining('error: check.script: is not a known key')]);
});
