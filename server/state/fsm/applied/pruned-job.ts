/** Keeps the state of a cron job that `--prune` removes, and decides what still holds when the job returns. */

import { putCheck } from '../catalog/checks.ts';
import type { MaintenanceLimitsState } from '../catalog/maintenance-limits.ts';
import type { Change } from '../change.ts';
import { type MaintenanceState, maintenanceReason } from '../silences/maintenance.ts';
import { siteOf } from '../site-members.ts';
import { rescheduled, resumed } from './cron-commands.ts';
import type { PrunedJob } from './pruned-table.ts';
import { type AppliedState, type CronRun, cronCheckId, setCronRun } from './state.ts';

export type JobChange = Change<AppliedState & MaintenanceLimitsState & MaintenanceState>;

export function prunedJobOf({ state, catalog, wallMs }: JobChange, run: CronRun): PrunedJob {
  const { name, expectedWallMs } = run;
  const { status, output, resultCause } = catalog.check(name, cronCheckId)!;
  // The times of past maintenance go with the node, so the run that they excuse must no longer be awaited.
  const isExcused =
    expectedWallMs !== null &&
    expectedWallMs <= wallMs &&
    (maintenanceReason(state, name, '') !== undefined ||
      [name, siteOf(state, name)]
        .flatMap((node) => [...(state.maintenanceLimits.get(node)?.values() ?? [])])
        .some(({ startWallMs, durationMs }) => expectedWallMs <= startWallMs + durationMs));
  return {
    run: isExcused ? { ...run, expectedWallMs: null } : run,
    result: { status, output, ...(resultCause && { resultCause }) },
    prunedWallMs: wallMs,
  };
}

/** A job returns with its result and its deadline, unless the report that was awaited may have been refused. */
export function putJobBack(change: JobChange, job: PrunedJob, graceMs: number): void {
  const { state, catalog, wallMs } = change;
  const { run, result, prunedWallMs } = job;
  const mayBeLost = mayHaveLostReport(run, graceMs, prunedWallMs, wallMs);
  const next = (mayBeLost ? resumed : rescheduled)(run, wallMs);
  setCronRun(state, run.name, { ...next, ...(run.isPaused && { isPaused: true }) });
  // An old success says nothing about the run whose report was lost, but only a success ends a failure.
  if (mayBeLost && result.status !== 'critical') return;
  putCheck(change, { ...catalog.check(run.name, cronCheckId)!, ...result }, { Cause: 'operator' }, 'newest');
}

function mayHaveLostReport(run: CronRun, graceMs: number, fromWallMs: number, untilWallMs: number): boolean {
  if (run.expectedWallMs === null) return true;
  const starts = run.started.flatMap(({ isLate, atWallMs }) => (isLate ? [] : atWallMs));
  const dueWallMs = Math.min(run.expectedWallMs, ...starts);
  const deadlineWallMs = dueWallMs + graceMs;
  if (deadlineWallMs <= fromWallMs) return false;
  const wasPrunedAt = (wallMs: number) => fromWallMs <= wallMs && wallMs <= untilWallMs;
  return starts.length > 0 || wasPrunedAt(dueWallMs) || wasPrunedAt(deadlineWallMs);
}
