/**
 * The states of a problem of any kind:
 *
 *     failing ◀──▶ paused (no current result)
 *     failing, paused ──▶ ended ── fails again soon ──▶ failing, with the same id
 */

import { createHash } from 'node:crypto';
import { stoppingMs } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { withKeys } from '../../../proto/with-keys.ts';
import type { Change } from '../change.ts';
import { type ProblemRow, type ProblemsState, placeOf, rowsOf, setIn } from './state.ts';

export type ProblemChange = Change<ProblemsState>;

/** A failure this soon after a recovery continues the problem. */
const reopenMs = 60_000;
/** How long a problem stays open after a deregistration. Nomad waits up to 19 s before it restarts a task. */
const deregisteredMs = 30_000;
/** A start period that has not led to a passing result continues after a deregistration of up to this length. */
const slowRestartMs = 5 * 60_000;
/** With more restarts and no passing result, it is a crash loop, however short each run is. */
export const restartsMax = 2;
const keepEndedMs = 10 * 60_000;
const earlierMax = 10_000;
export const outputLengthMax = 2_000;

/** When something was observed, and the event that tells it. */
export interface Moment {
  readonly wallMs: number;
  readonly clusterMs: number;
  readonly offset: number;
  readonly isMarked: boolean;
}

/** Default: the time of the command. */
export function momentOf({ state, wallMs }: Change, event?: HealthEvent): Moment {
  const observedWallMs = event?.ObservedAt ? Math.min(wallMs, Date.parse(event.ObservedAt)) : wallMs;
  return {
    wallMs: observedWallMs,
    clusterMs: state.clusterMs - (wallMs - observedWallMs),
    offset: event?.Offset ?? state.events.last,
    isMarked: event?.Suppressed !== undefined,
  };
}

export function isFailing(row: ProblemRow): boolean {
  return row.ended === null && row.paused === '';
}

/** The row with its durations at this time of the cluster. */
export function counted(row: ProblemRow, clusterMs: number): ProblemRow {
  const addedMs = clusterMs - row.countedClusterMs;
  if (!isFailing(row) || addedMs <= 0) return row;
  const criticalMs = row.criticalMs + (row.status === 'warning' ? 0 : addedMs);
  return { ...row, failingMs: row.failingMs + addedMs, criticalMs, countedClusterMs: clusterMs };
}

/** For a row that `counted` has returned. */
export function isStarting({ start, countedClusterMs }: ProblemRow): boolean {
  return start !== null && start.periodMs > 0 && countedClusterMs < start.clusterMs + start.periodMs;
}

/** After a restart in its start period, the period counts from `fromMs`. In a crash loop it is over. */
export function restarted(row: ProblemRow, fromMs: number): ProblemRow {
  const { periodMs } = row.start!;
  const clusterMs = row.restarts < restartsMax ? fromMs : row.countedClusterMs - periodMs;
  return { ...row, start: { clusterMs, periodMs }, restarts: row.restarts + 1 };
}

export type Failure = Pick<ProblemRow, 'subject' | 'status' | 'output' | 'start' | 'causes'>;

/** Begins a problem, or continues that of the same subject. Returns its row. */
export function fail(change: ProblemChange, failure: Failure, at: Moment): ProblemRow {
  const [node, place] = placeOf(failure.subject);
  const known = change.state.problems.get(node)?.get(place);
  const before = known && continued(counted(known, at.clusterMs), failure, at);
  if (known !== undefined && before === undefined) keepEarlier(change, known);
  const output = failure.output.slice(0, outputLengthMax);
  if (known !== undefined && isFailing(known) && known.status === failure.status) {
    return put(change, { ...known, ...failure, output, start: before!.start });
  }
  const row = before ?? { ...newRow(change, failure, at), ...(known && { key: known.key }) };
  const isCritical = failure.status !== 'warning';
  const isWorse = row.ended !== null || (isCritical && row.status === 'warning');
  // As with failures, only critical times that are close together add up.
  const wasLongWarning = known?.status === 'warning' && at.clusterMs - known.countedClusterMs > reopenMs;
  return put(change, {
    ...row,
    ...failure,
    output,
    start: row.start,
    severityOffset: isWorse ? at.offset : row.severityOffset,
    criticalMs: isCritical && wasLongWarning ? 0 : row.criticalMs,
    earlierMs: row.ended?.status === 'passing' && row.subject.service !== '' ? row.failingMs : row.earlierMs,
    criticalSinceWallMs: row.criticalSinceWallMs ?? (isCritical ? at.wallMs : null),
    countedClusterMs: Math.max(row.countedClusterMs, at.clusterMs),
    isMarked: at.isMarked,
    paused: '',
    ended: null,
    expiresClusterMs: null,
  });
}

