/** Catalog queries, and writes that do not come from an agent's journal. */
import { z } from 'zod';
import { ExpectedError } from '../../../proto/errors.ts';
import type { CatalogQuery, CatalogRows, RpcCalls, RpcPeer, RpcStreams } from '../../../proto/rpc.ts';
import { commandBody } from '../../../proto/schema/command.ts';
import { queryCatalog } from '../../catalog/query.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import { holdMs } from '../../consensus/forward-to-leader.ts';
import { onLeaderLost } from '../../consensus/leader-loss.ts';
import { consensusOf, type MethodContext, untilStopped } from './context.ts';
import { validateParams } from './validate-params.ts';

type Query = RpcCalls['catalog.query'];
type Write = RpcCalls['catalog.write'];
type IndexStream = RpcStreams['catalog.indexes'];

/** Commands that may be written over RPC. The leader writes all others itself or from a journal. */
const writable: ReadonlySet<string> = new Set([
  'catalog.register',
  'catalog.deregister',
  'node.left',
  'node.reap',
]);

const anyQuery = z.object({ withNodes: z.boolean().optional() });
const catalogQuery = z.union([
  anyQuery.extend({ of: z.enum(['all', 'nodes', 'services', 'checks']) }),
  anyQuery.extend({ of: z.enum(['node', 'nodeChecks']), node: z.string() }),
  anyQuery.extend({ of: z.literal('address'), address: z.string() }),
  anyQuery.extend({ of: z.enum(['service', 'instances', 'serviceChecks']), name: z.string() }),
  anyQuery.extend({ of: z.literal('checksInState'), states: z.array(z.string()).max(10) }),
]) satisfies z.ZodType<CatalogQuery>;

const queryParams = z.compile(
  z.object({
    query: catalogQuery,
    mode: z.enum(['default', 'consistent', 'stale']),
    maxStaleMs: z.number().nonnegative().nullable(),
  }),
);

const indexesParams = z.object({ query: catalogQuery, after: z.number().int().nonnegative() });

type CommandSchema = (typeof commandBody.options)[number];
const writableBodies = commandBody.options.filter(({ shape }) => writable.has(shape.kind.value));

const writeParams = z.compile(
  z.object({
    body: z.discriminatedUnion('kind', writableBodies as [CommandSchema, ...CommandSchema[]]),
    idempotencyKey: z.object({ client: z.string().max(256), key: z.string().min(1).max(256) }).nullable(),
  }),
);

/** Maximum bytes of one registration, as Consul's limit for a value. */
const writeBytesMax = 512 * 1024;

/** Results up to this size are sent with their index, which saves two round trips. Agents fetch larger ones only if a client waits. */
const streamedRowsMax = 200;

export async function query(
  context: MethodContext,
  raw: Query['params'],
  peer: RpcPeer,
): Promise<Query['answer']> {
  const params = validateParams(queryParams, raw) as Query['params'];
  if (params.mode === 'stale') {
    const consensus = consensusOf(context);
    const isFresh = params.maxStaleMs === null || consensus.raftNode.lastContactMs <= params.maxStaleMs;
    if (isFresh) return answerFrom(consensus, params);
  }
  const mode = params.mode === 'consistent' ? 'consistent' : 'default';
  return context.leader.run({
    peer,
    idempotency: 'read',
    local: async (consensus) => {
      await consensus.raftNode.readBarrier(mode);
      return answerFrom(consensus, params);
    },
    remote: (leader, timeoutMs) => leader.call('catalog.query', { ...params, mode }, { timeoutMs }),
  });
}

export async function* indexes(
  context: MethodContext,
  raw: IndexStream['params'],
  signal: AbortSignal,
): AsyncGenerator<IndexStream['item'], void, undefined> {
  const { query, after } = validateParams(indexesParams, raw);
  const consensus = consensusOf(context);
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

export function write(
  context: MethodContext,
  params: Write['params'],
  peer: RpcPeer,
): Promise<Write['answer']> {
  return context.leader.run({
    peer,
    idempotency: params?.idempotencyKey == null ? 'notIdempotent' : 'idempotent',
    local: async (consensus) => {
      const { body, idempotencyKey } = validateParams(writeParams, params);
      const { index, offset } = await consensus.raftNode.propose(body, idempotencyKey, writeBytesMax);
      return { index, offset };
    },
    remote: (leader, timeoutMs) => leader.call('catalog.write', params, { timeoutMs }),
  });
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
