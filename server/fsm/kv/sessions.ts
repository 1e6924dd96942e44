/**
 * When a session begins and ends.
 *
 *     destroyed, or not renewed for 2 × TTL                ends
 *     one of its checks is critical, stale or removed      ends; `node.failed` makes `serfHealth` critical
 *     its node is removed, or leaves for good              ends
 *     its agent is shut down                               ends unless the agent is back within `restartMs`, and the checks within as much again
 */

import type { SessionDraft, SessionRow } from '../../../proto/rpc.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { consulStatus } from '../../../proto/schema/consul-status.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { formatDuration } from '../../../proto/text/duration.ts';
import type { Change } from '../change.ts';
import type { StateHead } from '../core-state.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import type { ProblemsState } from '../problems/state.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import type { NodeExitsState } from '../tables/node-exits.ts';
import type { KeyChange } from './key-store.ts';
import { isOver, type KvState, pendingWait, type SessionsState, startWait, type Wait } from './state.ts';

/** A restart of 10 s, and the time to stop and to rejoin, which is 3 s on a busy host. */
export const restartMs = 15_000;
/** As in Consul, a longer one is stored but not used. */
const lockDelayMsMax = 60_000;
/** Keys that an event names, and the characters of each. */
const namedKeysMax = 10;
const namedKeyLengthMax = 512;

export type SessionChange = Change<KvState & NodeExitsState & Pick<ProblemsState, 'retiringNodes'>>;

/** Why a session ends. `text` completes "The session has ended because". */
export interface Reason {
  readonly cause: HealthEvent['Cause'];
  readonly text: string;
  /** Offset of the event behind it. */
  readonly ref?: number;
}

export function applyCreate(change: SessionChange, body: { id: string; session: SessionDraft }): ApplyResult {
  const { id, session } = body;
  const node = change.catalog.node(session.node) ?? change.catalog.nodeIgnoringCase(session.node);
  if (node === undefined || node.state === 'left') return reject('BAD_REQUEST', 'Missing node registration');
  for (const checkId of checksOf(session)) {
    const check = change.catalog.check(node.name, checkId);
    if (check === undefined) return reject('BAD_REQUEST', `Missing check '${checkId}' registration`);
    if (consulStatus(check, node.settings?.pendingStatus ?? 'critical') === 'critical') {
      return reject('BAD_REQUEST', `Check '${checkId}' is in critical state`);
    }
  }
  if (change.state.sessions.size >= sharedLimits.sessions.max) {
    return tooMany(sharedLimits.sessions);
  }
  addSession(change.state, {
    ...session,
    node: node.name,
    id,
    createdWallMs: change.wallMs,
    createIndex: change.index,
  });
  return {};
}

export function addSession({ sessions, sessionsOfNode }: SessionsState, row: SessionRow): void {
  sessions.set(row.id, row);
  sessionsOfNode.set(row.node, (sessionsOfNode.get(row.node) ?? new Set()).add(row.id));
}

export function applyDestroy(change: SessionChange, { id }: { id: string }): ApplyResult {
  const session = change.state.sessions.get(id);
  if (session !== undefined)
    endSession(change, session, { cause: 'operator', text: 'a client destroyed it' });
  return unchanged;
}

/**
 * Ends the sessions whose TTL the leader has seen expire, and handles the waits that are over or have not started in this term.
 * `appliedIndex`: the last entry that the leader had applied when it proposed this one.
 */
export function applyExpire(
  change: SessionChange,
  { ids, appliedIndex }: { ids: readonly string[]; appliedIndex: number },
): ApplyResult {
  const { state } = change;
  updateWaits(state, appliedIndex, state.lockDelays, () => {});
  updateWaits(state, appliedIndex, state.restarts, (node, { offset }) => {
    const text = `its agent was shut down and was not back within ${formatDuration(restartMs)}`;
    if (change.catalog.node(node)?.state !== 'left') checkSessionsOf(change, node);
    else {
      for (const session of sessionsOf(state, node)) {
        if (!hasOnlyTtl(session)) endSession(change, session, { cause: 'leave', text, ref: offset });
      }
    }
  });
  for (const id of ids) {
    const session = state.sessions.get(id);
    if (session === undefined) continue;
    const text = `it was not renewed for ${formatDuration(2 * session.ttlMs)}, twice its TTL`;
    endSession(change, session, { cause: 'ttl', text, ref: failureOf(change, session.node) });
  }
  return unchanged;
}

