import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { EventProgram } from '../../../../agent/cli/events/exec-hook.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { draftEvent } from '../../../../proto/schema/event-draft.ts';

const event: HealthEvent = {
  ...draftEvent({ Kind: 'node.failed', Node: 'web-1' }),
  Schema: 1,
  Offset: 7,
  Time: '2026-11-22T03:12:00.000Z',
};

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'exec-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const runEventCommand = (command: string, given: typeof event, timeoutMs: number) =>
  new EventProgram(['/bin/sh', '-c', command], timeoutMs).run(given);

test('each of many events has its own input and variables, also after a run has killed its group', async () => {
  const file = join(folder, 'out');
  const command = `case $ROLLCALL_OFFSET in 1) ;; 2) kill -KILL 0 ;; 3) kill 0 ;; *) cat >> ${file} ;; esac`;
  const program = new EventProgram(['/bin/sh', '-c', command], 60_000);
  const Output = ` $(id) \\n \` %s 'Ёʈ😀' ${'x'.repeat(100_000)}`;
  const events = [1, 2, 3, 4, 5].map((Offset) => ({ ...event, Offset, Output }));
  const kinds = [];
  for (const each of events) kinds.push((await program.run(each)).kind);
  expect(kinds).toEqual(['ok', 'failed', 'failed', 'ok', 'ok']);
  expect(
    readFileSync(file, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toEqual(events.slice(3));
});

test('the command gets the event on standard input', async () => {
  const file = join(folder, 'out');
  expect(
    await runEventCommand(`cat > ${file}; echo "$ROLLCALL_KIND $ROLLCALL_OFFSET" >> ${file}`, event, 10_000),
  ).toEqual({ kind: 'ok' });
  const [json, line] = readFileSync(file, 'utf8').split('\n');
  expect(JSON.parse(json!)).toEqual(event);
  expect(line).toBe('node.failed 7');
});

test('a non-zero exit code or a signal is a failure; not reading the input is none', async () => {
  expect(await runEventCommand('exit 3', event, 10_000)).toEqual({
    kind: 'failed',
    message: 'exited with code 3',
  });
  expect(await runEventCommand('kill -KILL 0', event, 10_000)).toEqual({
    kind: 'failed',
    message: 'was killed by SIGKILL',
  });
  expect(await runEventCommand('exec true', event, 10_000)).toEqual({ kind: 'ok' });
});

test('a real-time signal is a failure', async () => {
  expect(await runEventCommand('kill -34 $$', event, 10_000)).toEqual({
    kind: 'failed',
    message: 'exited with code 162',
  });
});

/** True for a zombie too. */
function isGone(pid: string): boolean {
  try {
    return / Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return true;
  }
}

test('a command can open /dev/stdin', async () => {
  const command = `grep -q '"Kind"' /dev/stdin`;
  expect(await runEventCommand(command, event, 60_000)).toEqual({ kind: 'ok' });
});

test('a command that times out is killed with its child processes', async () => {
  const file = join(folder, 'pid');
  const command = `sleep 300 & echo $! > ${file}; wait`;
  const result = runEventCommand(command, event, 300);
  await new Promise((resolve) => setImmediate(resolve));
  // While this process is blocked, its timer cannot kill the shell before the child has started.
  execFileSync('sh', ['-c', `until [ -s ${file} ]; do sleep 0.01; done`], { timeout: 60_000 });
  expect(await result).toEqual({ kind: 'failed', message: 'was killed after 300 ms' });
  const pid = readFileSync(file, 'utf8').trim();
  // The shell may exit a moment before its child.
  await expect.poll(() => isGone(pid), { timeout: 20_000 }).toBe(true);
});

test('without a free file descriptor the command is not started, and that is not a failure of the command', () => {
  const program = `
    import { closeSync, openSync } from 'node:fs';
    import { EventProgram } from './dist/agent/cli/events/exec-hook.js';
    const run = () => new EventProgram(['true'], 10_000).run(${JSON.stringify(event)});
    await run();
    const open = [];
    try { for (;;) open.push(openSync('/dev/null')); } catch {}
    const results = [await run()];
    for (const file of open) closeSync(file);
    console.log(JSON.stringify([...results, await run()]));`;
  const limited = [
    '-c',
    'ulimit -n 512; exec "$@"',
    'sh',
    process.execPath,
    '--input-type=module',
    '-e',
    program,
  ];
  const cwd = fileURLToPath(new URL('../../../../', import.meta.url));
  const results = JSON.parse(execFileSync('/bin/sh', limited, { cwd, encoding: 'utf8' }));
  expect(results).toEqual([
    { kind: 'not started', message: expect.stringMatching(/^could not be started: .*EMFILE/) },
    { kind: 'ok' },
  ]);
});
