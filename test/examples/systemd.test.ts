import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { expect, onTestFinished, test } from 'vitest';
import { requestOf, withAgentFlags } from '../../agent/cli/commands/agent.ts';
import {
  launcherFlagsOf,
  mallocEnvOfService,
  nodeFlagsOfService,
  serviceCommand,
} from '../bench/service-flags.ts';
import { skipWithoutLinux } from '../linux.ts';

test('Node.js accepts the flags of the systemd service', async () => {
  const flags = nodeFlagsOfService();
  expect(flags.length).toBeGreaterThan(0);
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '-p', '"started"']);
  expect(stdout).toBe('started\n');
});

test('the agent accepts the options of the systemd service', () => {
  const [, , , ...options] = serviceCommand();
  const command = withAgentFlags(new Command()).exitOverride();
  command.parse(options, { from: 'user' });
  expect(requestOf(command.opts())).toMatchObject({
    paths: ['/etc/rollcall.d'],
    flags: { dataDir: '/var/lib/rollcall' },
  });
});

test.for<[string, string, boolean]>([
  ['--config etc', '# server: true\nserver: false', false],
  ['--config missing', 'server: true', false],
  ['--data-dir data --config etc', 'node_name: a\nserver: true', true],
  ['-c etc/agent.yaml', '{"node_name":"a","server":true}', true],
  ['--config=etc', 'server: true', true],
  ['--data-dir .', 'server: true', true],
  ['--server', '', true],
])('the launcher script chooses the flags for `agent %s` with %j', async ([options, config, isServer], t) => {
  skipWithoutLinux(t);
  const cwd = mkdtempSync(`${tmpdir()}/launcher-`);
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  cpSync(new URL('../../agent/package/rollcall', import.meta.url), `${cwd}/rollcall`);
  writeFileSync(`${cwd}/node`, '#!/bin/sh\necho "$MALLOC_MMAP_THRESHOLD_" "$@"', { mode: 0o755 });
  mkdirSync(`${cwd}/etc`);
  writeFileSync(`${cwd}/etc/agent.yaml`, config);
  cpSync(`${cwd}/etc`, `${cwd}/config`, { recursive: true });
  const { stdout } = await promisify(execFile)('./rollcall', ['agent', ...options.split(' ')], { cwd });
  expect(stdout).toContain(
    [mallocEnvOfService().MALLOC_MMAP_THRESHOLD_, ...launcherFlagsOf(isServer)].join(' '),
  );
  expect(stdout).toContain(`main.js agent ${options}\n`);
  expect(stdout).toContain(' --disable-sigusr1 ');
});
