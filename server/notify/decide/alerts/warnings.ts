/**
 * Judges a warning by its share of a longer time, so that a value near its threshold is told once. The rules
 * apply to a route that selects only warnings and has a `delay`. With the 15 minutes of the default route:
 *
 * - A warning is told once it has been present for 15 minutes within an hour.
 * - Its end is told when the check has passed for 15 minutes.
 *
 * With any route, a further kind of finding is told like a new warning, at most once an hour.
 *
 * A changed number or script output is no further finding, or each run would be one.
 */

import { hash } from 'node:crypto';
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import {
  findingsMax,
  findingsOf,
  hasFindings,
  isCheckCause,
} from '../../../../proto/schema/check-cause-kinds.ts';
import type { RouteConfig } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { type Period, untoldName } from '../../../state/fsm/notify/flaps.ts';
import type { ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import type { ProblemRecord } from '../../../state/fsm/notify/problem-records.ts';
import { findingsIn } from '../../../state/upgrade/findings-in-output.ts';
import { never } from '../../now.ts';
import type { Pass } from '../reconcile/pass.ts';
import { type Recipient, waitMsOf } from '../routing/routing.ts';
import { hasEarlierFailure } from './failure-count.ts';

/** A period counts for this many times the wait of its route: for an hour, if the route waits 15 minutes. */
const waitsPerWindow = 4;
const endsAfterMsMax = 15 * 60_000;
const furtherFindingPauseMs = 3_600_000;
/** By how much the pass at the end of a start period may be late. */
const lateMs = 1_000;
/** Beyond these numbers, the oldest periods and findings are forgotten. A finding has a name and a hash. */
const periodsMax = 200;
const toldFindingsMax = 2 * findingsMax;

type Warning = ProblemRecord['warning'];

/** Returns how many milliseconds a route for lasting warnings waits, and 0 for any other route. */
function lastingWaitMs(route: RouteConfig | undefined): number {
  const isForWarnings = route?.match.severity?.join() === 'warning';
  return isForWarnings && route.delayMs ? route.delayMs + route.groupWaitMs : 0;
}

/** Begins a finding that its result has named, as opposed to the hash of one that was read from an output. */
const namedMark = '#';
const isNamed = (finding: string): boolean => finding.startsWith(namedMark);

/**
 * Returns the findings that the result names, followed by the hashes of those in its output. The hashes are
 * needed because another result of the same warning may come from an older agent, which names no findings.
 */
function findingsOfProblem(pass: Pass, { node, check, output, resultCause }: Problem): string[] {
  const { catalog } = pass.input.state;
  const host = catalog.node(node);
  // Another program writes the output of a node that was registered over HTTP.
  if (isReservedCheckId(check) || (host?.external && host.appliedAs === undefined)) return [];
  const type = catalog.check(node, check)?.type ?? '';
  if (!hasFindings(type)) return [];
  const names = isCheckCause(resultCause) ? findingsOf(resultCause) : [];
  const hashes = findingsIn(type, output)
    .slice(0, findingsMax)
    .map((finding) => hash('sha256', finding).slice(0, 8));
  return [...names.map((name) => namedMark + name), ...hashes];
}

/** Whether `known` lacks one of the `findings`. Only the names count if both have names, and else the hashes. */
function hasOthers(findings: readonly string[], known: readonly string[]): boolean {
  const byName = findings.some(isNamed) && known.some(isNamed);
  return findings.some((each) => isNamed(each) === byName && !known.includes(each));
}

/** Returns `ProblemRecord.warning` for a problem that nothing suppresses. */
export function warningOf(pass: Pass, problem: Problem, isAcknowledged: boolean): Warning {
  const isPresent = problem.severity === 'warning' && problem.ended === null && problem.paused === '';
  if (!isPresent) return undefined;
  const before = pass.before.records.get(problem.id)?.warning;
  const findings = findingsOfProblem(pass, problem);
  const isSame = before && !hasOthers(findings, before.findings) && !hasOthers(before.findings, findings);
  return {
    findings,
    sinceClusterMs: isSame ? before.sinceClusterMs : pass.now.clusterMs,
    ...(isAcknowledged && { acknowledgedFindings: before?.acknowledgedFindings ?? findings }),
  };
}

/**
 * Whether the warning has a finding beyond those that the receiver was told of. If it was `told` nothing, the
 * findings that somebody has acknowledged count as told.
 */
export function hasFurtherFinding(warning: Warning, told: ToldAlert | undefined): boolean {
  const known = told === undefined ? warning?.acknowledgedFindings : told.warning?.findings;
  return known !== undefined && hasOthers(warning?.findings ?? [], known);
}

function toldAlertOf(pass: Pass, problem: Problem, receiver: string): ToldAlert | undefined {
  return pass.alertsOf(problem).find(({ incident }) => incident.receiver === receiver)?.told;
}

/**
 * A period is a time in which the check had a warning that the receiver was not told of. Returns the
 * `earlier` periods that still count, and the one that was `running` at the last pass.
 */
function periodsOf(pass: Pass, problem: Problem, receiver: string) {
  const { clusterMs } = pass.now;
  const stored = pass.before.flap.get(untoldName(receiver, problem.key))?.periods ?? [];
  const warning = pass.before.records.get(problem.id)?.warning;
  const told = warning && toldAlertOf(pass, problem, receiver);
  const isUntold = (!told && !warning?.acknowledgedFindings) || hasFurtherFinding(warning, told);
  const fromClusterMs = warning?.sinceClusterMs ?? clusterMs;
  // The warning may have ended long before this pass, for example while there was no leader.
  const lengthMs = Math.min(clusterMs - fromClusterMs, problem.failingMs);
  return {
    earlier: stored.filter(({ expiresClusterMs }) => clusterMs < expiresClusterMs),
    running: warning && isUntold && { fromClusterMs, lengthMs },
  };
}

/**
 * Returns for how many milliseconds the check has recently had a warning that the receiver was not told of,
 * and how many milliseconds ago the first of these periods began.
 */
export function untoldOf(pass: Pass, problem: Problem, receiver: string) {
  const { earlier, running } = periodsOf(pass, problem, receiver);
  const all = running ? [...earlier, running] : earlier;
  return {
    presentMs: all.reduce((sum, { lengthMs }) => sum + lengthMs, 0),
    sinceMs: pass.now.clusterMs - (all[0]?.fromClusterMs ?? pass.now.clusterMs),
  };
}

/**
 * Returns for how many milliseconds at most the problem's own failure counts toward a lasting warning: since
 * it was last suppressed. After 29 minutes of an outage in maintenance, a slow start would otherwise be told
 * at once. Earlier warnings still count, as periods.
 */
export function countedMsMax(pass: Pass, problem: Problem, { route, receiver }: Recipient): number {
  if (lastingWaitMs(route) === 0 || toldAlertOf(pass, problem, receiver) !== undefined) return never;
  const { releasedClusterMs, warning } = pass.record(problem.id) ?? {};
  const releasedMs = pass.now.clusterMs - (releasedClusterMs ?? -never);
  // The end of an acknowledgement or of the start period is a release too, but their time counts.
  const wasAcknowledged = (warning?.sinceClusterMs ?? never) < (releasedClusterMs ?? -never);
  const wasStarting = pass.now.wallMs - releasedMs < (problem.startPeriodUntilWallMs ?? -never) + lateMs;
  // A recovery deletes the record, so an outage before it counts only if it was an alert.
  const wasTold = hasEarlierFailure(pass, problem, 'critical');
  const reopenedMs = wasTold ? never : pass.now.wallMs - (problem.reopenedWallMs ?? -never);
  return Math.min(wasAcknowledged || wasStarting ? never : Math.max(0, releasedMs), reopenedMs);
}

/** Stores the period of an untold warning when that period ends. Call it after `recordOf`. */
export function notePeriod(pass: Pass, problem: Problem, receiver: string): void {
  const { earlier, running } = periodsOf(pass, problem, receiver);
  if (!running || running.fromClusterMs === pass.record(problem.id)?.warning?.sinceClusterMs) return;
  const windowMs = waitsPerWindow * lastingWaitMs(pass.recipient(problem, receiver, 'warning')?.route);
  const period = { ...running, expiresClusterMs: running.fromClusterMs + windowMs };
  if (windowMs > 0) storePeriods(pass, problem, receiver, [...earlier, period].slice(-periodsMax));
}

function storePeriods(pass: Pass, { key }: Problem, receiver: string, periods: Period[]): void {
  const record = { atClusterMs: pass.now.clusterMs, samples: 0, flapping: false, periods };
  pass.changedFlaps.set(untoldName(receiver, key), record);
}

/**
 * Returns the cluster time at which a further finding is told, or null if the warning has none. An
 * acknowledgement does not cover such a finding.
 */
export function furtherFindingClusterMs(pass: Pass, problem: Problem, recipient: Recipient): number | null {
  const told = toldAlertOf(pass, problem, recipient.receiver);
  if (!hasFurtherFinding(pass.record(problem.id)?.warning, told)) return null;
  // The update of an open incident has no `group_wait`, which is a part of the 15 minutes.
  const waitMs = waitMsOf(recipient) + (told === undefined ? 0 : recipient.route.groupWaitMs);
  return Math.max(
    pass.now.clusterMs + waitMs - untoldOf(pass, problem, recipient.receiver).presentMs,
    (told?.warning?.addedClusterMs ?? -never) + furtherFindingPauseMs,
  );
}

/**
 * Returns `ToldAlert.warning` for a warning that the receiver is now told of, and forgets the untold periods.
 * `known` is the alert about the warning, if it was told before.
 */
export function toldWarning(
  pass: Pass,
  problem: Problem,
  receiver: string,
  known?: ToldAlert,
): NonNullable<ToldAlert['warning']> {
  const name = untoldName(receiver, problem.key);
  if (pass.before.flap.has(name) || pass.changedFlaps.has(name)) storePeriods(pass, problem, receiver, []);
  const isFurther = hasFurtherFinding(pass.record(problem.id)?.warning, known);
  const findings = new Set([...(known?.warning?.findings ?? []), ...findingsOfProblem(pass, problem)]);
  return {
    endsAfterMs: Math.min(endsAfterMsMax, lastingWaitMs(pass.recipient(problem, receiver, 'warning')?.route)),
    findings: [...findings].slice(-toldFindingsMax),
    addedClusterMs: isFurther ? pass.now.clusterMs : (known?.warning?.addedClusterMs ?? null),
  };
}
