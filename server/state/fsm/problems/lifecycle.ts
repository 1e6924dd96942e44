/**
 * Begins, pauses and ends problems. Checks, nodes and services all use these functions. A problem is in one
 * of three states:
 *
 * - failing: the subject has a bad status, and the durations of the problem grow.
 * - paused: the problem is still open, but the subject has no current result, for example while an instance
 *   restarts.
 * - ended: the subject has recovered or is gone. If the subject fails again soon, the same problem is
 *   reopened.
 */

import { hash } from 'node:crypto';
import { stoppingMs } from '../../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { withoutMiddle } from '../../../../proto/text/shorten.ts';
import type { Change } from '../change.ts';
import { excessKeys } from '../fair-order.ts';
import { ruleOf } from '../former-rules.ts';
import { hostOf } from './problem-index.ts';
import { afterSlowRestart, endClusterMsOf, isStarting } from './start-period.ts';
import {
  counted,
  deleteRow,
  durationsOf,
  isFailing,
  type ProblemChange,
  type ProblemRow,
  placeOf,
  rowsOf,
  storeEarlierRow,
  storeRow,
} from './state.ts';

/**
 * If a check, node or service fails again within this time after a recovery, its previous problem is reopened
 * and the durations add up. Without this, a check that keeps failing for 10 s at a time would never outlast a
 * route's `delay` of 30 s.
 */
const reopenMs = 60_000;
/**
 * How long a problem stays open after its check or service is deregistered. Schedulers restart a crashed
 * instance by deregistering it and registering it again, and a crash loop should be one problem. Nomad waits
 * up to 19 s in between.
 */
export const deregisteredMs = 30_000;
/**
 * How long an ended problem is kept. In that time the leader can still send a notification about the problem,
 * and a restarted check can continue the problem.
 */
export const keepEndedMs = 10 * 60_000;
/**
 * Maximum number of ended problems that are kept after a newer problem has replaced them
 * (`ProblemsState.earlierProblems`). Beyond this number, the oldest of the hosts that have the most are
 * dropped.
 */
const earlierMax = 10_000;
/** Maximum number of characters of a check's output that a problem stores. */
const outputLengthMax = 2_000;

/** Shortens the output of a check to the length that a problem stores, by cutting out the middle. */
export function storedOutput(output: string): string {
  return withoutMiddle(output, outputLengthMax);
}

/** When a status was observed, and which event reports it. */
export interface Moment {
  readonly wallMs: number;
  readonly clusterMs: number;
  /** The offset of the event in the event log. */
  readonly offset: number;
  readonly isInSilenceOrMaintenance: boolean;
}

/**
 * Returns the moment at which the agent observed the event. That can be long before the servers learn of the
 * event, for example after an election. Returns the moment of the current Raft command if there is no event,
 * or if the event has no `ObservedAt`.
 */
export function momentOf({ state, wallMs }: Change, event?: HealthEvent): Moment {
  const observedWallMs = event?.ObservedAt ? Math.min(wallMs, Date.parse(event.ObservedAt)) : wallMs;
  return {
    wallMs: observedWallMs,
    clusterMs: state.clusterMs - (wallMs - observedWallMs),
    offset: event?.Offset ?? state.events.last,
    isInSilenceOrMaintenance: event?.Suppressed !== undefined,
  };
}

/**
 * A report that a check, node or service is failing. `start` is the start period that applies if the failure
 * begins a new problem.
 */
export type Failure = Pick<
  ProblemRow,
  'subject' | 'status' | 'output' | 'resultCause' | 'start' | 'causes' | 'instances' | 'fleetCheck'
>;

/**
 * Records that a check, node or service is failing, by continuing its existing problem or beginning a new
 * problem. Returns the stored problem.
 */
