/**
 * Compares the event log and the notifications with the truth at the end of a scenario. Each function returns
 * the problems.
 */
import { clients } from './cluster.ts';
import type { Notification } from './receivers.ts';
import type { Truth } from './truth.ts';

export interface LoggedEvent {
  readonly Offset: number;
  readonly Time: string;
  readonly ObservedAt: string;
  readonly Cause?: string;
  readonly Kind: string;
  readonly Node: string;
  readonly Check: string;
  readonly To: string;
  readonly Output: string;
  readonly Evidence: unknown;
  readonly Ref: number;
}

export const webCheck = 'service:web';
const observedWithinMs = 2_000;
/**
 * An agent dates its own crash by its last complete save. It saves every 5 s, and the crash can interrupt a
 * save.
 */
const saveIntervalMs = 6_000;

function observedMs(event: LoggedEvent): number {
  return Date.parse(event.ObservedAt || event.Time);
}

export function checkFailures(events: readonly LoggedEvent[], truth: Truth): string[] {
  const isTrue = (event: LoggedEvent) =>
    truth.mayBeFailed(event.Node, observedMs(event)) ||
    (event.Cause === 'late' && truth.mayBeFailed(event.Node, observedMs(event) + saveIntervalMs));
  return events
    .filter((event) => event.Kind === 'node.failed' && !isTrue(event))
    .map(
      ({ Offset, Node }) =>
        `event ${Offset} logs ${Node} as failed while it reached a majority of the servers`,
    );
}

/** Every change of a check is logged once, in order, with the time at which it happened. */
export function checkTransitions(events: readonly LoggedEvent[], truth: Truth): string[] {
  return clients.flatMap((host) => {
    const real = truth.checkChanges.filter((change) => change.host === host);
    const logged = events.filter(
      (it) => it.Kind === 'check.changed' && it.Node === host && it.Check === webCheck,
    );
    const expected = real.map(({ status }) => status).join();
    const found = logged.map(({ To }) => To).join();
    if (found !== expected) return [`the check of ${host} changed to [${expected}], the log has [${found}]`];
    return logged.flatMap((event, at) => {
      const errorMs = observedMs(event) - real[at]!.atMs;
      return Math.abs(errorMs) > observedWithinMs
        ? [`the time of event ${event.Offset} is off by ${errorMs} ms`]
        : [];
    });
  });
}

export function checkOffsets(events: readonly LoggedEvent[]): string[] {
  return events.every(({ Offset }, at) => Offset === at + 1) ? [] : ['the offsets are not 1, 2, 3 …'];
}

export function checkNotifications(notifications: readonly Notification[], truth: Truth): string[] {
  return notifications
    .flatMap(({ Alerts }) => Alerts)
    .filter((alert) => blamesHealthyHost(alert, truth))
    .map(({ Node }) => `the healthy host ${Node} was notified as failed`);
}

/**
 * A subscriber to `problem.*` hears of no failure of a healthy host, and after the recovery every problem has
 * exactly one end.
 */
export function checkProblemEvents(events: readonly LoggedEvent[], truth: Truth): string[] {
  return events
    .filter(({ Kind }) => Kind === 'problem.opened')
    .flatMap((opened) => {
      if (opened.To === 'critical' && blamesHealthyHost(opened, truth)) {
        return [`event ${opened.Offset} opens a problem of the healthy host ${opened.Node}`];
      }
      const ends = events.filter(({ Kind, Ref }) => Kind === 'problem.resolved' && Ref === opened.Offset);
      // The warning about a damaged file stays for an hour.
      if (ends.length === 1 || opened.Check === '_agent_data') return [];
      return [`the problem of event ${opened.Offset} was resolved ${ends.length} times`];
    });
}

function blamesHealthyHost({ Node, Check }: Pick<LoggedEvent, 'Node' | 'Check'>, truth: Truth): boolean {
  if (Check === webCheck) return truth.wasAlwaysHealthy(Node);
  return isNodeAlert({ Node, Check }) && !truth.wasEverAbsent(Node);
}

export function isNodeAlert({ Node, Check }: { readonly Node: string; readonly Check: string }): boolean {
  return Node !== '' && (Check === '' || Check === 'serfHealth');
}

/**
 * The last notification of each incident whose end is due. Flapping ends after 20 minutes, and `_agent_data`
 * after an hour.
 */
export function openIncidents(notifications: readonly Notification[]): Notification[] {
  const last = new Map(notifications.map((it) => [`${it.Receiver} ${it.Incident}`, it]));
  return [...last.values()]
    .filter(({ Kind }) => !['resolved', 'quorum_back', 'flapping', 'steady'].includes(Kind))
    .filter(({ Alerts }) => Alerts[0]?.Check !== '_agent_data');
}
