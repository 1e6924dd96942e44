/**
 * A failure that a remote host could not report at once may only show that the link of the host was down. So
 * its problem gets a short start period, in which the agent runs the check again. As in any start period, a
 * failure that ends in time is never notified, and the service of the check waits too.
 */
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { isRemoteHost } from '../../../../proto/schema/catalog.ts';
import { afterParentMs, lateReportMs } from '../../../../proto/schema/constants.ts';
import { type Moment, put } from './lifecycle.ts';
import { endClusterMsOf } from './start-period.ts';
import type { ProblemChange, ProblemRow } from './state.ts';

/** A run that began without a link can reach its timeout this long after its host has recovered. */
const afterRecoveryMs = 10_000;
/**
 * A failure that is 2 s late waits for 10 s instead of the whole 30 s, because an election or the reload of a
 * proxy causes such a delay too.
 */
const waitPerDelay = 5;
/** Maximum number of the problems of one host that are compared with each late failure. */
const comparedMax = 200;

/** Call it with the problem of a check that has got a failing status at the moment `at`. */
export function waitIfLate(change: ProblemChange, row: ProblemRow, at: Moment): void {
  const { catalog, clusterMs } = change.state;
  const { node, check } = row.subject;
  const isWorse = row.severityOffset === at.offset;
  if (!isWorse || !isRemoteHost(catalog.node(node)) || isReservedCheckId(check)) return;
  const periodMs = waitMsOf(change, node, clusterMs - at.clusterMs);
  const leftMs = Math.max(0, endClusterMsOf(row.start) - clusterMs);
  // A wait is never extended, so that a check that keeps changing its severity is notified too.
  if (periodMs <= leftMs || (leftMs > 0 && row.start?.isLateReport)) return;
  put(change, { ...row, start: { clusterMs, periodMs, isLateReport: true } });
}

function waitMsOf({ state, wallMs }: ProblemChange, node: string, delayMs: number): number {
  const recovery = state.problems.get(node)?.get('')?.ended;
  if (recovery && wallMs - delayMs - recovery.atWallMs <= afterRecoveryMs) return afterParentMs;
  if (delayMs < lateReportMs) return 0;
  // On a slow link, other reports have arrived since the failure, and the wait counts from the first of them.
  const rows = state.problems.get(node)!;
  const agesMs = [...(rows.size > comparedMax ? [] : rows.values())]
    .flatMap(({ start }) => (start?.isLateReport ? state.clusterMs - start.clusterMs : []))
    .filter((ageMs) => ageMs < delayMs);
  const leftMs = Math.max(waitPerDelay * lateReportMs, afterParentMs - Math.max(0, ...agesMs));
  return Math.round(Math.min(leftMs, waitPerDelay * delayMs));
}