export function fail(change: ProblemChange, failure: Failure, at: Moment): ProblemRow {
  const [node, place] = placeOf(failure.subject);
  const known = change.state.problems.get(node)?.get(place);
  const before = known && continued(counted(known, at.clusterMs), failure, at);
  const output = storedOutput(failure.output);
  // The status is unchanged, so only details such as the output are updated.
  if (known !== undefined && isFailing(known) && known.status === failure.status) {
    return put(change, { ...known, ...failure, output, start: before!.start });
  }
  const row = before ?? { ...newRow(change, failure, at), ...(known && { key: known.key }) };
  const isCritical = failure.status !== 'warning';
  const isWorse = row.ended !== null || (isCritical && row.status === 'warning');
  const stored = put(change, {
    ...row,
    ...failure,
    output,
    start: row.start,
    severityOffset: isWorse ? at.offset : row.severityOffset,
    // When the problem of a service or of its check is reopened, remember how long the earlier failures
    // lasted, so that the newest failure can be measured alone. A very short failure may just be Nomad
    // stopping the instance.
    earlierMs: row.ended?.status === 'passing' && row.subject.service !== '' ? row.failingMs : row.earlierMs,
    criticalSinceWallMs: row.criticalSinceWallMs ?? (isCritical ? at.wallMs : null),
    ...afterChangeOfSeverity(row, failure, at),
    ...ruleOf(change.state, afterLackOfResults)(row, failure, at, isWorse || before === undefined),
    countedClusterMs: Math.max(row.countedClusterMs, at.clusterMs),
    isMarked: at.isInSilenceOrMaintenance,
    paused: '',
    ended: null,
    expiresClusterMs: null,
  });
  if (known !== undefined && before === undefined) keepEarlier(change, known);
  return stored;
}

/**
 * Returns the fields with which an outage begins or ends in the problem `row` of a check that is a warning
 * before or afterwards. The outage gets the times and the start period that it would have if the check had
 * been passing.
 */
function afterChangeOfSeverity(row: ProblemRow, { status, start }: Failure, at: Moment): Partial<ProblemRow> {
  if ((status === 'warning') === (row.status === 'warning')) return {};
  if (status === 'warning')
    return { improved: { offset: at.offset, clusterMs: row.countedClusterMs }, earlierMs: 0 };
  const earlierMs = row.subject.service === '' ? 0 : row.failingMs;
  const isReopened = at.clusterMs - (row.improved?.clusterMs ?? -Infinity) <= reopenMs;
  const { criticalMs, criticalSinceWallMs } = row;
  return isReopened
    ? { earlierMs, criticalMs, criticalSinceWallMs, reopenedWallMs: at.wallMs }
    : { earlierMs, criticalMs: 0, criticalSinceWallMs: at.wallMs, start: start ?? row.start };
}

/**
 * Records when a check whose failure began as a lack of results turns out to be down. `isNew` says that the
 * failure begins now, or is no longer a warning. Call it through `ruleOf`.
 */
export function afterLackOfResults(
  row: ProblemRow,
  { status }: Failure,
  at: Moment,
  isNew: boolean,
): Pick<ProblemRow, 'downOffset'> {
  if (status === 'stale') return isNew ? { downOffset: null } : {};
  return row.downOffset === null ? { downOffset: at.offset } : {};
}

/**
 * Decides whether a new failure continues the previous problem (`row`) of the same check, node or service. If
 * so, returns that problem with the start period that applies from now on. Returns undefined if the failure
 * is a new problem.
 */
function continued(row: ProblemRow, { start }: Failure, at: Moment): ProblemRow | undefined {
  const breakMs = at.clusterMs - row.countedClusterMs;
  if (row.ended === null) {
    // A failure of less than 3 s may only have been the old instance stopping, so a new instance gets its own
    // start period.
    const wasStopping = row.start === null && row.failingMs - row.earlierMs < stoppingMs;
    // Give a service a new start period when its hosts return from a reboot or maintenance. Nothing else
    // pauses the problem of a service for more than 30 s. Only problems of services have `causes`.
    const isAfterReboot =
      row.paused !== '' && breakMs > deregisteredMs && isStarting(row) && row.causes.length > 0;
    return wasStopping || isAfterReboot ? { ...row, start } : row;
  }
  const isInNewStart = at.clusterMs < endClusterMsOf(start);
  const hasRecovered = row.ended.status === 'passing' || row.ended.status === 'alive';
  if (!hasRecovered) return isInNewStart ? afterSlowRestart(row, breakMs) : undefined;
  // After a recent recovery, reopen the old problem, unless the old or the new failure lies in a start
  // period. Being critical during a start is normal, so that time must not be added to a real failure.
  if (breakMs > reopenMs || isInNewStart || isStarting(row)) return undefined;
  // The cluster time leaves out a stop of all servers, but a recovery before a long stop is not recent.
  if (at.wallMs - row.ended.atWallMs > reopenMs) return undefined;
  const healthyMs = (row.healthyMs ?? 0) + Math.max(0, at.wallMs - row.ended.atWallMs);
  return { ...row, start: null, healthyMs, reopenedWallMs: at.wallMs };
}

