/**
 * When a session begins and ends.
 *
 *     destroyed, or not renewed for 2 × TTL                ends
 *     one of its checks is critical, stale or removed      ends; `node.failed` makes `serfHealth` critical
 *     its node is removed, or leaves for good              ends
 *     its agent is shut down                               ends unless the agent is back within `restartMs`, and the checks within as much again
 */

import * as z from 'zod';
import type { SessionDraft, SessionRow } from '../../../../proto/rpc/rpc.ts';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import { consulStatus } from '../../../../proto/schema/consul-status.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { sessionDraft } from '../../../../proto/schema/rpc/sessions.ts';
import { formatDuration } from '../../../../proto/time/duration.ts';
import { shownCheckId } from '../../../../proto/wording/plain-words.ts';
import type { NodeExitsState } from '../catalog/node-exits.ts';
import type { Change } from '../change.ts';
import type { StateHead } from '../core-state.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import type { ProblemsState } from '../problems/state.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { commandList, count } from '../table.ts';
import type { KeyChange } from './key-store.ts';
import { isOver, type KvState, pendingWait, type SessionsState, startWait, type Wait } from './state.ts';

/**
 * How long sessions survive the shutdown of their agent. It covers a restart of 10 s, plus the time to stop
 * and to rejoin, which is 3 s on a busy host.
 */
export const restartMs = 15_000;
/**
 * Maximum effective lock delay. As in Consul, a longer value is stored, but only this much of it is applied.
 */
const lockDelayMsMax = 60_000;
/** Maximum number of keys that a `session.ended` event lists, and the maximum length of each listed key. */
const namedKeysMax = 10;
const namedKeyLengthMax = 512;

export type SessionChange = Change<KvState & NodeExitsState & Pick<ProblemsState, 'retiringNodes'>>;

/** Why a session ends. `text` completes "The session has ended because". */
export interface Reason {
  readonly cause: HealthEvent['Cause'];
  readonly text: string;
  /** Offset of the event that caused the session to end. */
  readonly ref?: number;
}

export const createBody = z.object({ id: boundedName, session: sessionDraft });

export function createRefusal(
  { catalog, sessions }: SessionChange['state'],
  { session }: z.infer<typeof createBody>,
) {
  const node = catalog.node(session.node) ?? catalog.nodeIgnoringCase(session.node);
  if (node === undefined || node.state === 'left') return reject('BAD_REQUEST', 'Missing node registration');
  for (const checkId of checksOf(session)) {
    const check = catalog.check(node.name, checkId);
    if (check === undefined) return reject('BAD_REQUEST', `Missing check '${checkId}' registration`);
    if (consulStatus(check, node.settings?.pendingStatus ?? 'critical') === 'critical') {
      return reject('BAD_REQUEST', `Check '${checkId}' is in critical state`);
    }
  }
  if (sessions.size >= sharedLimits.sessions.max) {
    return tooMany(sharedLimits.sessions);
  }
  return null;
}

export function applyCreate(change: SessionChange, body: z.infer<typeof createBody>): ApplyResult {
  const refusal = createRefusal(change.state, body);
  if (refusal !== null) return refusal;
  const { id, session } = body;
  const node = change.catalog.node(session.node) ?? change.catalog.nodeIgnoringCase(session.node)!;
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
  sessionsOfNode.getOrInsertComputed(row.node, () => new Set()).add(row.id);
}

export const destroyBody = z.object({ id: boundedName });

export function applyDestroy(change: SessionChange, { id }: z.infer<typeof destroyBody>): ApplyResult {
  const session = change.state.sessions.get(id);
  if (session !== undefined)
    endSession(change, session, { cause: 'operator', text: 'a client destroyed it' });
  return unchanged;
}

export const expireBody = z.object({ ids: commandList(boundedName), appliedIndex: count });

/**
 * Ends the sessions whose TTL has expired according to the leader. Also updates the timers for lock delays
 * and agent restarts: it finishes the timers that have run out, and starts those that have not been started
 * in this term. `appliedIndex` is the last entry that the leader had applied when it proposed this command.
 */
