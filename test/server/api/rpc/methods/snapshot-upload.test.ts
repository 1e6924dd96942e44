import { expect, test } from 'vitest';
import { encode } from '../../../../../proto/encoding/codec.ts';
import { isCompressedPiece } from '../../../../../proto/runtime/store/snapshot-piece.ts';
import { restoreIdleMs } from '../../../../../server/state/fsm/restore-table.ts';
import { TestCluster, type TestServer, until } from '../../../cluster.ts';
import { restoreSnapshot, saveSnapshot } from '../../../snapshots.ts';

const savedKeys = Array.from({ length: 1_100 }, (_, at) => `saved/${at}`).sort();

async function write(cluster: TestCluster, leader: TestServer, verb: string, keys: readonly string[]) {
  for (let at = 0; at < keys.length; at += 64) {
    const operations = keys.slice(at, at + 64).map((key) => operationOf(verb, key));
    await until(cluster, leader.consensus.raftNode.propose({ kind: 'kv.write', operations, bytesMax: 1e9 }));
  }
}

function operationOf(verb: string, key: string) {
  return { verb, key, value: '', flags: '0', index: 0, session: '' };
}

const keysOf = (server: TestServer) => server.consensus.fsm.state.keys.rows.keysArray();

/** A snapshot has `savedKeys`. Since then, the cluster has replaced them with one other key. */
async function start(seed: string, servers = 1) {
  const cluster = new TestCluster(seed);
  const leader = await cluster.grow(servers);
  await cluster.settle(500);
  await write(cluster, leader, 'set', savedKeys);
  const pieces = await until(cluster, saveSnapshot(leader.rpc));
  await write(cluster, leader, 'delete-tree', ['saved/']);
  await write(cluster, leader, 'set', ['newer']);
  return { cluster, leader, pieces };
}

async function upload({ rpc }: TestServer, id: string, pieces: readonly Uint8Array[]) {
  for (const [at, records] of pieces.entries())
    await rpc.call('snapshot.upload', { id, number: at + 1, records });
  return (await Array.fromAsync(rpc.stream('snapshot.compare', { id }))).flatMap(({ changes }) => changes);
}

const restoreUpload = ({ rpc }: TestServer, id: string) =>
  Array.fromAsync(rpc.stream('snapshot.restoreUpload', { id }));

/** Ends the turn after each step of the restore's last entry, as a large state does. Calls `onPause` then. */
function slowDown({ consensus: { fsm } }: TestServer, onPause: () => void): void {
  const prepare = fsm.prepare.bind(fsm);
  fsm.prepare = (entry) => {
    const isPrepared = prepare(entry, () => true);
    if (!isPrepared) onPause();
    return isPrepared;
  };
}

test('an upload returns the differences and writes nothing, and its restore reaches all servers', async () => {
  const { cluster, leader, pieces } = await start('upload', 3);
  expect(pieces.map(isCompressedPiece)).toEqual([false, true, true]);
  const follower = cluster.servers.find((server) => server !== leader)!;
  const changes = await until(cluster, upload(follower, 'u', pieces));
  expect(changes.map(({ Effect, Kind, Name }) => `${Effect} ${Kind} ${Name}`)).toEqual([
    ...savedKeys.map((key) => `returns key ${key}`),
    'disappears key newer',
  ]);
  expect(leader.consensus.fsm.state.pendingRestore).toBeNull();
  const seenMeanwhile = new Set<string>();
  slowDown(leader, () => seenMeanwhile.add(keysOf(leader).join()));
  expect((await until(cluster, restoreUpload(follower, 'u'))).at(-1)).toEqual({ isRestored: true });
  await cluster.settle(500);
  expect([...seenMeanwhile]).toEqual(['newer']);
  for (const server of cluster.servers) expect(keysOf(server)).toEqual(savedKeys);
});

test('an upload that is invalid, unfinished, replaced or old cannot be restored', async () => {
  const { cluster, leader, pieces } = await start('refused');
  const isLost = (id: string) =>
    expect(until(cluster, restoreUpload(leader, id))).rejects.toMatchObject({ code: 'NOT_FOUND' });
  const invalid = upload(leader, 'invalid', [pieces[0]!, encode([['key', { key: 1 }]])]);
  await expect(until(cluster, invalid)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await isLost('invalid');
  for (const id of ['replaced', 'old']) await until(cluster, upload(leader, id, pieces));
  await isLost('replaced');
  await cluster.settle(restoreIdleMs);
  await isLost('old');
  expect(keysOf(leader)).toEqual(['newer']);
});

test('a server that loses power at any step of a restore has all or nothing, and restores only once', async () => {
  const { cluster, leader, pieces } = await start('killed');
  const outcomes = new Set<string>();
  for (let [steps, isDone] = [0, false]; !isDone; steps++) {
    const [id, gapsBefore] = [`u${steps}`, leader.consensus.fsm.state.events.gaps.length];
    const { fsm } = leader.consensus;
    const crash = () => leader.isUp && leader.crash();
    // Each round goes one entry further. The last two end within and after the work on the last entry.
    if (steps === pieces.length + 2)
      slowDown(leader, () => {
        crash();
        throw new Error('this process is dead');
      });
    await until(cluster, upload(leader, id, pieces));
    const lastIndex = leader.raft!.lastIndex + steps;
    const stop = () => (isDone = true);
    if (steps > 0) restoreUpload(leader, id).then(stop, () => {});
    const goesOn = () => steps >= pieces.length + 2 || fsm.state.index < lastIndex;
    while (leader.isUp && !isDone && goesOn()) await cluster.settle(0.05);
    crash();
    await leader.start();
    await cluster.leader();
    await cluster.settle(500);
    const keys = keysOf(leader);
    expect(keys).toEqual(keys.length === 1 && !isDone ? ['newer'] : savedKeys);
    outcomes.add(`${keys.length === 1 ? 'nothing' : 'all'}, ${isDone ? 'confirmed' : 'not confirmed'}`);
    await until(cluster, restoreSnapshot(leader.rpc, id, pieces));
    expect(keysOf(leader)).toEqual(savedKeys);
    expect(leader.consensus.fsm.state.events.gaps).toHaveLength(gapsBefore + 1);
    await write(cluster, leader, 'delete-tree', ['saved/']);
    await write(cluster, leader, 'set', ['newer']);
  }
  expect([...outcomes]).toEqual(['nothing, not confirmed', 'all, not confirmed', 'all, confirmed']);
});

test('a server that loses power at any step of a snapshot starts with everything', async () => {
  const { cluster, leader } = await start('snapshot');
  await write(cluster, leader, 'set', savedKeys);
  let rounds = 0;
  for (let isStored = false; !isStored; rounds++) {
    const { snapshotter, snapshots } = leader.consensus;
    snapshotter.take();
    await cluster.settle(rounds * 0.5);
    isStored = snapshots.newest !== null;
    leader.crash();
    await leader.start();
    await cluster.leader();
    await cluster.settle(500);
    expect(keysOf(leader)).toEqual(['newer', ...savedKeys]);
  }
  expect(rounds).toBeGreaterThan(2);
});
