import { expect, test } from 'vitest';
import { clockCheck } from '../../../checks/types/clock.ts';
import { diskCheck } from '../../../checks/types/disk.ts';
import { fileAgeCheck } from '../../../checks/types/file-age.ts';
import { loadCheck } from '../../../checks/types/load.ts';
import { memoryCheck } from '../../../checks/types/memory.ts';
import type { CheckTypeName, SpecOf } from '../../../proto/schema/definitions.ts';
import { VirtualClock, wallStartMs } from '../../sim/machine/clock.ts';
import { diskHost } from '../disks/replay.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

function spec<Name extends CheckTypeName>(keys: object): SpecOf<Name> {
  return define({ interval: '10s', ...keys }).spec as SpecOf<Name>;
}

const GiB = 1_073_741_824;
const gone = () => Promise.reject(Object.assign(new Error('ENOENT: no such file'), { code: 'ENOENT' }));

test.each([
  [50, 50, 'passing'],
  [81, 10, 'warning'],
  [10, 95, 'critical'],
])('disk: %d %% of the bytes and %d %% of the inodes used is %s', async (bytes, inodes, status) => {
  const facts = {
    disk: async () => ({
      totalBytes: 100 * GiB,
      freeBytes: (100 - bytes) * GiB,
      totalInodes: 1_000,
      freeInodes: 1_000 - inodes * 10,
      real: '/',
    }),
  };
  const result = await diskCheck(diskHost(facts, new VirtualClock())).run(spec({ disk: '/' }), context());
  expect(result).toMatchObject({ status, metrics: [{ name: 'used', value: bytes }, { name: 'inodes' }] });
  expect(result.output).toBe(
    `Disk /: ${bytes}.0 % of 100 GiB used, ${(100 - bytes) >= 100 ? '100' : (100 - bytes).toFixed(1)} GiB free, ${inodes}.0 % of the inodes used`,
  );
});

test('disk: a file system without inodes, one that is gone, and one that hangs', async () => {
  const clock = new VirtualClock();
  const empty = { totalBytes: GiB, freeBytes: GiB, totalInodes: 0, freeInodes: 0, real: '/' };
  const endless = { disk: async () => empty };
  expect((await diskCheck(diskHost(endless, clock)).run(spec({ disk: '/' }), context())).status).toBe(
    'passing',
  );
  expect((await diskCheck(diskHost({ disk: gone }, clock)).run(spec({ disk: '/x' }), context())).output).toBe(
    'Disk /x: ENOENT: no such file',
  );
  const hanging = { disk: () => new Promise<never>(() => {}) };
  const run = diskCheck(diskHost(hanging, clock)).run(spec({ disk: '/' }), context({ timeoutMs: 5_000 }));
  clock.runFor(5_000);
  expect((await run).output).toBe('Disk /: the file system did not respond within 5000 ms');
});

test.each([
  [50, 'passing'],
  [85, 'warning'],
  [96, 'critical'],
])('memory: %d %% used is %s', async (percent, status) => {
  const facts = { memory: async () => ({ totalBytes: 100 * GiB, availableBytes: (100 - percent) * GiB }) };
  expect(await memoryCheck(facts, new VirtualClock()).run(spec({ memory: true }), context())).toMatchObject({
    status,
  });
});

test.each([
  [{ load: true }, 'warning', 'Load: 9.00 over 5 min, 2.25 per CPU (4)'],
  [{ load: 1 }, 'critical', 'Load: 20.00 over 1 min, 5.00 per CPU (4)'],
  [{ load: 15, warning: 3 }, 'passing', 'Load: 8.00 over 15 min, 2.00 per CPU (4)'],
])('load: %j is %s', async (keys, status, output) => {
  const facts = { load: async () => ({ averages: [20, 9, 8] as const, cpus: 4 }) };
  expect(await loadCheck(facts).run(spec(keys), context())).toMatchObject({ status, output });
});