/** The row with the start period that applies from now on; undefined if the failure is a new problem. */
function continued(row: ProblemRow, { start }: Failure, at: Moment): ProblemRow | undefined {
  const gapMs = at.clusterMs - row.countedClusterMs;
  if (row.ended === null) {
    const wasStopping = row.start === null && row.failingMs - row.earlierMs < stoppingMs;
    // Only maintenance or a shutdown of its hosts keeps the problem of a service open for this long.
    const isAfterReboot =
      row.paused !== '' && gapMs > deregisteredMs && isStarting(row) && row.causes.length > 0;
    return wasStopping || isAfterReboot ? { ...row, start } : row;
  }
  const isInStart = start !== null && at.clusterMs < start.clusterMs + start.periodMs;
  if (row.ended.status === 'passing' || row.ended.status === 'alive') {
    return gapMs <= reopenMs && !isInStart && !isStarting(row) ? { ...row, start: null } : undefined;
  }
  if (row.start === null || !isStarting(row) || !isInStart || gapMs > slowRestartMs) return undefined;
  return restarted(row, row.start.clusterMs + gapMs);
}

/** Whether it is the key of the problem of a node. */
export function isNodeKey(key: string): boolean {
  return key.indexOf('/') === key.length - 1;
}

function newRow({ state, index }: ProblemChange, failure: Failure, at: Moment): ProblemRow {
  const [node, place] = placeOf(failure.subject);
  const key = `${node.replaceAll('%', '%25').replaceAll('/', '%2F')}/${place}`;
  // The problem of this check id may have moved to another id, with its key.
  const isTaken = rowsOf(state, node).some((row) => row.key === key && placeOf(row.subject)[1] !== place);
  // Several problems can begin at the same offset.
  const digest = createHash('sha256').update(`${index} ${key}`).digest('hex').slice(0, 8);
  return withKeys(failure, {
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
  });
}

/** Keeps a problem open while its subject has no result. */
export function pause(
  change: ProblemChange,
  known: ProblemRow | undefined,
  paused: Exclude<ProblemRow['paused'], ''>,
  at: Moment,
): void {
  if (known?.ended !== null || (known.paused === 'deregistered' && paused === 'deregistered')) return;
  const row = counted(known, at.clusterMs);
  const expiresClusterMs = paused === 'deregistered' ? change.state.clusterMs + deregisteredMs : null;
  put(change, { ...row, paused, expiresClusterMs });
}

export function end(
  change: ProblemChange,
  row: ProblemRow | undefined,
  at: Moment,
  status: string,
  output = '',
): void {
  if (row?.ended !== null) return;
  put(change, {
    ...counted(row, at.clusterMs),
    earlierMs: isFailing(row) && status === 'passing' ? 0 : row.earlierMs,
    paused: '',
    ended: { atWallMs: at.wallMs, status, output: output.slice(0, outputLengthMax) },
    expiresClusterMs: change.state.clusterMs + keepEndedMs,
  });
}

export function put(change: ProblemChange, row: ProblemRow): ProblemRow {
  setIn(change.state.problems, ...placeOf(row.subject), row);
  change.markChanged('problems');
  return row;
}

function keepEarlier({ state: { earlierProblems } }: ProblemChange, row: ProblemRow): void {
  earlierProblems.set(row.id, row);
  const [oldest] = earlierProblems.keys();
  if (earlierProblems.size > earlierMax) earlierProblems.delete(oldest!);
}
