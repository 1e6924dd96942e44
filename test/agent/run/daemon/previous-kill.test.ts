/**
 * The records in these tests have the form that systemd 252 writes for the unit in examples/systemd/.
 * `test:hosts` uses the real systemd.
 */
import { mkdir, mkdtemp, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runtimeFolder, takePreviousKill } from '../../../../agent/run/daemon/previous-kill.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-previous-kill-'));
  await mkdir(join(folder, 'local'));
});
afterEach(() => rm(folder, { recursive: true }));

const counters = (kills: number) => `low 0\nhigh 0\nmax 37\noom 1\noom_kill ${kills}\noom_group_kill 0\n`;
const take = () => takePreviousKill(folder, folder);

test.each([
  ['kill -9', `signal killed KILL\n${counters(0)}`, '0', { signal: 'SIGKILL', outOfMemory: false }],
  ['a lack of memory', `signal killed KILL\n${counters(2)}`, '1', { signal: 'SIGKILL', outOfMemory: true }],
  [
    'kill -9 after the kernel killed a script',
    `signal killed KILL\n${counters(1)}`,
    '1',
    { signal: 'SIGKILL', outOfMemory: false },
  ],
  ['a host without counters', 'signal killed KILL\n', '', { signal: 'SIGKILL', outOfMemory: false }],
  ['the watchdog', `watchdog dumped ABRT\n${counters(1)}`, '0', { signal: 'SIGABRT', outOfMemory: false }],
  ['an exit with an error', `exit-code exited 1\n${counters(1)}`, '0', null],
  ['an orderly stop', 'success exited 0\n', '0', null],
])('the end of the previous process is understood: %s', async (_, record, survived, expected) => {
  await writeFile(join(folder, 'last-exit'), record);
  await writeFile(join(folder, 'survived'), survived);
  expect(await take()).toEqual(expected);
});

test('a record explains only one start', async () => {
  await writeFile(join(folder, 'last-exit'), 'signal killed KILL\n');
  expect(await take()).not.toBeNull();
  expect(await take()).toBeNull();
});

test('a record is ignored if another process has used the data directory since', async () => {
  await writeFile(join(folder, 'last-exit'), 'signal killed KILL\n');
  await utimes(join(folder, 'last-exit'), 1_000, 1_000);
  expect(await take()).toBeNull();
});

test('the agent does not use the runtime folder of another service', () => {
  expect(runtimeFolder({ RUNTIME_DIRECTORY: '/run/plugins:/run/rollcall' })).toBe('/run/rollcall');
  expect(runtimeFolder({ RUNTIME_DIRECTORY: '/run/nomad' })).toBeNull();
});