test('load: the metric and its thresholds are both totals of all CPUs', async () => {
  const facts = { load: async () => ({ averages: [20, 9, 8] as const, cpus: 3 }) };
  const { metrics } = await loadCheck(facts).run(spec({ load: true, warning: 1.1, critical: 4 }), context());
  expect(metrics).toMatchObject([{ name: 'load5', value: 9, warning: '3.3', critical: '12' }]);
});

test('file_age: a file is as old as its last change', async () => {
  const clock = new VirtualClock();
  const file = { path: '/x', mode: 0o644, uid: 0, isFile: true, modifiedWallMs: wallStartMs - 3_600_000 };
  const run = (keys: object) =>
    fileAgeCheck({ file: async () => file }, clock).run(spec({ file_age: '/x', ...keys }), context());
  expect(await run({ critical: '2h' })).toMatchObject({
    status: 'passing',
    output: 'File /x: written 1 h ago',
  });
  expect(await run({ warning: '1h', critical: '2h' })).toMatchObject({ status: 'warning' });
  expect(await run({ critical: '30m' })).toMatchObject({ status: 'critical' });
  expect(
    await fileAgeCheck({ file: gone }, clock).run(spec({ file_age: '/x', critical: '1h' }), context()),
  ).toMatchObject({
    status: 'critical',
    output: 'File /x: ENOENT: no such file',
  });
});

test.each([
  ['30s', 'passing', 'written 0 s ago'],
  ['1h0m0s', 'warning', 'dated 1 h in the future'],
  ['48h0m0s', 'critical', 'dated 2 days in the future'],
])('file_age: a file from %s in the future is %s', async (ahead, status, text) => {
  const modifiedWallMs = wallStartMs + Number.parseInt(ahead, 10) * (ahead.includes('h') ? 3_600_000 : 1_000);
  const facts = { file: async () => ({ path: '/x', mode: 0o644, uid: 0, isFile: true, modifiedWallMs }) };
  const run = fileAgeCheck(facts, new VirtualClock()).run(
    spec({ file_age: '/x', critical: '24h' }),
    context(),
  );
  expect(await run).toMatchObject({ status, output: expect.stringContaining(text) });
});

test.each([
  [120, 'passing', 'Clock: 120.0 ms ahead of the leader'],
  [-700, 'warning', 'Clock: 700.0 ms behind the leader'],
  [90_000, 'critical', 'Clock: 90000.0 ms ahead of the leader'],
  [null, 'passing', 'Clock: not compared, because no leader has answered'],
])('clock: %d ms is %s', async (offset, status, output) => {
  const measure = async () => (offset === null ? null : { offsetMs: offset, certainMs: Math.abs(offset) });
  const result = await clockCheck({ measure }).run(spec({ clock: true }), context());
  expect(result).toMatchObject({ status, output });
});

test.each([
  [{ critical: 'never' }, 'warning'],
  [{ warning: 'never', critical: 'never' }, 'passing'],
])('a very high load with %o is %s', async (keys, status) => {
  const check = loadCheck({ load: async () => ({ averages: [900, 900, 900], cpus: 1 }) });
  expect(await check.run(spec({ load: true, ...keys }), context())).toMatchObject({ status });
});

test('memory: a process that the kernel has killed is a warning for an hour, also after a reboot', async () => {
  const clock = new VirtualClock();
  const memory = new Map();
  const statusAfter = async (minutes: number, oomKills: number) => {
    clock.runFor(minutes * 60_000);
    const facts = { memory: async () => ({ totalBytes: GiB, availableBytes: GiB, oomKills }) };
    const { status, items } = await memoryCheck(facts, clock).run(
      spec({ memory: true }),
      context({ memory }),
    );
    return `${status} ${items![0]!.status}`;
  };
  expect(await statusAfter(0, 7)).toBe('passing passing');
  expect(await statusAfter(1, 8)).toBe('passing warning');
  expect(await statusAfter(59, 0)).toBe('passing warning');
  expect(await statusAfter(1, 0)).toBe('passing passing');
  expect(await statusAfter(1, 1)).toBe('passing warning');
});
