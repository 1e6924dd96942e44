import { expect, test } from 'vitest';
import type { CommandBody } from '../../../server/fsm/command.ts';
import { TestCluster, type TestServer, until } from '../cluster.ts';

function register(node: string, status: string): CommandBody {
  const check = { node, id: 'ping', name: 'ping', notes: '', status, output: '', type: '', definition: {} };
  const row = {
    name: node,
    id: '',
    address: '10.0.0.9',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
  };
  return {
    kind: 'catalog.register',
    v: 1,
    node: { ...row, skipUpdate: false },
    service: null,
    checks: [{ ...check, serviceId: '', serviceName: '', serviceTags: [] }],
  };
}

test('an outage is found and ended also by the next leader, and agents can ask for it', async () => {
  const cluster = new TestCluster('mass outage');
  const leader = await cluster.grow(3);
  await cluster.settle(3_000);
  const set = async (at: TestServer, status: string, count: number) => {
    for (let i = 0; i < count; i++)
      await until(cluster, at.consensus.raftNode.propose(register(`n${i}`, status)));
  };
  const kinds = () => cluster.servers[0]!.consensus.fsm.state.outages;
  const list = (at: TestServer) => until(cluster, at.rpc.call('outage.list', {}));
  await set(leader, 'passing', 10);
  await cluster.settle(61_000);
  expect((await list(leader)).scopes).toEqual([]);
  await set(leader, 'critical', 10);
  await cluster.settle(2_000);
  expect([...kinds().keys()]).toEqual(['datacenter dc1']);

  leader.crash();
  const others = cluster.servers.filter((server) => server !== leader);
  const next = await cluster.leader(others);
  expect((await list(others[0]!)).scopes).toEqual(['datacenter dc1']);
  await set(next, 'passing', 10);
  await cluster.settle(12_000);
  expect((await list(others[1]!)).scopes).toEqual([]);
  const events = next.events.filter(({ Kind }) => Kind.startsWith('outage.'));
  expect(events.map(({ Kind, Ref }) => [Kind, Ref])).toEqual([
    ['outage.started', 0],
    ['outage.ended', events[0]!.Offset],
  ]);
});
