/** The problems of checks, nodes and services. Their rules are in `server/fsm/problems/`. */
import { z } from 'zod';
import { applyNodeLeft } from '../catalog/gossip-status.ts';
import type { Change } from '../change.ts';
import { type EnrollmentChange, revokeNode } from '../enrollment/state.ts';
import { type ApplyResult, reject } from '../outcome.ts';
import { defineTable } from '../table.ts';
import type { NodeExitsState } from '../tables/node-exits.ts';
import { onCheckStatus, onChecksRemoved, refreshChecks } from './checks.ts';
import { applyExpire } from './deadlines.ts';
import { servicesOfMissingNodes } from './missing-instances.ts';
import { onNodeEvent, retireAbsent } from './nodes.ts';
import { restoreProblems } from './restore.ts';
import { updateService } from './services.ts';
import { absentNode, newestRows, type ProblemsState, placeOf, problemRow, setIn } from './state.ts';

export const problemsTable = defineTable({
  name: 'problems',
  empty: (): ProblemsState => ({
    problems: new Map(),
    earlierProblems: new Map(),
    checkStarts: new Map(),
    absentNodes: new Map(),
    retiringNodes: new Map(),
  }),
  records: {
    problem: {
      schema: problemRow,
      save: (state) => newestRows(state),
      load: ({ problems }, row) => setIn(problems, ...placeOf(row.subject), row),
    },
    earlierProblem: {
      schema: problemRow,
      save: ({ earlierProblems }) => earlierProblems.values(),
      load: ({ earlierProblems }, row) => earlierProblems.set(row.id, row),
      isRestored: false,
    },
    checkStart: {
      schema: z.object({ node: z.string(), check: z.string(), clusterMs: z.number() }),
      save: ({ checkStarts }) =>
        [...checkStarts].flatMap(([node, starts]) =>
          [...starts].map(([check, clusterMs]) => ({ node, check, clusterMs })),
        ),
      load: ({ checkStarts }, { node, check, clusterMs }) => setIn(checkStarts, node, check, clusterMs),
    },
    absentNode: {
      schema: absentNode,
      save: ({ absentNodes }) => absentNodes.values(),
      load: ({ absentNodes }, row) => absentNodes.set(row.subject.node, row),
    },
    retiringNode: {
      schema: z.tuple([z.string(), z.number()]),
      save: ({ retiringNodes }) => retiringNodes,
      load: ({ retiringNodes }, row) => retiringNodes.set(...row),
      isRestored: false,
    },
  },
  restore: restoreProblems,
  commands: {
    'problems.expire': { level: 1, version: 1, apply: applyExpire },
    'node.retire': { level: 1, version: 1, apply: applyRetire },
  },
  onEvent(change, event) {
    const { Kind } = event;
    if (Kind === 'check.added' || Kind === 'check.changed') onCheckStatus(change, event);
    else if (Kind === 'check.removed' || Kind === 'service.deregistered') onChecksRemoved(change, event);
    else if (Kind.startsWith('node.')) onNodeEvent(change, event);
    // These functions mark the table themselves.
    return false;
  },
  onCatalogChange(change, { nodes, services }) {
    for (const node of nodes) refreshChecks(change, node);
    for (const name of new Set([...services, ...servicesOfMissingNodes(change)])) updateService(change, name);
  },
});

/** A leave can be refused. A shutdown long after that must not retire the node. */
const retiringMs = 120_000;

/** `isLeaving`: the agent is about to leave. Without it, a node that is alive is not changed, unless `evenIfAlive` revokes it. */
export function applyRetire(
  change: Change<ProblemsState & NodeExitsState> & EnrollmentChange,
  { node, isLeaving, evenIfAlive }: { node: string; isLeaving: boolean; evenIfAlive?: boolean },
): ApplyResult<{ isRetired: boolean; isRevoked: boolean }> {
  const { state, catalog } = change;
  const row = catalog.node(node);
  if (evenIfAlive && row?.state === 'alive' && state.servers.has(row.id) && state.enrolledNodes.has(node)) {
    return reject(
      'QUORUM',
      `${node} is a running server for the leader: stop it, and repeat this after some seconds`,
    );
  }
  const isRevoked = (row?.state !== 'alive' || evenIfAlive === true) && revokeNode(change, node);
  // Nobody can update the checks of a revoked node, so its services must not stay in discovery.
  if (row?.state === 'failed' || (isRevoked && row?.state === 'alive')) {
    applyNodeLeft(change, { kind: 'node.left', v: 1, node, life: row.life, cause: 'operator' });
    change.markChanged('catalog');
    return { isRetired: true, isRevoked };
  }
  if (row?.state === 'alive' && isLeaving) state.retiringNodes.set(node, state.clusterMs + retiringMs);
  return { isRetired: retireAbsent(change, node, 'operator'), isRevoked };
}
