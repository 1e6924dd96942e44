/** Subscriptions to the event log over RPC. */
import { z } from 'zod';
import { canReadEvent } from '../../../proto/acl/event-access.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { compileEventFilter } from '../../../proto/filter/event-filter.ts';
import type { RpcCalls, RpcPeer, RpcStreams } from '../../../proto/rpc.ts';
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { cursorName } from '../../../proto/schema/command.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { positionOf } from '../../../proto/schema/stream-position.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import { holdMs } from '../../consensus/forward-to-leader.ts';
import { onLeaderLost } from '../../consensus/leader-loss.ts';
import { fetchFromPeers } from '../../events/backfill.ts';
import { type SubscriptionItem, subscribe } from '../../events/subscription.ts';
import { consensusOf, leaderTasksOf, type MethodContext, untilStopped } from './context.ts';
import { leaderOf } from './on-leader.ts';
import { validateParams } from './validate-params.ts';

type Read = RpcStreams['events.read'];

const names = z.array(z.string().max(1_000)).max(1_000);
const readParams = z.object({
  after: z.number().int().nonnegative().nullable(),
  logId: z.string().max(128),
  filter: z.object({
    kinds: names,
    nodes: names,
    services: names,
    checks: names,
    statuses: names,
    tags: names,
    labels: names.optional(),
    expression: z.string(),
  }),
  checksToken: z.boolean().optional(),
  cursor: cursorName.optional(),
  confirms: z.boolean().optional(),
});

const serviceHistoryParams = z.object({ name: z.string().min(1), sinceMs: z.number().nonnegative() });
const historyParams = z.object({
  node: z.string().min(1),
  check: z.string(),
  sinceMs: z.number().nonnegative(),
});

export async function* read(
  context: MethodContext,
  raw: Read['params'],
  peer: RpcPeer,
  signal: AbortSignal,
): AsyncGenerator<Read['item'], void, undefined> {
  const params = validateParams(readParams, raw);
  const consensus = consensusOf(context);
  yield* untilStopped(context, signal, (ended) => readUntil(context, consensus, params, peer, ended));
}

async function* readUntil(
  context: MethodContext,
  consensus: Consensus,
  params: ReadParams,
  peer: RpcPeer,
  ended: AbortController,
): AsyncGenerator<Read['item'], void, undefined> {
  const { cursor } = params;
  if (cursor === undefined && peer.kind === 'agent' && peer.nodeId !== context.id) {
    yield* readWhileLed(context, consensus, params, peer, ended);
  } else if (cursor === undefined) {
    for await (const item of subscribeHere(context, consensus, params, peer, ended.signal))
      yield recordOf(item);
  } else if (consensus.raftNode.isLeader) {
    yield* readWithCursor(context, consensus, { ...params, cursor }, peer, ended.signal);
  } else {
    yield* leaderOf(context, peer).stream('events.read', params, {
      signal: ended.signal,
      ...(peer.token === undefined ? {} : { token: peer.token }),
    });
  }
}

export async function history(
  context: MethodContext,
  raw: RpcCalls['events.history']['params'],
): Promise<RpcCalls['events.history']['answer']> {
  return consensusOf(context).history.read(validateParams(historyParams, raw));
}

export async function serviceHistory(
  context: MethodContext,
  raw: RpcCalls['events.serviceHistory']['params'],
): Promise<RpcCalls['events.serviceHistory']['answer']> {
  const { name, sinceMs } = validateParams(serviceHistoryParams, raw);
  return consensusOf(context).history.readService(name, sinceMs);
}

type ReadParams = Read['params'];

