import { beforeEach, expect, test, vi } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { SnapshotMeta } from '../../../../proto/raft/raft.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { Snapshotter } from '../../../../server/raft/consensus/snapshotter.ts';
import { SnapshotStore } from '../../../../server/raft/storage/snapshot-store.ts';
import type { Fsm } from '../../../../server/state/fsm/fsm.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SimDisk } from '../../../sim/machine/disk.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { silent } from '../../fakes.ts';
import { FsmHarness, membershipOf } from '../../fsm-harness.ts';

const membership = { index: 0, membership: membershipOf(['id-s1']) };

let calls: string[];
let clock: VirtualClock;
let hasHalted: boolean;

beforeEach(() => {
  calls = [];
  clock = new VirtualClock();
  hasHalted = false;
});

/** A snapshotter with its own disk. The other parts record their calls. */
async function make(fsm: Fsm, from?: Snapshotter, limits = {}) {
  const disk = new SimDisk({ random: new SeededRandom('snapshotter') });
  const snapshots = await SnapshotStore.open(disk, '/snapshots');
  const note = (name: string) => async () => {
    calls.push(name);
  };
  const call = async (_method: string, params: { meta: SnapshotMeta; position: number }) => {
    if (from === undefined) throw new ExpectedError('CONNECTION_LOST');
    return from.serve(params, 'id-s2');
  };
  const snapshotter = new Snapshotter(
    {
      snapshots,
      log: {
        write: async () => {},
        compactTo: async (meta) => void calls.push(`compact to ${meta.index}`),
        installSnapshot: note('replace the log'),
      },
      events: {
        flushed: note('events on disk'),
        reset: async ({ last }) => void calls.push(`reset events to ${last}`),
      },
      fsm,
      clock,
      hasHalted: () => hasHalted,
      logger: silent,
      origin: { clusterId: 'cluster', nodeId: 'node' },
      rpc: () => ({ call }) as unknown as Rpc,
    },
    membership,
    limits,
  );
  snapshotter.attach({
    pause: note('pause'),
    installed: (meta) => void calls.push(`installed ${meta.index}`),
    failed: () => void calls.push('failed'),
    sent: (peer, ok) => void calls.push(`sent to ${peer}: ${ok}`),
    halt: (error) => void calls.push(`halt: ${String(error)}`),
  });
  return { snapshotter, snapshots };
}

