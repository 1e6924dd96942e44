/**
 * Connects problems to the state machine: what a snapshot contains, which Raft commands exist, and which code runs after other commands.
 * Start with `state.ts` for the data and `lifecycle.ts` for the states of a problem. `checks.ts`, `nodes.ts` and `services.ts` have the rules.
 * The state machine records only what fails and since when. The leader decides who is told, in `server/notify/`.
 */

import { z } from 'zod';
import { boundedName } from '../../../proto/schema/bounded.ts';
import { setIn } from '../../catalog/by-node.ts';
import { applyNodeLeft } from '../catalog/gossip-status.ts';
import type { Change } from '../change.ts';
import { type EnrollmentChange, revokeNode } from '../enrollment/state.ts';
import { withMovedTimes } from '../move-times.ts';
import { type ApplyResult, reject } from '../outcome.ts';
import { defineTable } from '../table.ts';
import type { NodeExitsState } from '../tables/node-exits.ts';
import { endRemovedFleetChecks, onCheckStatus, onChecksRemoved, refreshChecks } from './checks.ts';
import { applyExpire } from './deadlines.ts';
import { servicesOfMissingNodes } from './missing-instances.ts';
import { onNodeEvent, retireAbsent } from './nodes.ts';
import { ProblemIndex } from './problem-index.ts';
import { onInstanceRemoved } from './removed-instances.ts';
import { restoreProblems } from './restore.ts';
import { retireService, updateService } from './services.ts';
import {
  absentNode,
  failedStarts,
  feeds,
  newestRows,
  type ProblemsState,
  problemRow,
  removedInstances,
  storeEarlierRow,
  storeRow,
} from './state.ts';

const retireBody = z.object({
  node: boundedName,
  isLeaving: z.boolean(),
  evenIfAlive: z.boolean().optional(),
});
const retireServiceBody = z.object({ name: boundedName });

