import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EventCommand, type EventCommandOptions } from '../../../../agent/cli/events/exec-retry.ts';
import { draftEvent } from '../../../../proto/schema/event-draft.ts';
import { Terminal } from '../harness.ts';

const event = {
  ...draftEvent({ Kind: 'node.failed', Node: 'web-1' }),
  Schema: 1 as const,
  Offset: 7,
  Time: '2026-11-22T03:12:00.000Z',
};

function commandOf(options: Partial<EventCommandOptions>) {
  const folder = mkdtempSync(join(tmpdir(), 'command-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'runs');
  const terminal = new Terminal();
  const { signal } = terminal.stop;
  const command = `echo run >> ${file}; ${options.command}`;
  const rest = { timeoutMs: 60_000, attempts: 0, signal, cursor: undefined, ...options };
  const runs = () => readFileSync(file, 'utf8').split('\n').length - 1;
  return { terminal, runs, file, each: new EventCommand({ ...rest, command }, terminal) };
}

test('a failed command is retried until it succeeds', async () => {
  const { terminal, runs, file, each } = commandOf({});
  const command = `echo run >> ${file}; test $(wc -l < ${file}) -ge 2`;
  const { signal } = terminal.stop;
  const again = new EventCommand(
    { command, timeoutMs: 60_000, attempts: 0, signal, cursor: undefined },
    terminal,
  );
  expect([await again.run(event), runs(), again.skipped]).toEqual([true, 2, 0]);
  expect(terminal.error.split('\n')).toEqual([
    'rollcall: warning: event 7: the command exited with code 1; retrying in 1 s, later events wait',
    '',
  ]);
  expect(each.skipped).toBe(0);
});

test('an event is skipped after the maximum number of attempts', async () => {
  const { terminal, runs, each } = commandOf({ command: 'kill -TERM 0', attempts: 2 });
  expect([await each.run(event), runs(), each.skipped]).toEqual([true, 2, 1]);
  expect(terminal.error).toMatch(
    /rollcall: error: skipped event 7: the command exited with code 143, 2 times in a row\n$/,
  );
});

test('stopping waits for the running command and does not retry it', async () => {
  const { terminal, runs, each } = commandOf({ command: 'sleep 0.2' });
  const running = each.run(event);
  terminal.stop.abort();
  expect([await running, runs()]).toEqual([true, 1]);
  expect(await each.run(event)).toBe(false);
  const failing = commandOf({ command: 'exit 1' });
  const ended = failing.each.run(event);
  failing.terminal.stop.abort();
  expect([await ended, failing.runs()]).toEqual([false, 1]);
  expect(failing.terminal.error).toContain('exited with code 1; stopped');
});
