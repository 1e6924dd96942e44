/** Serf's part of a push/pull: Lamport times, left members and recent events. */
import type { SerfPushPull } from '../../../../proto/gossip/messages.ts';
import { decodeSerf, encodeSerf } from '../../../../proto/gossip/serf/serf-codec.ts';
import type { MemberRecord } from '../members/node-records.ts';
import type { Intents } from './intents.ts';
import type { LamportClock } from './lamport.ts';
import type { SerfMembers } from './member-list.ts';
import type { QueryResponder } from './query-responder.ts';
import type { UserEvents } from './user-events.ts';

export interface SerfClocks {
  readonly members: LamportClock;
  readonly events: LamportClock;
  readonly queries: LamportClock;
}

export interface StateParts {
  readonly clocks: SerfClocks;
  readonly serfMembers: SerfMembers;
  readonly intents: Intents;
  readonly events: UserEvents;
  readonly responder: QueryResponder;
}

/** Selects which members, and whether the recent events, are included in a push/pull. */
export interface StateScope {
  readonly includes: (record: MemberRecord) => boolean;
  readonly events: boolean;
}

export const everything: StateScope = { includes: () => true, events: true };

export function encodeState({ clocks, serfMembers, events }: StateParts, scope: StateScope): Uint8Array {
  const statusLtimes = new Map<string, number>();
  const leftMembers: string[] = [];
  for (const number of serfMembers.numbers()) {
    const record = serfMembers.record(number);
    if (!scope.includes(record)) continue;
    statusLtimes.set(record.name, serfMembers.ltime(number));
    if (serfMembers.hasLeft(number)) leftMembers.push(record.name);
  }
  return encodeSerf({
    type: 'serf.pushPull',
    ltime: clocks.members.next,
    eventLtime: clocks.events.next,
    queryLtime: clocks.queries.next,
    statusLtimes,
    leftMembers,
    events: scope.events ? events.recent() : [],
  });
}

/**
 * Merges Serf's part of a push/pull, and returns false if the message is invalid. Set `skipOldEvents` on a
 * join, so that events and queries from before the join are not delivered.
 */
export function mergeState(parts: StateParts, encoded: Uint8Array, skipOldEvents: boolean): boolean {
  const { message } = decodeSerf(encoded);
  if (message?.type !== 'serf.pushPull') return false;
  const { clocks, events, intents, responder } = parts;
  witness(clocks, message);
  // As in Serf, the member statuses in the push/pull are applied like join and leave intents, but they are
  // not gossiped on.
  const { leftMembers, statusLtimes } = message;
  const left = new Set(leftMembers);
  for (const node of left) intents.receiveLeft(node, statusLtimes.get(node) ?? 0);
  for (const [node, ltime] of statusLtimes) {
    if (!left.has(node)) intents.receive({ type: 'serf.join', ltime, node });
  }
  if (skipOldEvents) {
    // A clock is behind the message only if it has refused the time.
    events.ignoreBefore(Math.min(message.eventLtime, clocks.events.next));
    responder.ignoreBefore(Math.min(message.queryLtime, clocks.queries.next));
  }
  events.receiveRecent(message.events);
  return true;
}

/**
 * Advances the Lamport clocks to the times in a push/pull. The message contains the times that its sender
 * will use next, so the last used times are one lower.
 */
export function witness(
  { members, events, queries }: SerfClocks,
  state: Pick<SerfPushPull, 'ltime' | 'eventLtime' | 'queryLtime'>,
): void {
  if (state.ltime > 0) members.witness(state.ltime - 1);
  if (state.eventLtime > 0) events.witness(state.eventLtime - 1);
  if (state.queryLtime > 0) queries.witness(state.queryLtime - 1);
}
