/** The definitions of a snapshot replace the current ones. What is known about a target or cron job now is newer, and stays. */
import { isReservedCheckId } from '../../../proto/schema/built-in-checks.ts';
import { fleetKinds } from '../../../proto/schema/constants.ts';
import type { Change } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import { putNode } from './commands.ts';
import { cronCheckId, type FleetRow, type FleetState, setAgents, setCronRun } from './state.ts';

/** The catalog is restored before. */
export function restoreFleet(change: Change<FleetState>, saved: CoreState & FleetState): void {
  const { state, catalog, index } = change;
  const [jobsBefore, runsBefore] = [state.fleet.cron_jobs, new Map(state.cronRuns)];
  // An agent of this cluster may have the name of a saved target. In a snapshot that was edited, a definition may lack its rows.
  const canRestore = ({ kind, name }: FleetRow) =>
    kind === 'fleet_checks' ||
    (catalog.node(name)?.appliedAs === kind &&
      saved.catalog.node(name) !== undefined &&
      (kind === 'targets' ||
        (saved.cronRuns.has(name) && saved.catalog.check(name, cronCheckId) !== undefined)));
  for (const kind of fleetKinds) {
    const rows = [...saved.fleet[kind].values()].filter(canRestore);
    state.fleet[kind] = new Map(rows.map((row) => [row.name, { ...row, revision: index }]));
    if (rows.length > 0 || state.fleetRevision > 0) state.fleetRevision = index;
    for (const { name } of kind === 'fleet_checks' ? [] : rows) {
      const { address, meta, datacenter } = saved.catalog.node(name)!;
      const checks = saved.catalog.checksOf(name).filter(({ id }) => !isReservedCheckId(id));
      putNode(change, { kind, name, node: { address, meta: meta ?? {}, checks } }, datacenter);
    }
  }
  for (const target of [...state.targetAgents.keys()]) {
    if (!state.fleet.targets.has(target)) setAgents(state, target, []);
  }
  for (const name of runsBefore.keys()) setCronRun(state, name, null);
  for (const { name, source } of state.fleet.cron_jobs.values()) {
    const run = runsBefore.get(name) ?? { ...saved.cronRuns.get(name)!, startedWallMs: null };
    // The snapshot lacks the runs since then, so its deadlines would make every job late.
    setCronRun(state, name, jobsBefore.get(name)?.source === source ? run : { ...run, dueWallMs: null });
  }
}