/** Whether `applyExpire` has a wait to handle at this time. */
export function hasDueWait(state: SessionsState, now: Pick<StateHead, 'term' | 'clusterMs'>): boolean {
  const waits = [...state.lockDelays.values(), ...state.restarts.values()];
  return waits.some((wait) => wait.term !== now.term || isOver(wait, now));
}

function updateWaits<Row extends Wait>(
  now: StateHead,
  appliedIndex: number,
  waits: Map<string, Row>,
  onOver: (name: string, wait: Row) => void,
): void {
  for (const [name, wait] of waits) {
    if (wait.term !== now.term && wait.index <= appliedIndex) waits.set(name, startWait(now, wait));
    else if (isOver(wait, now) && waits.delete(name)) onOver(name, wait);
  }
}

/** Ends the sessions that this event ends, so that their events can refer to it. */
export function onSessionEvent(change: SessionChange, event: HealthEvent): void {
  const { state, catalog } = change;
  if (!state.sessionsOfNode.has(event.Node)) return;
  const restart = state.restarts.get(event.Node);
  // The agent registers its checks some time after it has joined.
  if (event.Kind === 'node.joined' && restart !== undefined) {
    state.restarts.set(event.Node, startWait(state, restart));
  }
  const isShutdown =
    event.Kind === 'node.left' && event.Cause !== 'operator' && !state.retiringNodes.has(event.Node);
  if (!isShutdown) {
    const reasonFor = reasonsOf(change, event);
    if (reasonFor === null) return;
    for (const session of sessionsOf(state, event.Node)) {
      const reason = reasonFor(session);
      if (reason) endSession(change, session, { ...reason, ref: event.Offset });
    }
    return;
  }
  const node = catalog.node(event.Node);
  // An absence that is written late has ended already.
  if (node?.state !== 'left') return;
  // The agent has stopped before this entry was proposed.
  const wait = startWait(state, pendingWait(change.index, restartMs));
  state.restarts.set(node.name, { ...wait, nodeId: node.id, offset: event.Offset });
}

/** Null if the event ends no session. */
function reasonsOf(
  change: SessionChange,
  event: HealthEvent,
): ((session: SessionRow) => Reason | false) | null {
  const { Kind, Node, Check, To, Cause } = event;
  const isBound = (session: SessionRow, id: string) => checksOf(session).includes(id);
  switch (Kind) {
    case 'node.failed': {
      // A failure that is written after the return of the node does not concern the sessions made since.
      const failedMs = change.catalog.node(Node)?.state === 'alive' ? Date.parse(event.ObservedAt) : Infinity;
      return (session) =>
        isBound(session, serfHealth) &&
        session.createdWallMs <= failedMs && { cause: 'probe', text: 'its node has failed' };
    }
    case 'node.left':
    case 'node.retired':
      return () => ({ cause: 'leave', text: 'its node has left the cluster' });
    case 'node.reaped':
      return () => ({ cause: Cause === 'operator' ? 'operator' : 'reap', text: 'its node was removed' });
    case 'check.added':
    case 'check.changed':
      return isFailing(To) ? (session) => isBound(session, Check) && checkReason(Check, To) : null;
    case 'check.removed':
      return (session) => isBound(session, Check) && checkReason(Check, undefined);
    case 'service.deregistered':
      return (session) => !change.state.restarts.has(Node) && (reasonInCatalog(change, session) ?? false);
    default:
      return null;
  }
}

/** Ends the sessions of a changed node for which there was no event, and finds out whether a restart is complete. */
export function checkSessionsOf(change: SessionChange, name: string): void {
  const { restarts } = change.state;
  const sessions = sessionsOf(change.state, name);
  const restart = restarts.get(name);
  const node = change.catalog.node(name);
  if (restart === undefined || node === undefined) {
    for (const session of sessions) {
      const reason = reasonInCatalog(change, session);
      if (reason !== null) endSession(change, session, reason);
    }
  } else if (node.id !== restart.nodeId) {
    const reason = {
      cause: 'leave',
      text: 'another agent has taken the name of its node',
      ref: restart.offset,
    } as const;
    for (const session of sessions) endSession(change, session, reason);
  } else if (sessions.every((session) => reasonInCatalog(change, session) === null)) {
    restarts.delete(name);
  }
}