function subscribeHere(
  context: MethodContext,
  consensus: Consensus,
  { after, logId, filter, checksToken }: ReadParams,
  peer: RpcPeer,
  signal: AbortSignal,
): AsyncGenerator<SubscriptionItem, void, undefined> {
  const serviceOf = (node: string, id: string) => consensus.fsm.state.catalog.service(node, id);
  const isWanted = compileEventFilter(filter, serviceOf, (node, check) =>
    labelsOf(consensus.fsm.state.catalog.check(node, check)),
  );
  const access = checksToken ? context.tokens?.follow(peer.token ?? '') : undefined;
  const matches =
    access === undefined
      ? isWanted
      : (event: HealthEvent) => isWanted(event) && canReadEvent(access(), event);
  const ports = {
    source: consensus.events,
    clock: context.clock,
    firstRetained: () => consensus.fsm.state.events.first,
    leaderLast: () => leaderLast(context, consensus),
    fetchFromPeers: (from: number, until: AbortSignal) =>
      fetchFromPeers(context, { after: from, logId: consensus.events.logId }, until),
  };
  return subscribe(ports, { after, logId, matches }, signal);
}

function recordOf(item: SubscriptionItem): Read['item'] {
  return 'event' in item ? item.event.event : item.notice;
}

/**
 * A server without a leader gets no new events. It ends the streams of remote agents after a while, so that they connect to
 * another server.
 */
async function* readWhileLed(
  context: MethodContext,
  consensus: Consensus,
  params: ReadParams,
  peer: RpcPeer,
  ended: AbortController,
): AsyncGenerator<Read['item'], void, undefined> {
  let isLeft = false;
  const stopWatching = onLeaderLost(consensus.raftNode, context.clock, holdMs, () => {
    isLeft = true;
    ended.abort();
  });
  let at = params.after;
  try {
    for await (const item of subscribeHere(context, consensus, params, peer, ended.signal)) {
      const record = recordOf(item);
      at = positionOf(record, at);
      yield record;
    }
  } finally {
    stopWatching();
  }
  if (!isLeft) return;
  // Shows the agent that the connection works, even when there is no leader in the whole cluster.
  if (at !== null) yield { Position: at };
  throw new ExpectedError('NO_LEADER');
}

/** On the leader: one subscriber at a time reads with a cursor. */
async function* readWithCursor(
  context: MethodContext,
  consensus: Consensus,
  params: ReadParams & { readonly cursor: string },
  peer: RpcPeer,
  signal: AbortSignal,
): AsyncGenerator<Read['item'], void, undefined> {
  const { cursors } = leaderTasksOf(context);
  const { cursor } = params;
  const lease = await cursors.claim(cursor, signal, params.after);
  if (lease === null) return;
  try {
    // Make sure that this server still leads and has applied all acknowledgements.
    await consensus.raftNode.readBarrier('default');
    const { last } = consensus.events;
    // Stored also when the subscriber sends a position, so that the next subscriber without one continues there.
    const confirmed = await cursors.begin(cursor, Math.min(last, params.after ?? last));
    // Acknowledged events are not delivered again, even when a subscriber reconnects with an old position.
    const after = Math.max(params.after ?? 0, confirmed);
    if (params.confirms) lease.acknowledge(after);
    // The subscriber can continue from here after an election, even when no event followed.
    yield { Position: after };
    for await (const item of subscribeHere(context, consensus, { ...params, after }, peer, signal)) {
      lease.deliver('event' in item ? item.event.offset : undefined);
      yield recordOf(item);
      lease.accepted();
    }
  } finally {
    cursors.release(cursor, lease);
  }
}

/**
 * Null when there is no reachable leader. The leader confirms its leadership first: one that was restarted may have fewer
 * events than the subscriber has seen.
 */
async function leaderLast(context: MethodContext, { raftNode, fsm }: Consensus): Promise<number | null> {
  const { leader } = raftNode.softState;
  if (leader === null) return null;
  try {
    if (leader !== context.id) {
      const query = { of: 'node', node: '' } as const;
      const params = { query, mode: 'consistent', maxStaleMs: null } as const;
      return (await context.rpc(leader).call('catalog.query', params)).offset;
    }
    await raftNode.readBarrier('consistent');
    return fsm.state.events.last;
  } catch (error) {
    if (isExpected(error)) return null;
    throw error;
  }
}