export const problemsTable = defineTable({
  name: 'problems',
  empty: (): ProblemsState => ({
    problems: new Map(),
    earlierProblems: new Map(),
    problemIndex: new ProblemIndex(),
    checkStarts: new Map(),
    failedStarts: new Map(),
    absentNodes: new Map(),
    removedInstances: new Map(),
    retiringNodes: new Map(),
  }),
  records: {
    problem: {
      schema: problemRow,
      save: (state) => newestRows(state),
      load: storeRow,
    },
    earlierProblem: {
      schema: problemRow,
      save: ({ earlierProblems }) => earlierProblems.values(),
      load: storeEarlierRow,
      isRestored: false,
    },
    checkStart: {
      schema: z.object({ node: z.string(), check: z.string(), clusterMs: z.number() }),
      save({ checkStarts }) {
        // Copy only references now. After a restart of all agents there is a row for each check.
        const nodes = Array.from(checkStarts, ([node, starts]) => ({
          node,
          checks: [...starts.keys()],
          timesClusterMs: [...starts.values()],
        }));
        return {
          *[Symbol.iterator]() {
            for (const { node, checks, timesClusterMs } of nodes)
              for (const [at, check] of checks.entries())
                yield { node, check, clusterMs: timesClusterMs[at]! };
          },
        };
      },
      isImmutable: true,
      load: ({ checkStarts }, { node, check, clusterMs }) => setIn(checkStarts, node, check, clusterMs),
    },
    failedStarts: {
      schema: z.tuple([z.string(), failedStarts]),
      save: (state) => state.failedStarts,
      load: (state, row) => state.failedStarts.set(...row),
      isRestored: false,
    },
    absentNode: {
      schema: absentNode,
      save: ({ absentNodes }) => absentNodes.values(),
      load: ({ absentNodes }, row) => absentNodes.set(row.subject.node, row),
    },
    removedInstances: {
      schema: removedInstances,
      save: (state) => state.removedInstances.values(),
      load: (state, row) => state.removedInstances.set(row.subject.serviceName, row),
    },
    retiringNode: {
      schema: z.tuple([z.string(), z.number()]),
      save: ({ retiringNodes }) => retiringNodes,
      load: ({ retiringNodes }, row) => retiringNodes.set(...row),
      isRestored: false,
    },
  },
  restore: restoreProblems,
  onClockStep(state, { stepOf }) {
    for (const row of newestRows(state)) storeRow(state, withMovedTimes(row, stepOf));
    for (const row of state.earlierProblems.values()) storeEarlierRow(state, withMovedTimes(row, stepOf));
  },
  commands: {
    'problems.expire': { level: 1, version: 1, schema: z.object({}), apply: applyExpire },
    'node.retire': { level: 1, version: 1, schema: retireBody, apply: applyRetire },
    'service.retire': { level: 1, version: 1, schema: retireServiceBody, apply: applyRetireService },
  },
  onEvent(change, event) {
    const { Kind } = event;
    if (Kind === 'check.added' || Kind === 'check.changed') onCheckStatus(change, event);
    else if (Kind === 'check.removed' || Kind === 'service.deregistered') onChecksRemoved(change, event);
    else if (Kind.startsWith('node.')) onNodeEvent(change, event);
    else if (Kind === 'definitions.applied') endRemovedFleetChecks(change, change.state);
    // This comes after `onChecksRemoved`, which decides whether the removed instance was in a crash loop.
    if (Kind === 'service.deregistered') onInstanceRemoved(change, event);
    // Returning true would mark this table as changed and wake blocking queries. The handlers above do that
    // themselves, and only when they change a problem.
    return false;
  },
  onCatalogChange(change, changed) {
    const { nodes, services } = changed;
    feeds.get(change.state)?.addInputs(change, changed);
    for (const node of nodes) refreshChecks(change, node);
    const ofMissingNodes = servicesOfMissingNodes(change);
    const names = ofMissingNodes.length === 0 ? services : new Set([...services, ...ofMissingNodes]);
    for (const name of names) updateService(change, name);
    for (const oldest of change.state.removedInstances.keys()) {
      if (change.state.removedInstances.size <= removedServicesMax) break;
      retireService(change, oldest, 'overflow');
    }
  },
});

/** Maximum number of services whose removed instances are remembered. Beyond this number, the oldest service is retired. */
const removedServicesMax = 10_000;

/** Applies the command `service.retire`, which `rollcall retire` sends. */
function applyRetireService(
  change: Change<ProblemsState>,
  { name }: z.infer<typeof retireServiceBody>,
): ApplyResult<{ isRetired: boolean }> {
  return { isRetired: retireService(change, name, 'operator') };
}

/**
 * How long the servers remember that `rollcall leave` was started on a node. If the node leaves within this
 * time, it is retired instead of being expected back. The limit is needed because the leave can still be
 * refused; an ordinary reboot weeks later must not retire the node.
 */
const retiringMs = 120_000;

/**
 * Applies the command `node.retire`. A failed or stopped node is no longer expected back, and an enrolled node loses its credentials.
 *
 * A node that is alive is only affected with one of two options. `isLeaving` announces `rollcall leave`, so the node is retired when it
 * leaves. `evenIfAlive` revokes an enrolled node and retires it at once; for a running server the command is rejected with `QUORUM`.
 */
export function applyRetire(
  change: Change<ProblemsState & NodeExitsState> & EnrollmentChange,
  { node, isLeaving, evenIfAlive }: z.infer<typeof retireBody>,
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
  // The agent of a revoked node can no longer report its checks, so its services must not stay in service discovery.
  if (row?.state === 'failed' || (isRevoked && row?.state === 'alive')) {
    applyNodeLeft(change, { kind: 'node.left', v: 1, node, life: row.life, cause: 'operator' });
    change.markChanged('catalog');
    return { isRetired: true, isRevoked };
  }
  if (row?.state === 'alive' && isLeaving) state.retiringNodes.set(node, state.clusterMs + retiringMs);
  return { isRetired: retireAbsent(change, node, 'operator'), isRevoked };
}
