/** Decides whether a new host may have the name that it asks for, and whose place it may take. */

import { matchesPatterns } from '../../../../proto/parse/glob.ts';
import type { EnrolledNode, JoinTokenRow } from '../../../../proto/schema/rpc/enrollment.ts';
import { siteNamed } from '../catalog/host-fields.ts';
import type { CoreState } from '../core-state.ts';
import type { ProblemsState } from '../problems/state.ts';
import { enrolledNodesMax } from '../shared-limits.ts';
import type { EnrollmentState } from './state.ts';

type State = Readonly<CoreState & EnrollmentState & ProblemsState>;

/**
 * Returns why a host with a new key cannot enroll as `node`, or null. Names that differ only in case count as
 * the same name, because DNS ignores case.
 */
export function nameProblem(state: State, node: string, token: JoinTokenRow): string | null {
  const { enrolledNodes, catalog } = state;
  const earlier = enrolledNodes.get(node);
  if (earlier !== undefined && isMeantToReplace(token, earlier))
    return mustWaitToReplace(state, node, token)
      ? `the host ${node} is running, so it cannot be replaced: try again when it has been shut down or has failed, or choose another name with --node`
      : null;
  const lowerName = node.toLowerCase();
  const site = siteNamed(state, node);
  if (site !== undefined) return `${site} is the name of a site: choose another one with --node`;
  for (const row of enrolledNodes.where('node', node))
    if (!row.isReplaceable || token.role === 'remote') return takenText(row.node);
  for (const name of state.absentNodes.keys()) if (name.toLowerCase() === lowerName) return takenText(name);
  for (const name of [...catalog.lookups.nodeName.nodes(lowerName).keys()].sort()) {
    const row = catalog.node(name)!;
    const owner = row.appliedAs === undefined ? 'a node without an agent' : `one of the ${row.appliedAs}`;
    if (row.external) return `${name} is the name of ${owner}: choose another one with --node`;
    if (row.state !== 'left') return takenText(name);
    // A host that was set up by hand may only be switched off.
    if (token.role === 'remote' && !state.revokedNames.has(name)) return takenText(name, ' --revoke');
  }
  const hasRoom =
    enrolledNodes.size < enrolledNodesMax || [...enrolledNodes.values()].some((row) => mayEvict(token, row));
  return hasRoom ? null : `the cluster has ${enrolledNodesMax} enrolled nodes, which is the limit`;
}

/** Whether `token` may replace the enrolled host named `node`, but that host still counts as running. */
export function mustWaitToReplace(state: State, node: string, token: JoinTokenRow): boolean {
  const earlier = state.enrolledNodes.get(node);
  return (
    earlier !== undefined && isMeantToReplace(token, earlier) && state.catalog.node(node)?.state === 'alive'
  );
}

/** Whether a full cluster may remove the host of `row` to make room for a host with `token`. */
export function mayEvict(token: JoinTokenRow, row: EnrolledNode): boolean {
  return row.isReplaceable && (token.role !== 'remote' || isMeantToReplace(token, row));
}

/** A token with `--replace` covers only the hosts that could have enrolled with that token. */
function isMeantToReplace({ mayReplace, site, nodes }: JoinTokenRow, row: EnrolledNode): boolean {
  if (!mayReplace || row.role !== 'remote' || row.site !== site) return false;
  return nodes === undefined || matchesPatterns(nodes, [row.node]);
}

function takenText(name: string, option = ''): string {
  return `the node name ${name} is taken: choose another one with --node, or if that host is gone for good, run \`rollcall force-leave${option} ${name}\` on a server first`;
}
