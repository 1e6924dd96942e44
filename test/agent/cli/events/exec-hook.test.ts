import { type ChildProcess, execFileSync } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { runEventCommand } from '../../../../agent/cli/events/exec-hook.ts';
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
  await new Promise<void>((resolve) => {
    const onProcess = (message: unknown) => {
      const child = (message as { process: ChildProcess }).process;
      child.once('spawn', () => child.spawnargs.includes(command) && resolve());
    };
    subscribe('child_process', onProcess);
    onTestFinished(() => void unsubscribe('child_process', onProcess));
  });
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
    import { runEventCommand } from './dist/agent/cli/events/exec-hook.js';
    const run = () => runEventCommand('exit 0', ${JSON.stringify(event)}, 10_000);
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
