import { expect, test } from 'vitest';
import { serverWaitMs } from '../../../../../proto/runtime/slices/key-writes.ts';
import { kvBytesMax } from '../../../../../proto/schema/kv.ts';
import { TestCluster, type TestServer, until } from '../../../cluster.ts';
import { operationOf } from '../../../state/fsm/kv/fixtures.ts';

function write({ rpc }: TestServer, key: string, bytes: number): Promise<string> {
  return rpc.call('kv.write', { operations: [operationOf('set', key, { value: 'x'.repeat(bytes) })] }).then(
    () => 'written',
    ({ code }) => code,
  );
}

test('one large write at a time is in the Raft log ahead of other writes', async () => {
  const cluster = new TestCluster('large writes');
  const leader = await cluster.grow(3);
  await cluster.settle(2_000);
  const writes = cluster.servers.flatMap((server) =>
    [1, 2, 3].map((number) => write(server, `${server.name}/${number}`, kvBytesMax)),
  );
  await until(cluster, Promise.all([...writes, write(leader, 'small', 10)]));
  const rows = leader.consensus.fsm.state.keys.rows
    .valuesArray()
    .sort((a, b) => a.createIndex - b.createIndex);
  expect(rows).toHaveLength(10);
  expect(rows[1]!.key).toBe('small');
});

test('a follower forwards one large write at a time, and rejects those that have waited too long', async () => {
  const cluster = new TestCluster('forwarded writes');
  const leader = await cluster.grow(3);
  await cluster.settle(2_000);
  let forwarded = 0;
  Object.assign(leader.handlers!.calls, { 'kv.write': () => new Promise(() => forwarded++) });
  const follower = cluster.servers.find((server) => server !== leader)!;
  const [, second] = [write(follower, 'a', kvBytesMax), write(follower, 'b', kvBytesMax)];
  await cluster.settle(serverWaitMs + 1);
  expect([forwarded, await second]).toEqual([1, 'BUSY']);
});
