/** Subscriptions to the event log over RPC. */

import { readableEvent, requireEventRead } from '../../../../proto/acl/event-access.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { eventView } from '../../../../proto/filter/event-view.ts';
import { keysOf, kindsToExamine } from '../../../../proto/filter/filter-index.ts';
import { compileSubscription } from '../../../../proto/filter/problem-ends.ts';
import { eventsOf, type PageOrMessage, type StoredEvent } from '../../../../proto/rpc/event-page.ts';
import type { EventSearch, FoundEvents, RpcCalls, RpcStreams } from '../../../../proto/rpc/rpc.ts';
import { runPromptly } from '../../../../proto/runtime/slices/scheduler.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { eventRpc } from '../../../../proto/schema/rpc/events.ts';
import { positionOf } from '../../../../proto/schema/stream-position.ts';
import { fetchFromPeers } from '../../../events/backfill.ts';
import { catalogLookups } from '../../../events/catalog-lookups.ts';
import { searchEvents } from '../../../events/search.ts';
import { subscribe } from '../../../events/subscription.ts';
import { selectStored } from '../../../events/unparsed-events.ts';
import type { CursorProgress } from '../../../leader/cursor-progress.ts';
import type { Consensus } from '../../../raft/consensus/consensus.ts';
import { holdMs } from '../../../raft/consensus/forward-to-leader.ts';
import { onLeaderLost } from '../../../raft/consensus/leader-loss.ts';
import type { Caller } from '../caller.ts';
import { defineMethods, idempotentWrite, localRead, type MethodRequest } from '../method.ts';
import { requireChecksRead } from './check-access.ts';
import { leaderTasksOf, type MethodContext, untilStopped } from './context.ts';

type Read = RpcStreams['events.read'];
type Last = RpcCalls['events.last'];
type ReadParams = Read['params'];

export const eventMethods = defineMethods(eventRpc, {
  'events.read': {
    access: ({ cursor }, { caller }) => {
      requireEventRead(caller.access());
      // Reading with a cursor (a named read position that the servers store) needs write permission, because
      // it creates the cursor and locks other subscribers out of it.
      if (cursor !== undefined) caller.access().require('cursor:write', cursor);
    },
    runsOn: ({ cursor }) => (cursor === undefined ? 'any' : 'leader'),
    handle: (params, { context, consensus, caller }, signal) => {
      const items = untilStopped(context, signal, (ended) =>
        readUntil(context, consensus, params, caller, ended),
      );
      return params.pages ? items : oneByOne(items);
    },
  },
  'events.last': {
    access: 'servers',
    ...idempotentWrite,
    handle: (claim, { context, consensus }) => lastOffset(context, consensus, claim),
  },
  'events.lost': {
    access: 'servers',
    ...idempotentWrite,
    handle: async ({ index }, { context }) => {
      await leaderTasksOf(context).lostHistory.checkServer(index);
      return {};
    },
  },
  'events.search': {
    access: 'filtered',
    ...localRead,
    handle: searchWholeLog,
  },
  'events.history': {
    access: ({ node, check }, request) => requireChecksRead(node, check === '' ? [] : [check], request),
    ...localRead,
    handle: (query, { consensus, caller }) => consensus.history.read(query, caller.access()),
  },
});

/**
 * Searches the event log. If this server lacks older events, for example because it joined later, it forwards
 * the search to a server that has them. If no server has them, they are reported as a gap.
 */