/** Waits until this call was recorded. */
async function done(name: string): Promise<void> {
  for (let turn = 0; !calls.includes(name) && turn < 1_000; turn++) {
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function filledHarness(): FsmHarness {
  const harness = new FsmHarness();
  for (const node of ['web-1', 'web-2', 'web-3']) harness.alive(node);
  return harness;
}

test('a snapshot is taken when the log has grown: events are flushed, the file is stored, the log is compacted', async () => {
  const { fsm } = filledHarness();
  const { snapshotter, snapshots } = await make(fsm, undefined, { entriesMax: 2 });
  const entry = { index: 3, term: 1, kind: 'noop' as const, data: new Uint8Array() };
  snapshotter.applied([entry]);
  expect(calls).toEqual([]);
  snapshotter.applied([entry]);
  await snapshotter.stop();
  expect(calls).toEqual(['events on disk', 'compact to 3']);
  expect(snapshots.newest?.header).toMatchObject({ lastOffset: 3, clusterId: 'cluster', meta: { index: 3 } });
});

test.each([
  ['takes a snapshot early when it is quiet', 2_048, 19, false, true],
  ['takes none while it is busy', 2_048, 100, false, false],
  ['takes none for a short log', 1_000, 19, false, false],
  ['takes none after a fault', 2_048, 0, true, false],
])('a server %s', async (_, entries, perSecond, isHalted, isTaken) => {
  const { snapshotter } = await make(filledHarness().fsm);
  const entry = { index: 3, term: 1, kind: 'noop' as const, data: new Uint8Array() };
  snapshotter.applied(Array(entries).fill(entry));
  hasHalted = isHalted;
  for (let second = 0; second < 30; second++) {
    snapshotter.applied(Array(perSecond).fill(entry));
    await clock.settleFor(1_000);
  }
  await snapshotter.stop();
  expect(calls).toEqual(isTaken ? ['events on disk', 'compact to 3'] : []);
});

test.each([
  ['entries', { entriesMax: 2 }, 48],
  ['bytes', { bytesMax: 20 }, 384],
])('after a large snapshot, the next one waits for more %s', async (_, limits, sizeMiB) => {
  const { snapshotter, snapshots } = await make(filledHarness().fsm, undefined, limits);
  vi.spyOn(snapshots, 'newest', 'get').mockReturnValue({ size: sizeMiB * 1024 * 1024 } as never);
  const entry = { index: 3, term: 1, kind: 'noop' as const, data: new Uint8Array(10) };
  snapshotter.applied(Array(5).fill(entry));
  expect(calls).toEqual([]);
  snapshotter.applied([entry]);
  await snapshotter.stop();
  expect(calls).toContain('compact to 3');
});

test('a snapshot of the leader replaces the log and the state while Raft is paused', async () => {
  const leader = filledHarness();
  const source = await make(leader.fsm);
  source.snapshotter.take();
  await source.snapshotter.stop();
  calls = [];
  const behind = new FsmHarness();
  const { snapshotter } = await make(behind.fsm, source.snapshotter);
  const { meta } = source.snapshots.newest!.header;
  snapshotter.fetch({ from: 'id-s1', meta });
  await done('installed 3');
  expect(calls).toEqual(['pause', 'reset events to 3', 'replace the log', 'installed 3']);
  expect(behind.fsm.state.catalog.names()).toEqual(['web-1', 'web-2', 'web-3']);
});

test('stopping the server cancels the fetch', async () => {
  const source = await make(filledHarness().fsm);
  source.snapshotter.take();
  await source.snapshotter.stop();
  calls = [];
  const behind = new FsmHarness();
  const { snapshotter } = await make(behind.fsm, source.snapshotter);
  snapshotter.fetch({ from: 'id-s1', meta: source.snapshots.newest!.header.meta });
  await snapshotter.stop();
  expect(calls).toEqual([]);
  expect(behind.fsm.state.index).toBe(0);
});

test('a failed fetch changes nothing', async () => {
  const behind = new FsmHarness();
  const { snapshotter, snapshots } = await make(behind.fsm);
  snapshotter.fetch({ from: 'id-s1', meta: { index: 3, term: 1, ...membershipMeta() } });
  await done('failed');
  expect(calls).toEqual(['failed']);
  expect(snapshots.newest).toBeNull();
  expect(behind.fsm.state.index).toBe(0);
});

test('a fetch fails when the leader has replaced the snapshot', async () => {
  const { snapshotter } = await make(filledHarness().fsm);
  const meta = { index: 1, term: 1, ...membershipMeta() };
  await expect(snapshotter.serve({ meta, position: 0 }, 'id-s2')).rejects.toMatchObject({
    code: 'NOT_FOUND',
  });
  expect(calls).toEqual(['sent to id-s2: false']);
});

function membershipMeta() {
  return { membership: membership.membership, membershipIndex: membership.index };
}

test.each([
  ['kv.write', 0],
  ['responseTimes.add', 1],
])('a tenth of the limit in entries of %s causes %i snapshots', async (kind, count) => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  const { snapshotter } = await make(harness.fsm, undefined, { bytesMax: 1_000 });
  const entry = { index: 1, term: 1, kind: 'command', data: new Uint8Array(100) } as const;
  snapshotter.applied([entry], [{ result: { kind } as never }]);
  await snapshotter.stop();
  expect(calls.filter((call) => call.startsWith('compact'))).toHaveLength(count);
});
