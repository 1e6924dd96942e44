/** The definitions of a snapshot replace the current ones. What is known about a target or cron job now is newer, and stays. */
import { isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import { appliedKinds } from '../../../proto/schema/constants.ts';
import { type AppliedRow, type AppliedState, setAgents, setCronRun } from '../applied-state.ts';
import type { Change } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import { putNode } from './applied.ts';

/** The catalog is restored before. */
export function restoreApplied(change: Change<AppliedState>, saved: CoreState & AppliedState): void {
  const { state, catalog, index } = change;
  const [jobsBefore, runsBefore] = [state.applied.cron_jobs, new Map(state.cronRuns)];
  // An agent of this cluster may have the name of a saved target.
  const hasNode = ({ kind, name }: AppliedRow) =>
    kind === 'fleet_checks' || catalog.node(name)?.appliedAs === kind;
  for (const kind of appliedKinds) {
    const rows = [...saved.applied[kind].values()].filter(hasNode);
    state.applied[kind] = new Map(rows.map((row) => [row.name, { ...row, revision: index }]));
    if (rows.length > 0 || state.appliedIndex > 0) state.appliedIndex = index;
    for (const { name } of kind === 'fleet_checks' ? [] : rows) {
      const { address, meta, datacenter } = saved.catalog.node(name)!;
      const checks = saved.catalog.checksOf(name).filter(({ id }) => !isReservedCheckId(id));
      putNode(change, { kind, name, node: { address, meta: meta ?? {}, checks } }, datacenter);
    }
  }
  for (const target of [...state.targetAgents.keys()]) {
    if (!state.applied.targets.has(target)) setAgents(state, target, []);
  }
  for (const name of runsBefore.keys()) setCronRun(state, name, null);
  for (const { name, source } of state.applied.cron_jobs.values()) {
    const run = runsBefore.get(name) ?? { ...saved.cronRuns.get(name)!, startedMs: null };
    // The snapshot lacks the runs since then, so its deadlines would make every job late.
    setCronRun(state, name, jobsBefore.get(name)?.source === source ? run : { ...run, dueMs: null });
  }
}
