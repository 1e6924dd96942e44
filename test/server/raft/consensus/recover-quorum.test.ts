import { expect, test } from 'vitest';
import type { ClusterIdentity } from '../../../../proto/rpc/rpc.ts';
import { MemoryDisk } from '../../../../proto/runtime/disk/memory-disk.ts';
import type { Disk } from '../../../../proto/runtime/host.ts';
import { DataFolder } from '../../../../proto/runtime/store/data-dir.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { Consensus } from '../../../../server/raft/consensus/consensus.ts';
import {
  inspectDisk,
  isRecovering,
  oldLogFolder,
  recover,
} from '../../../../server/raft/consensus/recover-quorum.ts';
import { SkippedEntries } from '../../../../server/raft/consensus/skipped-entries.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { TestCluster, type TestServer, until } from '../../cluster.ts';
import { silent } from '../../fakes.ts';

const nowWallMs = Date.UTC(2040, 0);
const newId = '11111111-2222-4333-8444-555555555555';

/** The disk of one of three servers with a few writes. */
async function lost(
  clusterIdentity: string,
): Promise<{ disk: MemoryDisk; server: TestServer; open(over?: Disk): Promise<DataFolder> }> {
  const cluster = new TestCluster(clusterIdentity);
  const server = await cluster.grow(3);
  const host = { id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
  for (let i = 0; i < 5; i++) {
    const node = { name: `db-${i}`, ...host, skipUpdate: false };
    const body = { kind: 'catalog.register' as const, v: 1 as const, node, service: null, checks: [] };
    await until(cluster, server.rpc.call('catalog.write', { body, idempotencyKey: null }));
  }
  await cluster.settle(1_000);
  const disk = await copyOf(server);
  const open = (over: Disk = disk) =>
    DataFolder.open('/data', { disk: over, random: cluster.random, clock: cluster.clock });
  return { disk, server, open };
}

async function copyOf(server: TestServer): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  for (const path of server.disk.paths()) {
    await (await disk.open(path, { create: true })).write(0, server.disk.content(path)!);
  }
  return disk;
}

test('inspecting a disk shows the servers, the state and the uncertain entries', async () => {
  const { disk, server, open } = await lost('survey');
  const folder = await open();
  const found = await inspectDisk(folder, disk);
  expect(found.nodeId).toBe(server.id);
  expect(found.servers.map(({ name }) => name).sort()).toEqual(['s1', 's2', 's3']);
  expect(found).toMatchObject({ firstOffset: 1, lastOffset: server.events.length, nodes: 8 });
  expect(found.lastTerm).toBeLessThanOrEqual(found.hardState.term);
  expect(isRecovering(folder)).toBe(false);
});

test('a recovered server keeps its log and is the only voter of a new cluster; the old log is kept', async () => {
  const { disk, server, open } = await lost('alone');
  const folder = await open();
  const before = await inspectDisk(folder, disk);
  await recover(folder, disk, newId, nowWallMs);
  const again = await open();
  const after = await inspectDisk(again, disk);
  expect(again.meta.clusterId).toBe(newId);
  expect(again.meta.clusterIdentity).toMatchObject({ clusterId: newId, formerly: [before.clusterId] });
  expect(after.servers).toEqual([{ id: server.id, name: server.name, voter: true }]);
  expect(after).toMatchObject({
    lastIndex: before.lastIndex + 2,
    lastTerm: before.hardState.term + 1,
    nodes: 8,
  });
  // After the gap come the events that remove the other servers and their service `consul`.
  expect(after.lastOffset).toBe(10 * nowWallMs + 4);
  expect((await disk.list(oldLogFolder(folder))).some((name) => name.endsWith('.log'))).toBe(true);
});

/** Fails at the n-th rename, like a process that is killed there. */
function killedAt(disk: Disk, count: number): Disk {
  let left = count;
  return new Proxy(disk, {
    get(target, name) {
      const value = Reflect.get(target, name) as unknown;
      if (typeof value !== 'function') return value;
      if (name !== 'rename') return value.bind(target);
      return (...words: [string, string]) => {
        left -= 1;
        return left < 0 ? Promise.reject(new Error('killed')) : target.rename(...words);
      };
    },
  });
}

