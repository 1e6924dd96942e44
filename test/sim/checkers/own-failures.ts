/**
 * When rollcall cannot record or deliver, a person learns it within two minutes: by a notification if any
 * server can send one, and otherwise because the heartbeat stops. This checker sees only what arrives outside
 * of the cluster.
 */
import type { Notification } from '../../../server/notify/notification.ts';

export interface Arrival {
  readonly atMs: number;
  readonly notification: Notification;
}

export interface Outside {
  /** In order. */
  readonly arrivals: readonly Arrival[];
  /** Times of the heartbeats, in order. */
  readonly heartbeatsMs: readonly number[];
}

/** What was true during all of the `learnedMs` from `fromMs` on. */
export interface Situation {
  readonly fromMs: number;
  /** The receivers that at least one running server could reach. */
  readonly reachable: readonly string[];
}

export interface FailedCheck extends Situation {
  readonly node: string;
  readonly check: string;
}

export const learnedMs = 120_000;
export const heartbeatIntervalMs = 10_000;

/** The servers could not record anything. Returns what is wrong, or ''. */
export function untoldOutage(outside: Outside, situation: Situation): string {
  if (known(outside, situation).some(({ kind }) => kind === 'quorum_lost')) return '';
  return untold(outside, situation, 'the servers could not record');
}

/**
 * A check of a running agent was critical. A person must learn that, or why it does not arrive. Returns what
 * is wrong, or ''.
 */
export function untoldFailure(outside: Outside, failed: FailedCheck, receiver: string): string {
  const { node, check, reachable } = failed;
  const isTold = known(outside, failed).some((notification) => {
    const { kind, alerts, title, text } = notification;
    if (kind === 'quorum_lost') return true;
    if (notification.receiver !== receiver)
      return !reachable.includes(receiver) && new RegExp(`\\b${receiver}\\b`).test(`${title} ${text}`);
    return alerts.some((alert) => alert.node === node && [check, '', '_agent_sync'].includes(alert.check));
  });
  return isTold
    ? ''
    : untold(outside, failed, `${receiver} did not learn that ${node}/${check} was critical`);
}

function untold({ heartbeatsMs }: Outside, { fromMs, reachable }: Situation, what: string): string {
  const start = `from ${(fromMs / 1_000).toFixed(3)} s on, ${what} for two minutes`;
  if (reachable.length > 0)
    return `${start}, and nobody was told, although a server could reach ${reachable[0]}`;
  const dueMs = fromMs + learnedMs;
  const continues = heartbeatsMs.some((atMs) => atMs > dueMs - 1.5 * heartbeatIntervalMs && atMs <= dueMs);
  return continues ? `${start}, and the heartbeat continued` : '';
}

/** The notifications of problems that were open at the start, or that arrived in time. */
function known({ arrivals }: Outside, { fromMs }: Situation): Notification[] {
  const open = new Map<string, Notification>();
  for (const { atMs, notification } of arrivals) {
    if (atMs > fromMs + learnedMs) break;
    const { kind, receiver, incident } = notification;
    if (kind !== 'resolved' && kind !== 'quorum_back') open.set(`${receiver} ${incident}`, notification);
    else if (atMs < fromMs) open.delete(`${receiver} ${incident}`);
  }
  return [...open.values()];
}
