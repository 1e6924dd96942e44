import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../../proto/errors.ts';
import { everyEvent } from '../../../../../proto/filter/event-filter.ts';
import type { RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { makeHandlers } from '../../../../../server/api/rpc/dispatch.ts';
import type { MethodContext } from '../../../../../server/api/rpc/methods/context.ts';
import { EventIndex } from '../../../../../server/events/event-index.ts';
import { Catalog } from '../../../../../server/state/catalog/catalog.ts';
import { realClock as clock } from '../../../../agent/api/http/real-clock.ts';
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
  const consensus = {
    history: { index: new EventIndex(log, clock) },
    fsm: { state: { catalog: new Catalog(), events: { gaps: [] } } },
    events: { first, logId: '', missing: first === 1 ? null : { from: 1, to: first - 1 } },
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
