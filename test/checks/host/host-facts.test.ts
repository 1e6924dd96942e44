import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { hostFacts, parseMemory } from '../../../checks/host/host-facts.ts';
import { hostProcesses } from '../../../checks/host/process/processes.ts';

const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-facts-'));
afterAll(() => rmSync(folder, { recursive: true }));
const facts = hostFacts(hostProcesses());

test('disk space is the same as in df', async () => {
  const disk = await facts.disk('/');
  const [total, free] = execFileSync('df', ['-B1', '--output=used,avail', '/'], { encoding: 'utf8' })
    .split('\n')[1]!
    .trim()
    .split(/\s+/)
    .map(Number);
  expect(Math.abs(disk.totalBytes - (total! + free!)) / disk.totalBytes).toBeLessThan(0.01);
  await expect(facts.disk('/no/such')).rejects.toMatchObject({ code: 'ENOENT' });
});

test('memory and load are plausible', async () => {
  const { totalBytes, availableBytes } = await facts.memory();
  expect(totalBytes).toBe(os.totalmem());
  expect(availableBytes).toBeGreaterThan(0);
  expect(availableBytes).toBeLessThan(totalBytes);
  expect(await facts.load()).toMatchObject({ averages: { length: 3 }, cpus: os.cpus().length });
});

test('the part of the ZFS cache that can be freed counts as available memory', () => {
  const meminfo = 'MemTotal:  1000 kB\nMemFree:  50 kB\nMemAvailable:  100 kB\n';
  const arcstats = (size: number) =>
    `name  type data\nc_min  4  102400\nl2_size  4  999\nsize  4  ${size * 1_024}\n`;
  const availableKiB = (text: string) => parseMemory(meminfo, text)!.availableBytes / 1_024;
  expect(['', arcstats(800), arcstats(60), arcstats(5_000)].map(availableKiB)).toEqual([
    100, 800, 100, 1_000,
  ]);
  expect(parseMemory('', '')).toBeNull();
});

test('file facts include permissions and the path without symbolic links', async () => {
  const file = path.join(folder, 'check');
  writeFileSync(file, 'hello');
  chmodSync(file, 0o750);
  symlinkSync(file, path.join(folder, 'link'));
  expect(await facts.file(path.join(folder, 'link'))).toMatchObject({
    path: file,
    mode: 0o750,
    isFile: true,
  });
  expect(await facts.file(folder)).toMatchObject({ isFile: false });
  expect(await facts.sha256(file)).toBe('2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824');
  await expect(facts.file('/no/such')).rejects.toMatchObject({ code: 'ENOENT' });
});

test('users and groups are found by name and by number', async () => {
  expect(await facts.user('root')).toMatchObject({ uid: 0, gid: 0, home: '/root' });
  expect(await facts.user('4242424')).toEqual({ uid: 4242424, gid: 4242424, home: '/' });
  expect(await facts.user('no-such-user')).toBeNull();
  expect(await facts.group('root')).toBe(0);
  expect(await facts.group('77')).toBe(77);
  expect(await facts.group('no-such-group')).toBeNull();
});