export function applyExpire(
  change: SessionChange,
  { ids, appliedIndex }: z.infer<typeof expireBody>,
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

/**
 * Whether the timer of any lock delay or agent restart must be started or has run out. If so, the leader must
 * propose a `session.expire` command.
 */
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

/**
 * Ends the sessions that an event invalidates, such as `node.failed`. Doing that per event lets each
 * `session.ended` event refer to its cause.
 */
export function onSessionEvent(change: SessionChange, event: HealthEvent): void {
  const { state, catalog } = change;
  if (!state.sessionsOfNode.has(event.Node)) return;
  const restart = state.restarts.get(event.Node);
  // When a restarted agent has rejoined, reset the timer that keeps its sessions alive, because the agent
  // needs more time to register its checks.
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
  // If the event was recorded late, the node is already back and there is no restart to wait for.
  if (node?.state !== 'left') return;
  // Start the timer for the agent's restart at once. Unlike a lock delay, it need not wait for this entry's
  // commit, because the agent had already stopped when the entry was proposed.
  const wait = startWait(state, pendingWait(change.index, restartMs));
  state.restarts.set(node.name, { ...wait, nodeId: node.id, offset: event.Offset });
}

/**
 * Returns a function that tells why the event ends a given session, or null if this kind of event ends no
 * session.
 */
function reasonsOf(
  change: SessionChange,
  event: HealthEvent,
): ((session: SessionRow) => Reason | false) | null {
  const { Kind, Node, Check, To, Cause } = event;
  const isBound = (session: SessionRow, id: string) => checksOf(session).includes(id);
  switch (Kind) {
    case 'node.failed': {
      // If the failure is recorded only after the node has returned, it must not end the sessions that were
      // created after the failure.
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

/**
 * Ends those sessions of a node that the current catalog invalidates. This catches catalog changes that emit
 * no event. If the node's agent is restarting, the function instead detects when the restart is complete.
 */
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
 * Whether the session depends only on its TTL. Neither a failure nor a shutdown of the agent ends such a
 * session early, because its holder relies on the full TTL. For example, Patroni keeps writing for 20 s after
 * its last renewal, with a lock delay of only 1 ms.
 */
function hasOnlyTtl(session: SessionRow): boolean {
  return session.ttlMs > 0 && checksOf(session).length === 0;
}

/**
 * Whether a check status ends the sessions that are bound to the check. A check that has no result yet, as
 * after a reload, does not end them.
 */
function isFailing(status: string): boolean {
  return status === 'critical' || status === 'stale';
}

function checkReason(id: string, status: string | undefined): Reason {
  return {
    cause: 'check',
    text: `its check ${shownCheckId(id)} ${status === undefined ? 'was removed' : `is ${status}`}`,
  };
}

/**
 * Ends a session: releases or deletes the keys that it has locked, and starts their lock delay. Emits
 * `session.ended` if the session held any lock.
 */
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

/** Starts the lock delay of a key, which gives the former holder time to notice that it has lost the lock. */
export function startLockDelay({ state, index }: Change<KvState>, key: string, holder: SessionRow): void {
  const ownMs = Math.min(holder.lockDelayNs / 1e6, lockDelayMsMax);
  // Never shorten an existing delay. After a restore, the lock delay of the key's previous holder may still
  // be running.
  const delayMs = Math.max(ownMs, state.lockDelays.get(key)?.durationMs ?? 0);
  if (delayMs > 0) state.lockDelays.set(key, pendingWait(index, delayMs));
}

export function sessionsOf({ sessions, sessionsOfNode }: SessionsState, node: string): SessionRow[] {
  return Array.from(sessionsOfNode.get(node) ?? [], (id) => sessions.get(id)!);
}

function checksOf({ nodeChecks, serviceChecks }: SessionDraft): string[] {
  return [...nodeChecks, ...serviceChecks];
}

/**
 * Returns the offset of the `node.failed` or `node.left` event if the node is still down, and otherwise 0.
 */
function failureOf({ catalog, state }: SessionChange, node: string): number {
  return catalog.node(node)?.state === 'alive' ? 0 : (state.nodeExits.get(node)?.offset ?? 0);
}
