/**
 * Compares the events of remote hosts and sites with the truth. Each rule returns its violations. README.md
 * lists what they allow.
 */

import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { AbsenceEvidence } from '../../../proto/schema/event-fields.ts';
import { trueReason } from '../checkers/absence-reasons.ts';
import { type Absence, earlyMsOf, explains, isNodeState, timeOf, timesOf } from '../checkers/node-history.ts';
import type { Period, Periods } from '../checkers/periods.ts';
import type { Message } from './observer.ts';
import type { HostTruth, RemoteTruth } from './truth.ts';

/** What the rules compare. */
export interface Run {
  readonly truth: RemoteTruth;
  readonly events: readonly HealthEvent[];
  readonly messages: readonly Message[];
  readonly failedAfterMs: number;
  readonly nowMs: number;
}

/** The "few seconds" that a verdict may take after `failed_after`. */
export const verdictMs = 5_000;
/** Time for the round trips of a new connection, and for the report of its server to the leader. */
const connectMs = 4_000;

/** Time from the last answer of an agent to the event of its return. */
const returnMs = 10_000;
/** The time in which an agent notices that it has no server, and begins to record exactly that it runs. */
const serversMissedMs = 30_000;

export function falseFailures(run: Run): string[] {
  return run.events
    .filter(({ Kind }) => Kind === 'node.failed')
    .flatMap((event) => {
      const heard = run.truth.hostsOf(event.Node).find((host) => !isExplained(run, host, event));
      return heard
        ? `event ${event.Offset} says that ${event.Node} failed at ${Math.min(...timesOf(event)) / 1_000} s, but ${heard.name} ran and could connect`
        : [];
    });
}

function isExplained(
  { failedAfterMs }: Run,
  { host, living, undisturbed }: HostTruth,
  event: HealthEvent,
): boolean {
  // The agent itself has reported that it was gone.
  if (event.Cause === 'late')
    return host.history.absences.some(
      (absence) => explains(absence, event) || isDatedByLastSign(absence, event),
    );
  const atMs = timeOf(event);
  const fromMs = atMs - failedAfterMs / 2;
  const couldReconnect = undisturbed.list.some(
    (period) => overlapMs(period, fromMs, atMs) >= failedAfterMs / 6 + connectMs,
  );
  return !couldReconnect && !living.covers(atMs - failedAfterMs * 0.8, atMs);
}

/**
 * Whether a power cut is dated by the last sign of life before it. That can be old, because any fault may have
 * ended the host's connection first.
 */
function isDatedByLastSign(absence: Absence, event: HealthEvent): boolean {
  const earlyMs = absence.fromMs - Math.min(...timesOf(event));
  return absence.hasBooted && earlyMs >= 0 && earlyMs <= earlyMsOf(absence) + serversMissedMs;
}

export function falseRecoveries({ truth, events }: Run): string[] {
  return events
    .filter(
      ({ Kind, Node, Cause }) =>
        Kind === 'node.recovered' && Cause !== 'late' && truth.hostsOf(Node).length > 0,
    )
    .filter((event) =>
      truth.hostsOf(event.Node).every(({ silent }) => silent.covers(timeOf(event) - returnMs, timeOf(event))),
    )
    .map(({ Offset, Node }) => `event ${Offset} says that ${Node} has recovered, but it could not connect`);
}

export function lateFailures(run: Run): string[] {
  return run.truth.hosts.flatMap(({ name, site, silent }) =>
    silent.list.flatMap((period) => {
      const dueMs = verdictDueMs(run, site, period);
      if (dueMs > Math.min(period.untilMs, run.nowMs)) return [];
      const state = statesOf(run, name).findLast((event) => timeOf(event) <= dueMs);
      return state?.To === 'alive'
        ? `${name} was silent from ${period.fromMs / 1_000} s on, and still alive at ${dueMs / 1_000} s`
        : [];
    }),
  );
}

/**
 * `failed_after` with one leader, or three times as long with a quorum, whatever its elections. One leader may
 * take half as long again if the site was neither clearly down nor clearly up.
 */
export function verdictDueMs({ truth, failedAfterMs }: Run, site: string, { fromMs }: Period): number {
  const usualMs = endOfStretch(truth.calm, fromMs, failedAfterMs + verdictMs);
  const hosts = truth.hostsOf(site);
  const isDown = hosts.every(({ silent }) => silent.covers(usualMs - verdictMs - failedAfterMs / 2, usualMs));
  const isUp = hosts.some(({ settled }) => settled.covers(usualMs - verdictMs - failedAfterMs, usualMs));
  return Math.min(
    isDown || isUp ? usualMs : endOfStretch(truth.calm, fromMs, 1.5 * failedAfterMs + verdictMs),
    endOfStretch(truth.quorum, fromMs, 3 * failedAfterMs + verdictMs),
  );
}

/** When the condition has first been true for `lengthMs` without a break, counted from `fromMs` on. */
function endOfStretch({ list }: Periods, fromMs: number, lengthMs: number): number {
  const period = list.find((each) => overlapMs(each, fromMs, Number.POSITIVE_INFINITY) >= lengthMs);
  return period === undefined ? Number.POSITIVE_INFINITY : Math.max(fromMs, period.fromMs) + lengthMs;
}

export function wrongReasons(run: Run): string[] {
  return run.truth.hosts.flatMap(({ name, host }) => {
    const states = statesOf(run, name);
    return states.flatMap((event, index) => {
      const exit = states.slice(0, index).findLast(({ From }) => From === 'alive');
      if (event.To !== 'alive' || exit === undefined) return [];
      const fromMs = Math.min(...timesOf(exit)) - 3 * run.failedAfterMs;
      const absences = host.history.absences.filter(
        (each) => each.fromMs <= timeOf(event) && each.untilMs >= fromMs,
      );
      const during = absences.filter(({ untilMs }) => untilMs >= Math.min(...timesOf(exit)));
      const { Absence } = (event.Evidence ?? {}) as AbsenceEvidence;
      const isTrue =
        Absence === 'unreachable'
          ? during.every(({ cause }) => cause === 'pause')
          : absences.some((absence) => trueReason(absence) === Absence);
      // With several causes, or with a change of leader, the reason may be unknown.
      const outages = run.truth
        .hostsOf(name)[0]!
        .silent.list.filter((each) => overlapMs(each, fromMs, timeOf(event)) > 0);
      const isSimple =
        outages.length === 1 &&
        absences.every(
          (absence) =>
            Math.abs(absence.fromMs - outages[0]!.fromMs) < 500 &&
            absence.untilMs >= outages[0]!.untilMs - 500,
        ) &&
        run.truth.calm.covers(outages[0]!.fromMs, timeOf(event));
      return isTrue || (Absence === undefined && !isSimple)
        ? []
        : `event ${event.Offset} says ${JSON.stringify(event.Evidence)} about ${name}, but its absences were ${JSON.stringify(absences)}`;
    });
  });
}

function statesOf({ events }: Run, node: string): HealthEvent[] {
  return events.filter(({ Node, Kind }) => Node === node && isNodeState(Kind));
}

export function overlapMs({ fromMs, untilMs }: Period, rangeFromMs: number, rangeUntilMs: number): number {
  return Math.min(untilMs, rangeUntilMs) - Math.max(fromMs, rangeFromMs);
}
