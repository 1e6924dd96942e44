/** Collects from the tables what `server/state/catalog/health.ts` needs to know about a node. */
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { HostFacts } from '../../catalog/health.ts';
import { type MaintenanceState, maintenanceFactsOf } from '../silences/maintenance.ts';
import type { GoneNodes } from './nodes.ts';
import type { ProblemsState } from './state.ts';

type OwnState = Pick<MaintenanceState, 'catalog'> &
  Pick<ProblemsState, 'absentNodes' | 'problems'> &
  Partial<GoneNodes>;
export type HostState = OwnState & Omit<MaintenanceState, 'absentNodes'>;

export function hostFactsOf(state: HostState, node: string): HostFacts {
  return Object.assign(ownFactsOf(state, node), maintenanceFactsOf(state, node));
}

/** Leaves out planned maintenance and the node's site, for a view in which they do not count. */
export function ownFactsOf(state: OwnState, node: string): HostFacts {
  const { catalog, absentNodes, problems } = state;
  return {
    row: catalog.node(node),
    stop: stopOf(state, node),
    notPassing: catalog.nodeHealth.notPassingById(node),
    modesAtShutdown: absentNodes.get(node)?.maintenance,
    // A check whose problem was only a warning has kept no instance out of DNS.
    recoveredChecksOf: (id) =>
      catalog
        .checksOfService(node, id)
        .filter(
          (row) => affectsDiscovery(row) && problems.get(node)?.get(row.id)?.criticalSinceWallMs !== null,
        ),
  };
}

function stopOf({ catalog, absentNodes, problems, nodeExits }: OwnState, node: string): HostFacts['stop'] {
  const nodeState = catalog.node(node)?.state;
  if (nodeState === 'alive') return undefined;
  const problem = problems.get(node)?.get('');
  const open = problem?.ended === null ? problem : undefined;
  const sinceWallMs = nodeExits?.get(node)?.current?.goneWallMs ?? open?.sinceWallMs ?? null;
  const absent = absentNodes.get(node);
  if (nodeState === 'failed' || (absent && open?.status === 'failed'))
    return { status: 'failed', sinceWallMs };
  if (absent === undefined) return { status: 'left', sinceWallMs };
  return { status: absent.missingClusterMs === null ? 'missing' : 'shutdown', sinceWallMs };
}
