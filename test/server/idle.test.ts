import { expect, test, vi } from 'vitest';
import { TestCluster, until } from './cluster.ts';
import { identityOf } from './fsm-harness.ts';
import { operationOf, sessionOf } from './state/fsm/kv/fixtures.ts';

async function idleServer() {
  const cluster = new TestCluster('idle');
  const server = await cluster.grow(1, { expect: 1 });
  await cluster.settle(120_000);
  return { cluster, server };
}

test('a single server without work sets fewer than ten timers a second', async () => {
  const { cluster } = await idleServer();
  const after = vi.spyOn(cluster.clock, 'after');
  await cluster.settle(60_000);
  expect(after.mock.calls.length / 60).toBeLessThan(10);
});

test('a server that has slept ends its first session on time', async () => {
  const { cluster, server } = await idleServer();
  const draft = sessionOf(identityOf(server.name).node, { ttl: '10s', ttlMs: 10_000, nodeChecks: [] });
  const { id } = await until(cluster, server.rpc.call('session.create', draft));
  const existsAfter = async (ms: number) => {
    await cluster.settle(ms);
    return server.consensus.fsm.state.sessions.has(id);
  };
  expect([await existsAfter(19_500), await existsAfter(1_000)]).toEqual([true, false]);
});

test('a single server that has slept notices that its disk hangs', async () => {
  const { cluster, server } = await idleServer();
  server.disk.hang();
  server.rpc.call('kv.write', { operations: [operationOf('set', 'k', { value: 'x' })] }).catch(() => {});
  await cluster.settle(2_000);
  expect(server.raft!.role).not.toBe('leader');
  server.disk.release();
  expect(await cluster.leader()).toBe(server);
});
