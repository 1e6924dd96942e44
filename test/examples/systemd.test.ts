import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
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
} from '../launcher/service-flags.ts';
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

test('the launcher script starts an agent with the flags that save memory', async (t) => {
  skipWithoutLinux(t);
  const cwd = mkdtempSync(`${tmpdir()}/launcher-`);
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  cpSync(new URL('../../agent/package/rollcall', import.meta.url), `${cwd}/rollcall`);
  writeFileSync(`${cwd}/node`, '#!/bin/sh\necho "$MALLOC_MMAP_THRESHOLD_" "$@"', { mode: 0o755 });
  const { stdout } = await promisify(execFile)('./rollcall', ['agent', '--server'], { cwd });
  expect(stdout).toContain([mallocEnvOfService().MALLOC_MMAP_THRESHOLD_, ...launcherFlagsOf()].join(' '));
  expect(stdout).toContain(' --disable-sigusr1 ');
  expect(stdout).toContain('main.js agent --server\n');
});
