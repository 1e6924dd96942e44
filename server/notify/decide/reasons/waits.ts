/**
 * The reasons of `list.ts` that apply to one receiver, in the order of that list. Times are cluster time in
 * milliseconds.
 *
 * The receiver of another team, whose own problem an acknowledged root holds back, is told of that root once,
 * and without a link that acknowledges it.
 */

import { joinNames } from '../../../../proto/wording/join-names.ts';
import { isOnlyNamed } from '../../../state/fsm/notify/incidents.ts';
import { earliest, never } from '../../now.ts';
import { stops } from '../alerts/acknowledgement.ts';
import { furtherFindingClusterMs } from '../alerts/warnings.ts';
import type { Pass } from '../reconcile/pass.ts';
import { forRoutes } from '../routing/named-receivers.ts';
import { defaultDelayMs, routesToNobody } from '../routing/routing.ts';
import { delayLeftMs, verdictLeftMs } from './delays.ts';
import type { Question, Wait } from './reason.ts';
import { notifiedCause } from './service-causes.ts';

/** No route selects the problem for the receiver at this hour. */
export function noRoute(pass: Pass, { problem, recipient }: Question): Wait | null {
  if (recipient !== undefined) return null;
  const why = () => {
    if (pass.recipients(problem).length > 0) return 'outside the hours of its routes';
    const { state, config } = pass.input;
    const isChosen = routesToNobody(config.routes, forRoutes(state, problem), problem.severity).length > 0;
    return isChosen ? 'a route sends it to nobody' : 'no route matches';
  };
  return { untilClusterMs: never, why };
}

/** A check that fails in maintenance, and recovers or is removed in it, is not told afterwards. */
export function suppressedUntilGone(pass: Pass, { problem }: Question): Wait | null {
  if (pass.record(problem.id)?.suppressedBy === null) return null;
  return {
    untilClusterMs: never,
    why: (who) => `${who}; it was held back until it was removed`,
  };
}

/**
 * A known or acknowledged warning that has a further finding, such as a full disk that now also lacks inodes,
 * waits like a new warning. A receiver hears of such findings at most once an hour.
 */
export function furtherFinding(pass: Pass, { problem, severity, recipient }: Question): Wait | null {
  const untilClusterMs = severity === 'warning' ? furtherFindingClusterMs(pass, problem, recipient) : null;
  if (untilClusterMs === null) return null;
  // An acknowledgement was about the earlier findings, and the problem itself has waited already.
  return { untilClusterMs, why: (who) => `${who}, because this is a further finding`, isFinal: true };
}

/**
 * Somebody is working on the problem. That does not cover the time in which a warning was critical. A
 * receiver whose own problem is held back by this one is told anyway, because it would hear of neither.
 */
export function acknowledged(pass: Pass, { problem, severity, recipient }: Question): Wait | null {
  if (recipient.isInherited && recipient.escalatesAfterMs === 0) return null;
  const all = severity === problem.severity ? pass.acknowledgementsFor(problem, recipient.receiver) : [];
  if (all.length === 0) return null;
  return { untilClusterMs: never, why: () => `acknowledged by ${joinNames(all.map(({ by }) => by))}` };
}

/** A whole service is down, and the receiver is told of the check or host that has taken it down. */
export function causeIsTold(pass: Pass, { problem, recipient }: Question): Wait | null {
  if (notifiedCause(pass, problem, recipient) === undefined) return null;
  return { untilClusterMs: never, why: (_, names) => `its cause is sent to ${names} instead` };
}

/**
 * All instances of a service are gone or in maintenance. An instance that still fails has its own problem.
 */
export function noInstances(_: Pass, { problem }: Question): Wait | null {
  if (problem.kind !== 'service' || problem.paused === '') return null;
  return {
    untilClusterMs: never,
    why: (who) => `${who}; its instances are gone or in maintenance`,
  };
}

/**
 * The problem has not lasted for the route's `delay`, plus `escalate_after` for a receiver in `escalate_to`.
 */
export function routeDelay(pass: Pass, question: Question): Wait {
  const { problem, severity, recipient } = question;
  const leftMs = delayLeftMs(pass, problem, recipient, severity);
  return untilItHasLasted(pass, question, leftMs + groupWaitMsIfOver(question));
}

/**
 * A parent may have failed too. For example, a check fails at once, but gossip needs 10 s to find its dead
 * router.
 */