/**
 * Whether a problem key belongs to a node. Keys look like `web-1/` for a node, `web-1/disk` for a check and
 * `/shop` for a service.
 */
export function isNodeKey(key: string): boolean {
  return key.indexOf('/') === key.length - 1;
}

function newRow({ state, index }: ProblemChange, failure: Failure, at: Moment): ProblemRow {
  const [node, place] = placeOf(failure.subject);
  const key = `${node.replaceAll('%', '%25').replaceAll('/', '%2F')}/${place}`;
  // Another problem can already have this key, because a problem keeps its key when a restarted check with a
  // new id takes the problem over. If a check then uses the old id again, its problem needs a different key.
  const isTaken =
    state.problemIndex.hasMoved(key) &&
    rowsOf(state, node).some((row) => row.key === key && placeOf(row.subject)[1] !== place);
  // The id includes a hash of the key. The offset of the event alone would not be unique, because one event
  // can begin the problems of a check and of several services.
  const digest = hash('sha256', `${index} ${key}`).slice(0, 8);
  return {
    ...failure,
    key: isTaken ? `${key}/${at.offset}` : key,
    id: `${at.offset}-${digest}`,
    offset: at.offset,
    severityOffset: at.offset,
    sinceWallMs: at.wallMs,
    criticalSinceWallMs: null,
    restarts: 0,
    upMax: 0,
    failingMs: 0,
    criticalMs: 0,
    earlierMs: 0,
    countedClusterMs: at.clusterMs,
    paused: '',
    isMarked: false,
    ended: null,
    expiresClusterMs: null,
  };
}

/**
 * Pauses a problem: the problem stays open, but its durations stop growing. Used while a check, node or
 * service has no current result. If `paused` is `deregistered`, the problem ends 30 s later unless the check
 * or service is registered again. Does nothing if there is no open problem.
 */
export function pause(
  change: ProblemChange,
  known: ProblemRow | undefined,
  paused: Exclude<ProblemRow['paused'], ''>,
  at: Moment,
): void {
  if (known?.ended !== null || (known.paused === 'deregistered' && paused === 'deregistered')) return;
  const { failingMs, criticalMs, countedClusterMs } = durationsOf(known, at.clusterMs);
  const expiresClusterMs = paused === 'deregistered' ? change.state.clusterMs + deregisteredMs : null;
  put(change, { ...known, failingMs, criticalMs, countedClusterMs, paused, expiresClusterMs });
}

/**
 * Ends a problem. `status` says why: `passing` or `alive` for a recovery, `left` for a retired node, and ''
 * if the check, node or service was removed. Does nothing if there is no open problem.
 */
export function end(
  change: ProblemChange,
  row: ProblemRow | undefined,
  at: Moment,
  status: string,
  output = '',
): void {
  if (row?.ended !== null) return;
  const { failingMs, criticalMs, countedClusterMs } = durationsOf(row, at.clusterMs);
  put(change, {
    ...row,
    failingMs,
    criticalMs,
    countedClusterMs,
    earlierMs: isFailing(row) && status === 'passing' ? 0 : row.earlierMs,
    paused: '',
    ended: { atWallMs: at.wallMs, status, output: storedOutput(output) },
    expiresClusterMs: change.state.clusterMs + keepEndedMs,
  });
}

/** Stores `row` as the newest problem of its check, node or service, and returns `row`. */
export function put(change: ProblemChange, row: ProblemRow): ProblemRow {
  storeRow(change.state, row);
  change.markChanged('problems');
  return row;
}

/**
 * Saves an ended problem in `earlierProblems` after a new problem of the same check, node or service
 * has replaced it. The leader may still have to send a notification about the ended problem.
 */
function keepEarlier({ state }: ProblemChange, row: ProblemRow): void {
  storeEarlierRow(state, row);
  if (state.earlierProblems.size <= earlierMax) return;
  const hosts = new Map(Array.from(state.earlierProblems, ([id, each]) => [id, { node: hostOf(each) }]));
  for (const id of excessKeys(hosts, 0.9 * earlierMax)) deleteRow(state, state.earlierProblems.get(id)!);
}