async function searchWholeLog(search: EventSearch, request: MethodRequest): Promise<FoundEvents> {
  const { consensus, context, caller } = request;
  const { history, fsm, events } = consensus;
  requireEventRead(caller.access());
  while (events.repairing) await events.repairing;
  const { missing } = events;
  const damageBefore = events.damage.length;
  for (const id of missing === null || caller.kind === 'server' ? [] : context.otherServers()) {
    try {
      const server = context.rpc(id);
      const { firstOffset } = await server.call('status', {});
      if (firstOffset <= missing!.from) return await server.call('events.search', search, caller.credentials);
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }
  const ports = { index: history.index, clock: context.clock, state: () => fsm.state };
  const found = await searchEvents(ports, search, caller.access());
  // The search has skipped the damaged events. Another server may have them, or else they are a gap.
  if (events.damage.length > damageBefore) return searchWholeLog(search, request);
  const reason = 'these events are missing on the server that answered';
  const lacking = events.allMissing.map((range) => ({ ...range, reason }));
  return {
    ...found,
    ...(search.timeline && { isTimeline: true }),
    gaps: [...lacking, ...events.gaps].sort((a, b) => a.from - b.from),
    logId: events.logId,
  };
}

async function* oneByOne(items: AsyncIterable<PageOrMessage>): AsyncGenerator<Read['item'], void, undefined> {
  for await (const item of items) {
    if ('Lines' in item) for (const { event } of eventsOf(item)) yield event;
    else yield item;
  }
}

async function* readUntil(
  context: MethodContext,
  consensus: Consensus,
  params: ReadParams,
  caller: Caller,
  ended: AbortController,
): AsyncGenerator<PageOrMessage, void, undefined> {
  const { cursor } = params;
  const removeReader = consensus.raftNode.addReader();
  try {
    if (cursor === undefined && (caller.kind === 'agent' || caller.kind === 'unknown')) {
      yield* readWhileLed(context, consensus, params, caller, ended);
    } else if (cursor === undefined) {
      yield* subscribeHere(context, consensus, params, caller, ended.signal);
    } else {
      yield* readWithCursor(context, consensus, { ...params, cursor }, caller, ended.signal);
    }
  } finally {
    removeReader();
  }
}

async function* subscribeHere(
  context: MethodContext,
  consensus: Consensus,
  { after, logId, filter, positions = false }: ReadParams,
  caller: Caller,
  signal: AbortSignal,
  progress?: CursorProgress,
): AsyncGenerator<PageOrMessage, void, undefined> {
  const compile = () => compileSubscription(filter, ...catalogLookups(() => consensus.fsm.state));
  const view = eventView(filter, await runPromptly(context.clock, compile));
  const keys = await runPromptly(context.clock, () => keysOf(filter));
  const readableView = (event: HealthEvent): HealthEvent | null => {
    const access = caller.access();
    const shown = readableEvent(access, event);
    // If the token has lost its permission to read events, end the stream instead of silently skipping the
    // event.
    if (shown === null) requireEventRead(access);
    return shown && view(shown);
  };
  const select = (stored: StoredEvent): StoredEvent | null => {
    const selected = selectStored(stored, readableView, consensus.history.index);
    progress?.examine(stored.offset, selected !== null);
    return selected;
  };
  const kinds = new Set(kindsToExamine(filter));
  const skip = (from: number) => {
    const to = filter.kinds.length === 0 ? from : consensus.history.index.skipOthers(from, kinds);
    if (to > from) progress?.examine(to, false);
    return to;
  };
  const ports = {
    source: consensus.events,
    clock: context.clock,
    firstRetained: () => consensus.fsm.state.events.first,
    leaderLast: (offset: number) => leaderLast(context, consensus, offsetClaim(caller, offset)),
    fetchFromPeers: (from: number, until: AbortSignal) =>
      fetchFromPeers(context, { after: from, logId: consensus.events.logId }, until),
  };
  const onWait = progress?.noteWait.bind(progress);
  yield* subscribe(ports, { after, logId, select, keys, positions, skip, onWait }, signal);
}

/**
 * Streams events to a remote agent while this server has a leader. A server without a leader receives no new
 * events, so after a while it ends the stream with NO_LEADER, and the agent connects to another server.
 */
async function* readWhileLed(
  context: MethodContext,
  consensus: Consensus,
  params: ReadParams,
  caller: Caller,
  ended: AbortController,
): AsyncGenerator<PageOrMessage, void, undefined> {
  let isLeft = false;
  const stopListening = onLeaderLost(consensus.raftNode, context.clock, holdMs, () => {
    isLeft = true;
    ended.abort();
  });
  let at = params.after;
  try {
    for await (const record of subscribeHere(context, consensus, params, caller, ended.signal)) {
      at = positionOf(record, at);
      yield record;
    }
  } finally {
    stopListening();
  }
  if (!isLeft) return;
  // Send the current offset before the error. It shows the agent that the stream had started, so that the
  // agent keeps retrying even if the whole cluster has no leader.
  if (at !== null) yield { Position: at };
  throw new ExpectedError('NO_LEADER');
}

/**
 * Streams events to a subscriber that uses a cursor, a named read position that the servers store. It runs on
 * the leader, which lets only one subscriber use a cursor at a time.
 */
async function* readWithCursor(
  context: MethodContext,
  consensus: Consensus,
  params: ReadParams & { readonly cursor: string },
  caller: Caller,
  signal: AbortSignal,
): AsyncGenerator<PageOrMessage, void, undefined> {
  const { cursors } = leaderTasksOf(context);
  const { cursor } = params;
  const lease = await cursors.claim(cursor, signal, params.after);
  if (lease === null) return;
  const released = new AbortController();
  try {
    // Make sure that this server is still the leader and has applied all earlier acknowledgements of this
    // cursor.
    await consensus.raftNode.readBarrier('default');
    const { last } = consensus.events;
    // Create the cursor even if the subscriber sent its own start offset, so that a later subscriber without
    // an offset continues from there.
    const confirmed = await cursors.begin(cursor, Math.min(last, params.after ?? last), params.opens);
    if (params.warnAfterMs !== undefined && consensus.fsm.state.cursors.has(cursor))
      await cursors.configure(cursor, params.warnAfterMs);
    // Acknowledged events are not delivered again, even when a subscriber reconnects with an older offset.
    const after = Math.max(params.after ?? 0, confirmed);
    // Not `after`: after an election, an agent resumes behind events on which its subscriber is still working.
    if (params.confirms) lease.acknowledge(Math.min(confirmed, last));
    const { progress } = lease;
    if (confirmed < Math.min(after, last)) {
      const earlier = { ...params, after: confirmed, positions: true };
      const items = subscribeHere(context, consensus, earlier, caller, released.signal, progress);
      void examineEarlierEvents(items, Math.min(after, last), progress);
    } else progress.hasEarlierEvents = true;
    // Send the start offset, so that the subscriber can resume from it after an election, even if no event
    // follows.
    yield { Position: after };
    for await (const record of subscribeHere(
      context,
      consensus,
      { ...params, after },
      caller,
      signal,
      progress,
    )) {
      lease.deliver('Offsets' in record ? record.Offsets.at(-1) : undefined);
      yield record;
      lease.accepted();
    }
  } finally {
    released.abort();
    cursors.release(cursor, lease);
  }
}

/**
 * Reads the events from a cursor's offset up to the offset `until`, where the stream of its subscriber
 * starts. After an election, an agent resumes behind the events that it has passed on, and only the filter
 * can tell whether the subscriber has left one of them unacknowledged.
 */
async function examineEarlierEvents(
  items: AsyncIterable<PageOrMessage>,
  until: number,
  progress: CursorProgress,
): Promise<void> {
  try {
    for await (const item of items) {
      if (positionOf(item, 0) < until) continue;
      progress.hasEarlierEvents = true;
      return;
    }
  } catch (error) {
    // The subscriber's own stream reports errors such as a deleted token.
    if (!isExpected(error)) throw error;
  }
}

/**
 * The offset that a subscriber says it has seen, and whether its word is enough to declare for all that
 * events were lost. Such a loss lets hosts enroll by their certificates, so it cannot be declared through the
 * remote port, or with a token that another server has forwarded, perhaps from that port.
 */
export function offsetClaim(caller: Caller, after: number): Last['params'] {
  const mayBeRemote =
    caller.remoteHost !== undefined || (caller.kind === 'server' && caller.credentials.token !== undefined);
  return { after, isOperator: !mayBeRemote && caller.access().allows('operator:write') };
}

/** Calls `events.last` on the leader. Returns null if no leader is reachable. */
async function leaderLast(
  context: MethodContext,
  consensus: Consensus,
  claim: Last['params'],
): Promise<Last['answer'] | null> {
  const { leader } = consensus.raftNode.softState;
  if (leader === null) return null;
  try {
    if (leader === context.id) return await lastOffset(context, consensus, claim);
    return await context.rpc(leader).call('events.last', claim);
  } catch (error) {
    if (isExpected(error)) return null;
    throw error;
  }
}

/**
 * Returns the leader's last offset to a subscriber that has seen the offset `after`. See
 * `LostHistory.checkSubscriber` for an offset after the last event. Rejects with NO_LEADER while a new leader
 * cannot judge that offset yet.
 */
export async function lastOffset(
  context: MethodContext,
  { raftNode, fsm }: Consensus,
  { after, isOperator }: Last['params'],
): Promise<Last['answer']> {
  // Confirm the leadership first, because a restarted leader may have fewer events than the subscriber has
  // seen.
  await raftNode.readBarrier('consistent');
  // A leader that has restarted records that fact before its `leader.elected`, by skipping indexes.
  if (fsm.state.electedTerm !== raftNode.softState.term) throw new ExpectedError('NO_LEADER');
  const rewindTo = await leaderTasksOf(context).lostHistory.checkSubscriber(after, isOperator);
  return { last: fsm.state.events.last, rewindTo };
}