test('after a kill at any rename the directory is unchanged, or the next recovery completes it', async () => {
  let marked = 0;
  let finished = false;
  for (let kill = 0; !finished && kill < 20; kill++) {
    const { disk, open } = await lost(`kill ${kill}`);
    const before = await inspectDisk(await open(), disk);
    const breaking = killedAt(disk, kill);
    finished = await recover(await open(breaking), breaking, newId, nowWallMs).then(
      () => true,
      () => false,
    );
    const again = await open();
    if (isRecovering(again)) marked++;
    else if (!finished) expect(again.meta.clusterId).toBe(before.clusterId);
    if (!finished) await recover(again, disk, newId, nowWallMs);
    const after = await inspectDisk(await open(), disk);
    expect(after).toMatchObject({ clusterId: newId, lastIndex: before.lastIndex + 2, nodes: 8 });
  }
  expect(finished).toBe(true);
  expect(marked).toBeGreaterThan(2);
});

test('offsets of the lost servers are not used again, and uncertain entries come after the gap', async () => {
  const cluster = new TestCluster('behind');
  const leader = await cluster.grow(3);
  const register = (name: string) => {
    const node = { name, id: '', address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
    const body = {
      kind: 'catalog.register',
      node: { ...node, skipUpdate: false },
      service: null,
    } as const;
    return leader.rpc.call('catalog.write', { body: { ...body, checks: [] }, idempotencyKey: null });
  };
  await until(cluster, register('db-1'));
  await cluster.settle(500);
  for (const server of cluster.servers) if (server !== leader) server.crash();
  register('db-unsure').catch(() => {});
  await cluster.settle(200);
  const lastEvent = leader.consensus.events.last;
  const known = leader.raft!.commit;
  const disk = await copyOf(leader);
  const folder = await DataFolder.open('/data', { disk, random: cluster.random, clock: cluster.clock });
  expect((await inspectDisk(folder, disk)).lastIndex).toBeGreaterThan(known);
  const learner = 'feedfeed-0000-4000-8000-000000000001';
  const survivors = { address: '10.1.0.7:8300', learners: { [learner]: '10.1.0.8:8300' } };
  await recover(folder, disk, newId, nowWallMs, survivors);

  const written: HealthEvent[] = [];
  const raft = folder.part('raft');
  const events = folder.part('events');
  const snapshots = folder.part('snapshots');
  const consensus = await Consensus.open(folder.meta.clusterIdentity as ClusterIdentity, {
    skipped: new SkippedEntries(folder),
    id: leader.id,
    disk,
    folders: { raft, events, snapshots },
    clock: cluster.clock,
    random: cluster.random,
    logger: silent,
    send: () => {},
    rpc: () => leader.rpc,
    defer: queueMicrotask,
    onHalt: (error) => {
      throw error;
    },
    onApplied: (_entry, applied) => void written.push(...applied.events),
  });
  consensus.raftNode.start();
  await cluster.settle(1_000);
  expect(consensus.raftNode.status().membership).toEqual({
    voters: [leader.id],
    outgoing: null,
    learners: [learner],
    addresses: { [leader.id]: '10.1.0.7:8300', ...survivors.learners },
  });
  expect(consensus.fsm.state.catalog.names()).toContain('db-unsure');
  const gap = consensus.events.gapAt(lastEvent + 1)!;
  expect([gap.from, gap.to]).toEqual([lastEvent + 1, 10 * nowWallMs]);
  expect(written.find(({ Node }) => Node === 'db-unsure')?.Offset).toBeGreaterThan(gap.to);
  expect([consensus.events.first, consensus.events.missing]).toEqual([1, null]);
  await consensus.stop();
});

test('a directory without a server cannot be recovered', async () => {
  const disk = new MemoryDisk();
  const random = new SeededRandom('none');
  const folder = await DataFolder.open('/data', { disk, random, clock: new VirtualClock() });
  await expect(inspectDisk(folder, disk)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});
