/** Decides when a host leaves the catalog because Kubernetes has removed its Node. */

import { every } from '../../proto/runtime/tasks/tasks.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import { isCordoned, isNodeItem, nodeNameKey, nodePhaseKey } from '../../proto/schema/kubernetes-nodes.ts';
import { metaPair } from '../state/catalog/lookups.ts';
import { counted, rowsOf } from '../state/fsm/problems/state.ts';
import { hostsOfSite } from '../state/fsm/site-members.ts';
import type { State } from '../state/fsm/state.ts';
import type { LeaderContext } from './context.ts';

/** The pod of the agent may only be replaced, so the row of its host stays for this long. */
const returnMs = 2 * 60_000;
/** A cloud deletes the Node of a dead machine within seconds. The problem must last until it is notified. */
const problemMsMin = 5 * 60_000;
/** The item of a Node has been notified if it was critical for this long. */
const itemMsMin = 60_000;

/** Forgets the hosts that have stopped after their agent had seen that its Node was being removed. */
export function forgetRemovedNodes(
  { clock, state, clusterMs, propose }: LeaderContext,
  signal: AbortSignal,
): Promise<void> {
  return every({ clock, signal, intervalMs: 10_000 }, async () => {
    const { catalog, nodeExits } = state();
    for (const node of [...catalog.lookups.nodeMeta.nodes(metaPair(nodePhaseKey, 'removing')).keys()]) {
      const row = catalog.node(node);
      const goneMs = clusterMs() - (nodeExits.get(node)?.clusterMs ?? 0);
      if (row?.remote?.sleeps && row.state === 'left' && goneMs >= returnMs)
        await propose({ kind: 'node.forget', node, life: row.life });
    }
  });
}

/**
 * Returns the hosts that are forgotten if `reporter` finds that their Node was deleted. One host of each site
 * reports. The servers cannot verify that, so the hosts were drained and have stopped, or have been a problem.
 */
export function forgettableHosts(state: Readonly<State>, reporter: string, clusterMs: number): NodeRow[] {
  const site = state.catalog.node(reporter)?.remote?.site;
  if (!site) return [];
  const hosts = hostsOfSite(state.catalog, site).filter(({ meta }) => meta?.[nodeNameKey] !== undefined);
  if (hosts.find((row) => row.state === 'alive' && !row.remote.sleeps)?.name !== reporter) return [];
  const removedItems = [site, ...hosts.map(({ name }) => name)]
    .flatMap((node) => rowsOf(state, node))
    .filter(
      (row) => (row.paused === 'deregistered' || row.ended?.status === '') && row.criticalMs >= itemMsMin,
    );
  const sinceSiteMs = clusterMs - (state.siteFailures.get(site)?.changedClusterMs ?? 0);
  return hosts.filter((row) => {
    if (row.state === 'alive' || row.failedWith !== undefined) return false;
    if (
      row.state === 'left' &&
      (isCordoned(row) || removedItems.some(({ subject }) => isNodeItem(subject.check, row.name)))
    )
      return true;
    const problem = state.problems.get(row.name)?.get('');
    return (
      problem?.ended === null &&
      Math.min(counted(problem, clusterMs).failingMs - problem.earlierMs, sinceSiteMs) >= problemMsMin
    );
  });
}
