/**
 * Restores the problems when an operator restores a snapshot. A running agent knows its checks better than an old snapshot does. So, as
 * in the catalog, the nodes of agents that the cluster knows keep their current problems, and other nodes get those of the snapshot.
 */
import { isFleetNodeIn } from '../fleet/state.ts';
import type { RestoreContext } from '../table.ts';
import { end, momentOf, put } from './lifecycle.ts';
import { updateService } from './services.ts';
import { newestRows, type ProblemChange, type ProblemsState, rowsOf, setIn } from './state.ts';

/** Merges the problems of the snapshot (`saved`) into the current state. The catalog must have been restored before. */
export function restoreProblems(
  change: ProblemChange,
  saved: ProblemsState,
  { catalogBefore, isSameLog, shiftMs }: RestoreContext,
): void {
  const { state, catalog } = change;
  // Whether the node keeps its current problems. The name '' stands for whole services, which are judged again at the end.
  const isKept = (node: string) =>
    node === '' ||
    catalogBefore.node(node)?.external === false ||
    isFleetNodeIn(catalog, catalogBefore.node(node)) ||
    (state.absentNodes.has(node) && catalog.node(node) === undefined);
  // Whether the node gets the problems of the snapshot.
  const isTaken = (node: string) =>
    !isKept(node) && (catalog.node(node) !== undefined || saved.absentNodes.has(node));
  const shifted = (clusterMs: number | null) => (clusterMs === null ? null : clusterMs + shiftMs);
  for (const row of newestRows(state)) if (!isKept(row.subject.node)) end(change, row, momentOf(change), '');
  // The removed instances of a service belong to its problem, so they are taken whenever that problem is.
  for (const [name, removed] of saved.removedInstances)
    if (!state.problems.get('')?.has(name)) state.removedInstances.set(name, removed);
  for (const row of newestRows(saved)) {
    const { node, serviceName } = row.subject;
    if (node === '' ? state.problems.get('')?.has(serviceName) : !isTaken(node)) continue;
    if (row.ended !== null) continue;
    state.earlierProblems.delete(row.id);
    put(change, {
      ...row,
      offset: isSameLog ? row.offset : 0,
      severityOffset: isSameLog ? row.severityOffset : 0,
      countedClusterMs: row.countedClusterMs + shiftMs,
      start: row.start && { ...row.start, clusterMs: row.start.clusterMs + shiftMs },
      expiresClusterMs: shifted(row.expiresClusterMs),
    });
  }
  for (const map of [state.checkStarts, state.absentNodes]) {
    for (const node of map.keys()) if (!isKept(node)) map.delete(node);
  }
  for (const [node, starts] of saved.checkStarts) {
    if (isTaken(node))
      for (const [id, clusterMs] of starts) setIn(state.checkStarts, node, id, clusterMs + shiftMs);
  }
  for (const [node, absent] of saved.absentNodes) {
    if (isTaken(node))
      state.absentNodes.set(node, { ...absent, missingClusterMs: shifted(absent.missingClusterMs) });
  }
  const names = [
    ...catalog.takeChanges().services,
    ...rowsOf(state, '').map(({ subject }) => subject.serviceName),
  ];
  for (const name of new Set(names)) updateService(change, name);
}
