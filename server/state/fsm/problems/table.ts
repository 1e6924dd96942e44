/**
 * Connects problems to the state machine: what a snapshot contains, which Raft commands exist, and which code
 * runs after other commands. Start with `state.ts` for the data and `lifecycle.ts` for the states of a
 * problem. `checks.ts`, `nodes.ts` and `services.ts` have the rules. The state machine records only what
 * fails and since when. The leader decides who is told, in `server/notify/`.
 */

import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import { setIn } from '../../catalog/by-node.ts';
import type { Change } from '../change.ts';
import { excessKeys } from '../fair-order.ts';
import { ruleOf } from '../former-rules.ts';
import { moveTimes, withMovedTimes } from '../move-times.ts';
import type { ApplyResult } from '../outcome.ts';
import { defineTable } from '../table.ts';
import { awaitServices } from './awaited-services.ts';
import { endRemovedFleetChecks, onCheckStatus, onChecksRemoved, refreshChecks } from './checks.ts';
import { applyExpire } from './deadlines.ts';
import { limitHosts } from './host-limits.ts';
import { servicesOfMissingNodes } from './missing-instances.ts';
import { onNodeEvent } from './nodes.ts';
import { ProblemIndex } from './problem-index.ts';
import { onInstanceRemoved } from './removed-instances.ts';
import { restoreProblems } from './restore.ts';
import { onHostReturned } from './returned-hosts.ts';
import { retireService, updateService } from './services.ts';
import {
  absentNode,
  awaitedService,
  failedStarts,
  feeds,
  newestRows,
  type ProblemRow,
  type ProblemsState,
  problemRow,
  removedInstances,
  storeEarlierRow,
  storeRow,
} from './state.ts';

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
    awaitedServices: new Map(),
    retiringNodes: new Map(),
  }),
  records: {
    problem: {
      schema: problemRow,
      save: (state) => newestRows(state),
      load: storeRow,
      isRowRestored: ({ ended }) => ended === null,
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
    awaitedService: {
      schema: awaitedService,
      save: (state) => state.awaitedServices.values(),
      load: (state, row) => state.awaitedServices.set(row.subject.serviceName, row),
      isRestored: false,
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
    const moved = (row: ProblemRow) =>
      withMovedTimes(row, stepOf, {
        sinceWallMs: true,
        criticalSinceWallMs: true,
        reopenedWallMs: true,
        atWallMs: true,
      });
    for (const row of newestRows(state)) storeRow(state, moved(row));
    for (const row of state.earlierProblems.values()) storeEarlierRow(state, moved(row));
    moveTimes(state.awaitedServices, stepOf, { goneWallMs: true });
  },
  commands: {
    'problems.expire': { schema: z.object({}), apply: applyExpire },
    'service.retire': { schema: retireServiceBody, apply: applyRetireService },
  },
  onEvent(change, event) {
    const { Kind } = event;
    ruleOf(change.state, awaitServices)(change, event);
    if (Kind === 'node.joined' || Kind === 'node.recovered')
      ruleOf(change.state, onHostReturned)(change, event.Node);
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
    limitHosts(change, changed);
    for (const name of excessKeys(change.state.removedInstances, removedServicesMax))
      retireService(change, name, 'overflow');
  },
});

/**
 * Maximum number of services whose removed instances are remembered. Beyond it, the oldest service of the
 * host with the most is retired.
 */
const removedServicesMax = 10_000;

/** Applies the command `service.retire`, which `rollcall retire` sends. */
function applyRetireService(
  change: Change<ProblemsState>,
  { name }: z.infer<typeof retireServiceBody>,
): ApplyResult<{ isRetired: boolean }> {
  const wasAwaited = change.state.awaitedServices.get(name)?.missingClusterMs != null;
  change.state.awaitedServices.delete(name);
  if (retireService(change, name, 'operator')) return { isRetired: true };
  // This event also ends the silences of the service.
  if (wasAwaited)
    change.emit({ Kind: 'service.retired', Service: name, ServiceName: name, Cause: 'operator' });
  return { isRetired: wasAwaited };
}
