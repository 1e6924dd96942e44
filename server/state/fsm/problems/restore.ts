/**
 * Restores the problems when an operator restores a snapshot. A running agent knows its checks better than an
 * old snapshot does. So a node whose agent the cluster already knows keeps its current problems, just as it
 * keeps its checks in the catalog. All other nodes get their problems from the snapshot.
 */

import { forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { isSite } from '../../../../proto/schema/catalog.ts';
import { setIn } from '../../catalog/by-node.ts';
import { isAppliedNodeIn } from '../../catalog/catalog.ts';
import type { AppliedSelectors } from '../applied-selection.ts';
import type { Change } from '../change.ts';
import type { RestoreContext } from '../table.ts';
import { endRemovedFleetChecks } from './checks.ts';
import { end, momentOf, put } from './lifecycle.ts';
import type { GoneNodes } from './nodes.ts';
import { updateService } from './services.ts';
import { deleteRow, newestRows, type ProblemsState, rowsOf } from './state.ts';

/**
 * Merges the problems of the snapshot (`saved`) into the current state. The catalog must have been restored
 * before.
 */
export function* restoreProblems(
  change: Change<AppliedSelectors & GoneNodes & ProblemsState>,
  saved: AppliedSelectors & GoneNodes & ProblemsState,
  { catalogBefore, isSameLog, shiftMs }: RestoreContext,
): Work<void> {
  const { state, catalog } = change;
  // Whether the node keeps its current problems instead of the problems in the snapshot. The problems of
  // whole services are stored under the node name ''. They are kept too, and are updated at the end of this
  // function.
  const isKept = (node: string) =>
    node === '' ||
    catalogBefore.node(node)?.external === false ||
    isSite(catalogBefore.node(node)) ||
    isAppliedNodeIn(catalog, catalogBefore.node(node)) ||
    (state.absentNodes.has(node) && catalog.node(node) === undefined);
  // Whether the node gets the problems of the snapshot.
  const isTaken = (node: string) =>
    !isKept(node) && (catalog.node(node) !== undefined || saved.absentNodes.has(node));
  const shifted = (clusterMs: number | null) => (clusterMs === null ? null : clusterMs + shiftMs);
  yield* forEachSliced(newestRows(state), (row) => {
    if (!isKept(row.subject.node)) end(change, row, momentOf(change), '');
  });
  // Restore the list of a service's failed and deregistered instances only if the problem of that service is
  // restored too, which is when the service has no stored problem now.
  for (const [name, removed] of saved.removedInstances)
    if (!state.problems.get('')?.has(name)) state.removedInstances.set(name, removed);
  for (const row of newestRows(saved)) {
    const { node, serviceName } = row.subject;
    if (node === '' ? state.problems.get('')?.has(serviceName) : !isTaken(node)) continue;
    if (row.ended !== null) continue;
    yield;
    const earlier = state.earlierProblems.get(row.id);
    if (earlier !== undefined) deleteRow(state, earlier);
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
  endRemovedFleetChecks(change, saved);
  yield;
  const names = [
    ...catalog.takeChanges().services,
    ...rowsOf(state, '').map(({ subject }) => subject.serviceName),
  ];
  for (const name of new Set(names)) {
    yield;
    updateService(change, name);
  }
}
