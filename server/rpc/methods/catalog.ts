/** Catalog queries, and writes that do not come from an agent's journal. */
import { ExpectedError } from '../../../proto/errors.ts';
import type { CatalogRows, RpcCalls, RpcStreams } from '../../../proto/rpc.ts';
import { catalogRpc } from '../../../proto/schema/rpc/catalog.ts';
import { queryCatalog } from '../../catalog/query.ts';
import { refuseReservedWrite } from '../../catalog/reserved-writes.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import { holdMs } from '../../consensus/forward-to-leader.ts';
import { onLeaderLost } from '../../consensus/leader-loss.ts';
import { defineMethods, type MethodRequest } from '../method.ts';
import { requireWrite } from './catalog-access.ts';
import { untilStopped } from './context.ts';

type Query = RpcCalls['catalog.query'];
type IndexStream = RpcStreams['catalog.indexes'];

/** Maximum bytes of one registration, as Consul's limit for a value. */
const writeBytesMax = 512 * 1024;

/** Results up to this size are sent with their index, which saves two round trips. Agents fetch larger ones only if a client waits. */
const streamedRowsMax = 200;

export const catalogMethods = defineMethods(catalogRpc, {
  'catalog.query': {
    access: 'anyone',
    runsOn: ({ mode, maxStaleMs }, request) => {
      if (mode !== 'stale') return 'leader';
      return maxStaleMs === null || request.consensus.raftNode.lastContactMs <= maxStaleMs ? 'any' : 'leader';
    },
    idempotency: 'read',
    readBarrier: ({ mode }) => (mode === 'consistent' ? 'consistent' : 'default'),
    // A stale read that was too old here must not be answered by a server that has lost its leadership.
    paramsForLeader: (params) => (params.mode === 'stale' ? { ...params, mode: 'default' } : params),
    handle: (params, { consensus }) => answerFrom(consensus, params),
  },
  'catalog.indexes': {
    access: 'anyone',
    runsOn: 'any',
    handle: indexes,
  },
  'catalog.write': {
    access: requireWrite,
    runsOn: 'leader',
    idempotency: ({ idempotencyKey }) => (idempotencyKey === null ? 'notIdempotent' : 'idempotent'),
    handle: async ({ body, idempotencyKey }, { consensus }) => {
      refuseReservedWrite(body, consensus.fsm.state.catalog);
      const { index, offset } = await consensus.raftNode.propose(body, idempotencyKey, writeBytesMax);
      return { index, offset };
    },
  },
});

async function* indexes(
  { query, after }: IndexStream['params'],
  { context, consensus }: MethodRequest,
  signal: AbortSignal,
): AsyncGenerator<IndexStream['item'], void, undefined> {
  const { indexNotifier, raftNode } = consensus;
  // A server without a leader gets no changes, but another server may.
  let stopWatching = () => {};
  try {
    const changes = untilStopped(context, signal, (ended) => {
      stopWatching = onLeaderLost(raftNode, context.clock, holdMs, () => ended.abort());
      return indexNotifier.indexes(query, after, ended.signal);
    });
    let isSmall = true;
    for await (const change of changes) {
      const answer: Query['answer'] | null = isSmall ? answerFrom(consensus, { query }) : null;
      isSmall = answer !== null && rowCount(answer.rows) <= streamedRowsMax;
      yield answer !== null && isSmall ? { index: answer.index, answer } : change;
    }
  } finally {
    stopWatching();
  }
  if (!signal.aborted) throw new ExpectedError('NO_LEADER');
}

function rowCount({ nodes, services, checks }: CatalogRows): number {
  return nodes.length + services.length + checks.length;
}

function answerFrom(
  { fsm, raftNode }: Consensus,
  { query: asked }: Pick<Query['params'], 'query'>,
): Query['answer'] {
  const { catalog, events } = fsm.state;
  const { rows, index } = queryCatalog(catalog, asked);
  return {
    rows,
    index,
    offset: events.last,
    logId: events.logId,
    knownLeader: raftNode.softState.leader !== null,
    lastContactMs: Math.round(raftNode.lastContactMs),
  };
}
