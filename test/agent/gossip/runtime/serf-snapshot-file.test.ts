import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { MembershipChange } from '../../../../agent/gossip/core/membership.ts';
import { SerfSnapshotFile, snapshotMembersMax } from '../../../../agent/gossip/runtime/serf-snapshot-file.ts';
import { RealDisk } from '../../../../proto/runtime/disk/disk.ts';
import { MemoryDisk } from '../../../../proto/runtime/disk/memory-disk.ts';
import { hostClock } from '../../../../proto/runtime/host-clock.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

let folder = '';
const errors: string[] = [];
const clocks = { member: 3, event: 4, query: 5 };

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rollcall-snapshot-'));
  errors.length = 0;
});
afterEach(() => rmSync(folder, { recursive: true }));

const path = () => join(folder, 'gossip', 'snapshot');
const open = (disk = new RealDisk()) =>
  SerfSnapshotFile.open({
    disk,
    clock: hostClock(),
    path: path(),
    clocks: () => clocks,
    onError: (message) => errors.push(message),
  });

function change(kind: MembershipChange['kind'], name: string, port = 8301): MembershipChange {
  const member = {
    name,
    address: { host: '10.0.0.1', port },
    tags: {},
    state: 'alive' as const,
    incarnation: 1,
    sinceWallMs: 0,
    vsn: [],
  };
  return { kind, member, evidence: null };
}

test('members and clocks survive a restart', async () => {
  const { file, content } = await open();
  expect(content.alive.size).toBe(0);
  file.note(change('joined', 'web'));
  file.note(change('joined', 'db'));
  file.note(change('failed', 'db'));
  file.note(change('updated', 'web', 8302));
  await file.close();
  const next = await open();
  expect(next.content).toEqual({ alive: new Map([['web', { host: '10.0.0.1', port: 8302 }]]), clocks });
  await next.file.close();
  expect(statSync(path()).mode & 0o777).toBe(0o600);
});

test('only the first change is written soon, the next ones together', async () => {
  const clock = new VirtualClock();
  const disk = new MemoryDisk();
  const options = { disk, clock, path: '/gossip/snapshot', clocks: () => clocks, onError: () => {} };
  const { file } = await SerfSnapshotFile.open(options);
  const read = async () =>
    Buffer.from((await disk.readFile(options.path)) ?? [])
      .toString()
      .replace(/^# crc32 \d+\n/, '');
  const end = 'clock: 3\nevent-clock: 4\nquery-clock: 5\n';
  file.note(change('joined', 'web'));
  await clock.settleFor(500);
  expect(await read()).toBe(`alive: web 10.0.0.1:8301\n${end}`);
  file.note(change('joined', 'db'));
  await clock.settleFor(4_000);
  expect(await read()).not.toContain('db');
  file.note(change('failed', 'web'));
  await clock.settleFor(1_000);
  expect(await read()).toBe(`alive: db 10.0.0.1:8301\n${end}`);
  file.note(change('updated', 'db'));
  file.note(change('reaped', 'unknown'));
  expect(clock.pendingTimers).toBe(0);
});

test('while the disk does not answer, only one write waits', async () => {
  const clock = new VirtualClock();
  const disk = new SimDisk({ random: new SeededRandom('snapshot'), clock });
  const options = { disk, clock, path: '/gossip/snapshot', clocks: () => clocks, onError: () => {} };
  const opening = SerfSnapshotFile.open(options);
  await clock.settleFor(10);
  const { file } = await opening;
  let writes = 0;
  disk.onOperation = ({ name }) => {
    if (name === 'rename') writes++;
  };
  disk.hang();
  for (let port = 1; port <= 20; port++) {
    file.note(change('updated', 'web', port));
    await clock.settleFor(5_000);
  }
  disk.release();
  await clock.settleFor(5_000);
  expect(writes).toBe(2);
  expect(Buffer.from(disk.content(options.path)!).toString()).toContain('alive: web 10.0.0.1:20\n');
});

test('after a leave the file has no members', async () => {
  const { file } = await open();
  file.note(change('joined', 'web'));
  file.noteLeave();
  file.note(change('joined', 'db'));
  await file.close();
  const next = await open();
  expect(next.content).toEqual({ alive: new Map(), clocks: { member: 0, event: 0, query: 0 } });
  await next.file.close();
});

test('a disk error is reported, and the next change is written', async () => {
  const disk = new RealDisk();
  const rename = disk.rename.bind(disk);
  disk.rename = () => Promise.reject(new Error('no space left'));
  const { file } = await open(disk);
  file.noteLeave();
  await file.close();
  expect(errors[0]).toBe(`cannot write the gossip snapshot ${path()}: no space left`);
  disk.rename = rename;
  await file.close();
  expect(readFileSync(path(), 'utf8')).toBe('leave\n');
});

test('a changed Lamport time is reported and not used', async () => {
  await (await open()).file.close();
  writeFileSync(path(), readFileSync(path(), 'utf8').replace('event-clock: 4', 'event-clock: 9'));
  expect((await open()).content.clocks.event).toBe(0);
  expect(errors).toEqual([expect.stringContaining('is damaged')]);
});

test('the number of members is limited, and a name cannot add lines', async () => {
  const { file } = await open();
  for (let i = 0; i <= snapshotMembersMax; i++) file.note(change('joined', `n${i}`));
  file.note(change('joined', 'a\nleave\nb'));
  await file.close();
  expect((await open()).content.alive.size).toBe(snapshotMembersMax);
});