export function parentVerdict(pass: Pass, question: Question): Wait {
  const leftMs = verdictLeftMs(pass, question.problem, question.severity) + groupWaitMsIfOver(question);
  return untilItHasLasted(pass, question, leftMs, ', unless a parent has failed too');
}

/**
 * An instance often fails for a moment while it is stopped. So if it fails again soon after a recovery, the
 * new failure must last up to 3 s by itself, even if the earlier failures add up to the `delay`.
 */
export function mayBeStopping(pass: Pass, question: Question): Wait | null {
  const { failingMs, earlierMs } = question.problem;
  if (earlierMs === 0 || wasDue(pass, question)) return null;
  const leftMs = Math.min(question.recipient.delayMs, defaultDelayMs) - (failingMs - earlierMs);
  return untilItHasLasted(pass, question, leftMs, ', unless it is only being stopped');
}

/** Its root has recovered, and the problem gets time to follow, usually 30 s. */
export function parentRecovery(pass: Pass, { problem }: Question): Wait {
  return {
    untilClusterMs: pass.record(problem.id)!.releasedClusterMs ?? -never,
    why: (who) => `${who}, unless it recovers as its parent has`,
  };
}

/**
 * The first receivers of a route get the time of `escalate_after` to acknowledge. That time begins again
 * after a suppression or an acknowledgement, and a failure that has ended within it is never escalated.
 *
 * Once the first receivers have been notified, only what a person does begins the time again. Otherwise a
 * parent that fails for a moment every few minutes would prevent the escalation for ever.
 */
export function escalation(pass: Pass, question: Question): Wait | null {
  const { recipient, problem } = question;
  if (recipient.escalatesAfterMs === 0) return null;
  const afterRelease = (clusterMs: number | null): number =>
    (clusterMs ?? -never) + recipient.escalatesAfterMs;
  const { releasedClusterMs, earlierReleaseClusterMs, limited = [] } = pass.record(problem.id)!;
  const uninterruptedClusterMs =
    earlierReleaseClusterMs === undefined
      ? never
      : Math.max(afterRelease(earlierReleaseClusterMs), latestEscalationClusterMs(pass, question));
  const untilClusterMs = Math.max(
    Math.min(afterRelease(releasedClusterMs), uninterruptedClusterMs),
    ...limited.filter((each) => stops(each, recipient)).map((each) => afterRelease(each.releasedClusterMs)),
  );
  return {
    untilClusterMs: isOver(question) && !wasDue(pass, question) ? never : untilClusterMs,
    why: (who) => who,
  };
}

/** Returns the wait for a problem that must fail for `leftMs` more. */
function untilItHasLasted(pass: Pass, question: Question, leftMs: number, unless = ''): Wait {
  // A problem without a result, as on a host that was shut down, does not get older.
  const lastedClusterMs = leftMs > 0 && question.problem.paused !== '' ? never : pass.now.clusterMs + leftMs;
  const untilClusterMs = Math.min(lastedClusterMs, latestEscalationClusterMs(pass, question));
  return {
    untilClusterMs,
    why: (who) => (untilClusterMs === never ? who : who + unless),
  };
}

/**
 * An incident that stays open escalates `escalate_after` after its first receivers were told, even if it
 * consists of many short failures that do not add up to that time.
 */
function latestEscalationClusterMs(pass: Pass, { problem, severity, recipient }: Question): number {
  const { route, escalatesAfterMs } = recipient;
  if (escalatesAfterMs === 0) return never;
  return earliest(pass.alertsOf(problem), ({ incident, told }) =>
    told.severity === severity && route.receivers.includes(incident.receiver) && !isOnlyNamed(incident)
      ? told.notifiedClusterMs + escalatesAfterMs
      : never,
  );
}

/** A failure that is over is told only if it would still have been there at the end of the `group_wait`. */
function groupWaitMsIfOver(question: Question): number {
  return isOver(question) ? question.recipient.route.groupWaitMs : 0;
}

/** Whether the problem has ended, or no longer has the severity in question. */
function isOver({ problem, severity }: Question): boolean {
  return problem.ended !== null || severity !== problem.severity;
}

/** Whether the alert was due at the last pass, and only waited for other alerts to share its notification. */
function wasDue({ before }: Pass, { problem, recipient }: Question): boolean {
  const pending = before.records.get(problem.id)?.due ?? [];
  return pending.some(({ receiver, isNotified }) => receiver === recipient.receiver && !isNotified);
}