function reasonInCatalog({ catalog }: SessionChange, session: SessionRow): Reason | null {
  const node = catalog.node(session.node);
  if (node === undefined) return { cause: 'reap', text: 'its node was removed' };
  if (node.state === 'left' && !hasOnlyTtl(session))
    return { cause: 'leave', text: 'its node has left the cluster' };
  for (const id of checksOf(session)) {
    const status = catalog.check(session.node, id)?.status;
    if (status === undefined || isFailing(status)) return checkReason(id, status);
  }
  return null;
}

/**
 * Its holder relies on the whole TTL: Patroni writes for 20 s after its last renewal, with a lock delay of 1 ms. So a shutdown of the agent
 * does not end it earlier, as a failure does not.
 */
function hasOnlyTtl(session: SessionRow): boolean {
  return session.ttlMs > 0 && checksOf(session).length === 0;
}

/** A check without a result yet, as after a reload, is no failure. */
function isFailing(status: string): boolean {
  return status === 'critical' || status === 'stale';
}

function checkReason(id: string, status: string | undefined): Reason {
  return { cause: 'check', text: `its check ${id} ${status === undefined ? 'was removed' : `is ${status}`}` };
}

/** Releases or deletes its keys and starts their lock delay. Emits an event if it held any. */
export function endSession(change: Change<KvState>, session: SessionRow, reason: Reason): void {
  const { state, index } = change;
  const { sessionsOfNode, keys } = state;
  const { id, node } = session;
  state.sessions.delete(id);
  sessionsOfNode.get(node)!.delete(id);
  if (sessionsOfNode.get(node)!.size === 0 && sessionsOfNode.delete(node)) state.restarts.delete(node);
  change.markChanged('sessions');
  const held = keys.heldBy(id);
  if (held.length === 0) return;
  const changes = held.map((row): KeyChange => {
    startLockDelay(change, row.key, session);
    if (session.behavior === 'delete' && keys.rows.delete(row.key)) return [row, undefined];
    const released = { ...row, session: '', modifyIndex: index };
    keys.rows.set(row.key, released);
    return [row, released];
  });
  keys.commit(keys.rows, changes, index, change.catalog.indexes);
  const named = held.slice(0, namedKeysMax).map(({ key }) => key.slice(0, namedKeyLengthMax));
  const others = held.length > named.length ? ` and ${held.length - named.length} more` : '';
  change.emit({
    Kind: 'session.ended',
    Node: node,
    Cause: reason.cause,
    Ref: reason.ref ?? 0,
    Life: change.catalog.node(node)?.life ?? 0,
    Output: `The session ${session.name === '' ? id : JSON.stringify(session.name)} has ended because ${reason.text}. It held ${named.join(', ')}${others}.`,
    Evidence: {
      Session: id,
      Name: session.name,
      Keys: named,
      KeyCount: held.length,
      Behavior: session.behavior,
    },
  });
}

/** The holder has lost the lock of this key, and needs time to notice it. */
export function startLockDelay({ state, index }: Change<KvState>, key: string, holder: SessionRow): void {
  const ownMs = Math.min(holder.lockDelayNs / 1e6, lockDelayMsMax);
  // After a restore, the delay of the replaced holder can still run.
  const delayMs = Math.max(ownMs, state.lockDelays.get(key)?.durationMs ?? 0);
  if (delayMs > 0) state.lockDelays.set(key, pendingWait(index, delayMs));
}

export function sessionsOf({ sessions, sessionsOfNode }: SessionsState, node: string): SessionRow[] {
  return Array.from(sessionsOfNode.get(node) ?? [], (id) => sessions.get(id)!);
}

function checksOf({ nodeChecks, serviceChecks }: SessionDraft): string[] {
  return [...nodeChecks, ...serviceChecks];
}

/** Offset of the `node.failed` or `node.left` of a node that is not back; otherwise 0. */
function failureOf({ catalog, state }: SessionChange, node: string): number {
  return catalog.node(node)?.state === 'alive' ? 0 : (state.nodeExits.get(node)?.offset ?? 0);
}
