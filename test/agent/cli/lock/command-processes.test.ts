import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CommandProcesses } from '../../../../agent/cli/lock/command-processes.ts';

function start(...argv: string[]): CommandProcesses {
  const command = new CommandProcesses(argv, process.env, 1_000);
  onTestFinished(() => {
    command.signal('SIGKILL');
    command.close();
  });
  return command;
}

/** Leaves a process in another group, and ends when that one runs. */
const escaping = 'setsid -f sh -c "echo; exec sleep 600 >&- 2>&-" | read -r line';

test('the watchdog kills the command at the time that was set last', async () => {
  const command = start('sleep', '600');
  command.killAfter(600_000);
  command.killAfter(10);
  expect(await command.exited).toBe(137);
});

test('the watchdog kills the command also if its search of /proc hangs', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, 'grep'), '#!/bin/sh\nexec sleep 600\n', { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
  const command = start('sleep', '600');
  command.killAfter(0);
  expect(await command.exited).toBe(137);
});

test.each([
  ['SIGKILL', (command: CommandProcesses) => command.signal('SIGKILL')],
  ['SIGTERM', (command: CommandProcesses) => command.signal('SIGTERM')],
  ['the watchdog', (command: CommandProcesses) => command.killAfter(0)],
])('%s also ends a process that has left the group', async (_, kill) => {
  const command = start('sh', '-c', escaping);
  expect(await command.exited).toBe(0);
  await expect.poll(() => command.processes()).toEqual([expect.stringMatching(/^sleep \(pid \d+\)$/)]);
  kill(command);
  await expect.poll(() => command.processes()).toEqual([]);
});

test('a program that does not exist has the exit status 127', async () => {
  expect(await start('/no-such-program').exited).toBe(127);
});

test('a real-time signal gives the exit status 128 plus its number', async () => {
  const command = start('sh', '-c', 'kill -34 $$');
  expect(await command.exited).toBe(162);
});
