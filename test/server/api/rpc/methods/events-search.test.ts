import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { everyEvent } from '../../../../../proto/filter/event-filter.ts';
import type { RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { makeHandlers } from '../../../../../server/api/rpc/dispatch.ts';
import type { MethodContext } from '../../../../../server/api/rpc/methods/context.ts';
import { EventIndex } from '../../../../../server/events/event-index.ts';
import { Catalog } from '../../../../../server/state/catalog/catalog.ts';
import { realClock as clock } from '../../../../agent/api/http/real-clock.ts';
import { TestCluster, until } from '../../../cluster.ts';
import { syntheticLog } from '../../../events/synthetic-log.ts';

const search = { filter: everyEvent, text: '', after: 0, before: null, limit: 100 };

/** A server with the events from `first` to 20. */
function serverFrom(
  first: number,
  others: Readonly<Record<string, ReturnType<typeof makeHandlers> | null>> = {},
) {
  const log = Object.assign(
    syntheticLog(20, () => ({})),
    { first },
  );
  const allMissing = first === 1 ? [] : [{ from: 1, to: first - 1 }];
  const consensus = {
    history: { index: new EventIndex(log, clock) },
    fsm: { state: { catalog: new Catalog(), events: { gaps: [] } } },
    events: { first, logId: '', damage: [], gaps: [], allMissing, missing: allMissing[0] ?? null },
  };
  const call = (id: string) => async (method: 'status' | 'events.search') => {
    const other = others[id];
    if (!other) throw new ExpectedError('CONNECTION_LOST');
    return method === 'status' ? { firstOffset: 1 } : other.calls[method](search, peer('server'));
  };
  return makeHandlers({
    tokens: null,
    clock,
    consensus: () => consensus,
    otherServers: () => Object.keys(others),
    rpc: (id: string) => ({ call: call(id) }),
  } as unknown as MethodContext);
}

const peer = (kind: RpcPeer['kind']): RpcPeer => ({ nodeId: 'x', node: 'x', kind, clusterId: '' });

test('a server that lacks older events lets one search that has them', async () => {
  const found = await serverFrom(11, { down: null, whole: serverFrom(1) }).calls['events.search'](
    search,
    peer('agent'),
  );
  expect(found.events).toHaveLength(20);
  expect(found).toMatchObject({ gaps: [], since: '' });
});

test('events that no reachable server has are a gap', async () => {
  const found = await serverFrom(11, { down: null }).calls['events.search'](search, peer('agent'));
  expect(found.events).toHaveLength(10);
  expect(found.gaps).toMatchObject([{ from: 1, to: 10 }]);
});

test.each([
  [1, 'reports the lost events as a gap'],
  [3, 'gets all events from another server'],
])('a search that finds a damaged file on one of %i servers %s', async (servers) => {
  const cluster = new TestCluster('damaged');
  const server = await cluster.grow(servers);
  for (let at = 0; at < 500; at++) {
    const node = { name: `db-${at}`, id: '', address: '10.0.0.9', datacenter: 'dc1', skipUpdate: false };
    const parts = { node: { ...node, taggedAddresses: null, meta: null }, service: null, checks: [] };
    await until(cluster, server.consensus.raftNode.propose({ kind: 'catalog.register', ...parts }));
  }
  // The index of the closed segments is stored meanwhile, so the next start does not read them.
  await cluster.settle(15_000);
  await until(cluster, server.stop());
  const segments = server.disk.paths().filter((path) => /events\/.*\.log$/.test(path));
  server.disk.flipBit(segments.sort()[0]!, 30_000);
  await server.start();
  await cluster.leader();
  const found = await until(cluster, server.rpc.call('events.search', { ...search, limit: 1_000 }));
  expect(found.gaps.map(({ to }) => to + 1)).toEqual(servers === 1 ? [server.consensus.events.first] : []);
  expect(found.events).toHaveLength(found.offset - (found.gaps[0]?.to ?? 0));
});
