/**
 * Restores the definitions of `rollcall apply` from a snapshot. They replace the current definitions. Cron
 * jobs and targets (hosts or URLs without an agent) keep their current status, because it is newer than the
 * snapshot's.
 */
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { isRemoteHost } from '../../../../proto/schema/catalog.ts';
import { definitionKinds, nodeMaintenance } from '../../../../proto/schema/constants.ts';
import type { Change } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import type { EnrollmentState } from '../enrollment/state.ts';
import { withParsedOf } from '../parsed-rows.ts';
import { dropRemovedFleetChecks, putNode } from './commands.ts';
import { newCronRun, rescheduled } from './cron-commands.ts';
import { type AppliedRow, type AppliedState, cronCheckId, setAgents, setCronRun } from './state.ts';

/** Replaces the applied definitions with the snapshot's. The catalog must have been restored first. */
export function* restoreApplied(
  change: Change<AppliedState & EnrollmentState>,
  saved: CoreState & AppliedState & EnrollmentState,
): Work<void> {
  const { state, catalog, index, wallMs } = change;
  const [jobsBefore, runsBefore] = [state.applied.cron_jobs, new Map(state.cronRuns)];
  // Restore a target or cron job only if its node is in both the restored catalog and the snapshot. The name
  // may now belong to an agent of this cluster, and in an edited snapshot a definition may lack its rows.
  const canRestore = ({ kind, name }: AppliedRow) =>
    kind === 'fleet_checks' ||
    (catalog.node(name)?.appliedAs === kind &&
      saved.catalog.node(name) !== undefined &&
      (kind === 'targets' ||
        (saved.cronRuns.has(name) && saved.catalog.check(name, cronCheckId) !== undefined)));
  for (const kind of definitionKinds) {
    const rows = [...saved.applied[kind].values()].filter(canRestore);
    const before = state.applied[kind];
    state.applied[kind] = new Map(
      rows.map((row) => [row.name, withParsedOf(before.get(row.name), { ...row, revision: index })]),
    );
    if (rows.length > 0 || state.appliedRevision > 0) state.appliedRevision = index;
    for (const { name } of kind === 'fleet_checks' ? [] : rows) {
      const { address, meta, datacenter, title } = saved.catalog.node(name)!;
      const checks = saved.catalog.checksOf(name).filter(({ id }) => !isReservedCheckId(id));
      const node = { address, meta: meta ?? {}, checks, ...(title && { title }) };
      putNode(change, { kind, name, node }, datacenter);
      yield;
    }
  }
  // A snapshot from before `notify` was first applied must not end all notifications.
  if (saved.appliedNotify !== '') {
    state.appliedNotify = saved.appliedNotify;
    state.pageReceivers = new Map(
      [...saved.pageReceivers].map(([name, row]) => [name, { ...row, revision: index }]),
    );
    state.appliedRevision = index;
  }
  state.statusKeysOfPage = saved.statusKeysOfPage;
  if (saved.appliedStatusPage !== state.appliedStatusPage) {
    state.appliedStatusPage = saved.appliedStatusPage;
    state.appliedRevision = index;
  }
  dropRemovedFleetChecks(change);
  for (const target of [...state.targetAgents.keys()]) {
    if (!state.applied.targets.has(target)) setAgents(state, target, []);
  }
  // Targets and cron jobs belong to a site through its hosts. If the site is down or closed, the leader cannot
  // find these hosts again.
  for (const [target, agents] of saved.targetAgents) {
    const isUnassigned = state.applied.targets.has(target) && !state.targetAgents.has(target);
    if (isUnassigned && agents.every((node) => isRemoteHost(catalog.node(node))))
      setAgents(state, target, [...new Set(agents)]);
  }
  for (const name of runsBefore.keys()) setCronRun(state, name, null);
  for (const { name, source, clusterZone } of state.applied.cron_jobs.values()) {
    // Treat a cron job that exists only in the snapshot as newly created. The snapshot lacks the runs since
    // it was taken, so with its saved deadline the job would be late at once.
    const { secret, lastEnd, past, remoteHost, isPaused } = saved.cronRuns.get(name)!;
    // `past` says whether a critical job is only late, which a failed site explains.
    const kept = { past, ...(remoteHost !== undefined && { remoteHost }) };
    const pause = isPaused && catalog.check(name, nodeMaintenance) !== undefined && { isPaused };
    const run = runsBefore.get(name) ?? { ...newCronRun(name, secret, wallMs), lastEnd, ...kept, ...pause };
    const before = jobsBefore.get(name);
    const isSame = before?.source === source && before.clusterZone === clusterZone;
    setCronRun(state, name, isSame ? run : rescheduled(run, wallMs));
  }
}
