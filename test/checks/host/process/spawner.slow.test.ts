import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { ShellPool } from '../../../../checks/host/process/shell-pool.ts';
import { hostSpawner } from '../../../../checks/host/process/spawner.ts';
import { textOf } from '../../../../checks/output-buffer.ts';
import type { SpawnRequest, SpawnResult } from '../../../../proto/runtime/host.ts';
import { inOwnSession, openFiles, pidsWith, sleepDuration, until } from '../../real-host.ts';

describe.each([
  ['a shell for each script', Number.POSITIVE_INFINITY],
  ['shared shells', 0],
])('with %s', (_, runsMin) => {
  const spawner = hostSpawner(new ShellPool({ runsMin }));
  afterAll(() => spawner.stop());
  const env = { PATH: process.env.PATH ?? '/usr/bin:/bin' };

  function sh(script: string, more: Partial<SpawnRequest> = {}): Promise<SpawnResult> {
    return spawner.run({
      argv: ['/bin/sh', '-c', script],
      env,
      timeoutMs: 60_000,
      killAfterMs: 100,
      outputBytesMax: 4_096,
      ...more,
    });
  }

  test('the result has exit code, output of both streams and duration', async () => {
    const result = await sh('echo out; echo err >&2; exit 3');
    expect(result).toMatchObject({ exitCode: 3, signal: null, timedOut: false, leftProcesses: false });
    expect(textOf(result.output).split('\n').toSorted()).toEqual(['', 'err', 'out']);
    expect(result.outputBytes).toBe(8);
    expect(result.durationMs).toBeGreaterThan(0);
  });

  describe.each<[string, Partial<SpawnRequest>]>([
    ['a script', {}],
    ['a script without a parent shell', { env: { ...env, 'app.mode': '1' } }],
    ['a script of another user', process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {}],
  ])('%s', (_, more) => {
    test('can open /dev/stdout and /dev/stderr, also in later runs', async () => {
      const script = 'set -e; echo a >/dev/stdout; echo b >>/dev/stderr; echo c | tee /dev/stderr; exit 2';
      for (let run = 0; run < 3; run++) {
        const { exitCode, output } = await sh(script, more);
        expect([exitCode, textOf(output)]).toEqual([2, 'a\nb\nc\nc\n']);
      }
    });

    test('can have a pipe of its own for stderr, also in later runs', async () => {
      const script = 'set -e; echo a >&2; echo b; echo c >/dev/stderr; echo d >/dev/stdout; exit 1';
      for (const separatesStreams of [true, true, false, true]) {
        const { output, stdout, ...result } = await sh(script, { ...more, separatesStreams });
        expect(result).toMatchObject({ exitCode: 1, outputBytes: 8, leftProcesses: false });
        expect(textOf(output).split('\n').toSorted()).toEqual(['', 'a', 'b', 'c', 'd']);
        expect(stdout && textOf(stdout)).toBe(separatesStreams ? 'b\nd\n' : undefined);
      }
    });

    test('can open /dev/stdin after all input was written', async () => {
      const { output } = await sh('sleep 0.05; cat /dev/stdin >/dev/stderr', { ...more, input: 'event' });
      expect(textOf(output)).toBe('event');
    });
  });

  test('the next script gets the same pipe, unless a process that was left behind has it', async () => {
    const pipeOf = async (code: string) =>
      textOf((await sh(`readlink /proc/self/fd/1; ${code}`)).output).split('\n');
    const [first] = await pipeOf(':');
    const [second, pid] = await pipeOf(`${inOwnSession(`sleep ${sleepDuration()}`)}; echo $!`);
    const [third] = await pipeOf(':');
    process.kill(Number(pid), 'SIGKILL');
    expect(second).toBe(first);
    expect(third).not.toBe(first);
  });

  test('arguments are not interpreted by a shell', async () => {
    const argv = ['/bin/echo', '$HOME', '`id`', 'a  b', '*'];
    const result = await sh('', { argv });
    expect(textOf(result.output)).toBe('$HOME `id` a  b *\n');
  });

  test('the program gets only the given environment', async () => {
    const result = await sh('', { argv: ['/usr/bin/env'], env: { ONE: '1' } });
    expect(textOf(result.output)).toBe('ONE=1\n');
  });

  test('the program can read its input, or end without reading it', async () => {
    const input = 'x'.repeat(1_000_000);
    expect(textOf((await sh('wc -c', { input })).output).trim()).toBe('1000000');
    expect(await sh('exit 3', { input })).toMatchObject({ exitCode: 3 });
    expect(await sh('', { argv: ['/no/such/program'], input })).toMatchObject({ startError: 'ENOENT' });
  });

  test('a missing program and a missing folder are start errors', async () => {
    expect(await sh('', { argv: ['/no/such/program'] })).toMatchObject({
      startError: 'ENOENT',
      exitCode: null,
    });
    expect(await sh('true', { cwd: '/no/such/folder' })).toMatchObject({ startError: 'ENOENT' });
    expect(await sh('', { argv: ['/etc/passwd'] })).toMatchObject({ startError: 'EACCES' });
  });

  test('a system tool has the same results and limits as a script', async () => {
    const tool = { isSystemTool: true };
    const result = await sh('echo "$A,$HOME,$PWD"; cat; exit 3', {
      ...tool,
      env: { ...env, A: 'a' },
      cwd: '/',
    });
    expect([textOf(result.output), result.exitCode]).toEqual(['a,,/\n', 3]);
    expect(await sh('', { ...tool, argv: ['/no/such/program'] })).toMatchObject({ startError: 'ENOENT' });
    expect(await sh('', { ...tool, cwd: '/dev/null' })).toMatchObject({ startError: 'ENOTDIR' });
    const sleep = sleepDuration();
    expect(await sh(`sleep ${sleep} & wait`, { ...tool, timeoutMs: 100 })).toMatchObject({ timedOut: true });
    await until(() => pidsWith(sleep).length === 0);
  });

  test('the result has the signal that killed the program', async () => {
    expect(await sh('kill -9 $$')).toMatchObject({ exitCode: null, signal: 'SIGKILL', timedOut: false });
  });

  test.each([
    ['kill -34 $$', null, 'signal 34'],
    ['kill -64 $$', null, 'signal 64'],
    ['kill -40 0', null, 'signal 40'],
    ['kill -PIPE $$', null, 'SIGPIPE'],
    ['exit 137', 137, null],
    ['exit 127', 127, null],
  ])('%s has the exit code %s and the signal %s', async (script, exitCode, signal) => {
    expect(await sh(script)).toMatchObject({ exitCode, signal, outputBytes: 0 });
  });

  test('a search for a missing process does not find the parent shell', async () => {
    expect(await sh('', { argv: ['pgrep', '-f', `worker-${sleepDuration()}`] })).toMatchObject({
      exitCode: 1,
    });
  });

  test('the parent shell passes on every argument as it is', async () => {
    const words = ['', "it's", "'; echo no; '", '$(echo no) `echo no` "$HOME"', 'a\nb\\', '*', 'ü'];
    const result = await sh('', { argv: ['printf', '%s|', ...words] });
    expect(textOf(result.output)).toBe(`${words.join('|')}|`);
  });

  test('the program gets a variable whose name a shell does not accept', async () => {
    const result = await sh('', { argv: ['/usr/bin/env'], env: { 'app.mode': '1' } });
    expect(textOf(result.output)).toBe('app.mode=1\n');
  });

  test.each(['env', 'setsid'])('a script under %s has time to clean up after SIGTERM', async (wrapper) => {
    const abort = new AbortController();
    const sleep = sleepDuration();
    const argv = [wrapper, 'sh', '-c', `trap 'sleep 0.05; exit 7' TERM; sleep ${sleep} & wait`];
    const running = sh('', { argv, signal: abort.signal, killAfterMs: 60_000 });
    await until(() => pidsWith(sleep).length === 1);
    abort.abort();
    expect(await running).toMatchObject({ exitCode: 7 });
  });

  test('a timeout ends the whole process group and keeps the output', async () => {
    const sleep = sleepDuration();
    const result = await sh(`echo begin; sleep ${sleep} & sleep ${sleep}`, { timeoutMs: 1_000 });
    expect(result).toMatchObject({ timedOut: true, signal: 'SIGTERM' });
    expect(textOf(result.output)).toBe('begin\n');
    expect(pidsWith(sleep)).toEqual([]);
  });

  test('a program that ignores SIGTERM is killed', async () => {
    const sleep = sleepDuration();
    const result = await sh(`trap '' TERM; echo ignoring; while :; do sleep ${sleep}; done`, {
      timeoutMs: 1_000,
    });
    expect(result).toMatchObject({ timedOut: true, signal: 'SIGKILL' });
    expect(pidsWith(sleep)).toEqual([]);
  });

  test('a stopped program ends after the timeout', async () => {
    const result = await sh('kill -STOP $$; echo never', { timeoutMs: 1_000 });
    expect(result).toMatchObject({ timedOut: true, signal: 'SIGTERM' });
  });

  test('a program that closes its output ends after the timeout', async () => {
    const sleep = sleepDuration();
    const result = await sh(`exec >&- 2>&-; sleep ${sleep}`, { timeoutMs: 1_000 });
    expect(result.timedOut).toBe(true);
    expect(pidsWith(sleep)).toEqual([]);
  });

  test('a background process is killed when the program ends', async () => {
    const sleep = sleepDuration();
    const result = await sh(`sleep ${sleep} & echo done`);
    expect(result).toMatchObject({ exitCode: 0, timedOut: false, leftProcesses: true });
    expect(textOf(result.output)).toBe('done\n');
    expect(result.durationMs).toBeLessThan(60_000);
    expect(pidsWith(sleep)).toEqual([]);
  });

  test('a process outside the group that has the output open does not delay the result', async () => {
    const sleep = sleepDuration();
    const result = await sh(`${inOwnSession(`sleep ${sleep}`)}; echo done; echo $!`);
    expect(result).toMatchObject({ exitCode: 0, leftProcesses: true });
    const [, pid] = textOf(result.output).split('\n');
    process.kill(Number(pid), 'SIGKILL');
  });

  test('an output of 100 MB is truncated in the middle', async () => {
    const result = await sh('head -c 100000000 /dev/zero | tr "\\0" z; echo END', { timeoutMs: 20_000 });
    expect(result).toMatchObject({ exitCode: 0, outputBytes: 100_000_004 });
    expect(result.output.length).toBeLessThan(4_200);
    expect(textOf(result.output)).toMatch(/^z+\n\.\.\. cut \d+ of 100000004 bytes \.\.\.\nz+END\n$/);
  });

  test('the program has the configured resource limits', async () => {
    const limits = { memoryBytes: 64 * 1_048_576, openFiles: 32, fileBytes: 1_024, cpuSeconds: 7 };
    const result = await sh('ulimit -v; ulimit -n; ulimit -f; ulimit -t', { limits });
    expect(textOf(result.output).trim().split('\n')).toEqual(['65536', '32', '2', '7']);
  });

  test('the program has the configured priority', async () => {
    const result = await sh('nice', { nice: 5 });
    expect(textOf(result.output)).toBe('5\n');
  });

  test('an abort ends the program and is not a timeout', async () => {
    const abort = new AbortController();
    const sleep = sleepDuration();
    const running = sh(`sleep ${sleep}`, { signal: abort.signal });
    await expect.poll(() => pidsWith(sleep), { timeout: 60_000 }).toHaveLength(1);
    abort.abort();
    const result = await running;
    expect(result).toMatchObject({ timedOut: false, signal: 'SIGTERM' });
    const late = await sh(`sleep ${sleep}`, { signal: abort.signal });
    expect(late.signal).toBe('SIGTERM');
  });

  test('programs do not leak file descriptors', async () => {
    await sh('true');
    await spawner.stop();
    const before = openFiles();
    for (let round = 0; round < 5; round++) {
      await Promise.all([
        sh('true'),
        sh('sleep 0.2 & exit 1'),
        sh('sleep 5', { timeoutMs: 20 }),
        sh('', { argv: ['/no'] }),
      ]);
    }
    await spawner.stop();
    expect(openFiles()).toBeLessThanOrEqual(before + 1);
  });

  test.runIf(process.getuid?.() === 0)('a program can run as another user', async () => {
    const result = await sh('id -u; id -g; id -G', { uid: 65_534, gid: 65_534 });
    expect(textOf(result.output).trim().split('\n')).toEqual(['65534', '65534', '65534']);
  });

  test('a program that ended while this process was paused has not timed out', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'spawner-'));
    const done = join(folder, 'done');
    const timeoutMs = 2_000;
    const beganMs = performance.now();
    const running = sh(`echo fine; touch ${done}`, { timeoutMs });
    // The program must start before the pause.
    while (!existsSync(done)) await new Promise((resolve) => setImmediate(resolve));
    const cell = new Int32Array(new SharedArrayBuffer(4));
    Atomics.wait(cell, 0, 0, Math.max(0, timeoutMs - (performance.now() - beganMs)) + 200);
    const result = await running;
    rmSync(folder, { recursive: true });
    expect(result).toMatchObject({ exitCode: 0, timedOut: false });
    expect(textOf(result.output)).toBe('fine\n');
  });
});
