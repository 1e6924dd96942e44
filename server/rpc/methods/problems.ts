/** The list of problems, with who was notified of each. */

import type { Access } from '../../../proto/acl/access.ts';
import { canReadService, requireEventRead } from '../../../proto/acl/event-access.ts';
import { type ListedProblem, type Problem, problemsRpc } from '../../../proto/schema/rpc/problems.ts';
import { filterSliced, mapSliced, sortSliced } from '../../../proto/slices/lists.ts';
import { runSliced, type Work } from '../../../proto/slices/scheduler.ts';
import { notificationsOf } from '../../notify/explain.ts';
import { listProblems } from '../../problems/list.ts';
import { serviceCounts } from '../../problems/service-counts.ts';
import { requireNode } from '../caller.ts';
import { defineMethods, leaderRead } from '../method.ts';

export const problemMethods = defineMethods(problemsRpc, {
  'problems.list': {
    ...leaderRead,
    access: 'filtered',
    handle: async (_, { caller, consensus, context }) => {
      const access = caller.access();
      if (!access.allowsAny('service:read')) requireEventRead(access);
      const { state } = consensus.fsm;
      const now = { elapsedMs: consensus.raftNode.elapsedMs, wallMs: context.clock.wallMs() };
      const all = listProblems(state, now);
      const notifications = notificationsOf(state, all, context.notify.config(), now, access.readsAll);
      const nodes = state.catalog.nodes().filter(({ name }) => access.allows('node:read', name));
      const stoppedNodes = [...state.absentNodes.keys()].filter((name) => access.allows('node:read', name));
      const count = (wanted: string) => nodes.filter((row) => row.state === wanted).length;
      const counts = {
        nodes: { alive: count('alive'), expected: count('alive') + count('failed') + stoppedNodes.length },
        services: serviceCounts(state).filter(({ name }) => access.allows('service:read', name)),
      };
      return {
        problems: await runSliced(context.clock, openProblems(all, access, notifications)),
        ...counts,
      };
    },
  },
  'node.retire': {
    access: 'operator:write',
    runsOn: 'leader',
    idempotency: 'idempotent',
    handle: async ({ node }, { consensus }) => {
      const { isRetired } = await consensus.raftNode.propose({
        kind: 'node.retire',
        v: 1,
        node,
        isLeaving: false,
      });
      return { isRetired };
    },
  },
  'node.leaving': {
    access: (identity, { context, caller }) => requireNode(context, caller, identity),
    runsOn: 'leader',
    idempotency: 'idempotent',
    handle: async ({ node, nodeId }, { consensus }) => {
      if (consensus.fsm.state.catalog.node(node)?.id !== nodeId) return {};
      await consensus.raftNode.propose({ kind: 'node.retire', v: 1, node, isLeaving: true });
      return {};
    },
  },
});

/** The problems are those of one index. Why one is not notified may be newer by some slices. */
function* openProblems(
  all: readonly Problem[],
  access: Access,
  notifications: ReturnType<typeof notificationsOf>,
): Work<ListedProblem[]> {
  const open = yield* filterSliced(all, (problem) => problem.ended === null && canRead(access, problem));
  const listed = yield* mapSliced(open, (problem) => ({
    ...withReadableCauses(access, problem),
    ...notifications(problem),
  }));
  return yield* sortSliced(listed, (a, b) => a.severity.localeCompare(b.severity) || b.sinceMs - a.sinceMs);
}

/** After its first line, the output of a service names nodes and their checks. */
function withReadableCauses(access: Access, problem: Problem): Problem {
  if (problem.kind !== 'service' || access.allowsAll('node:read')) return problem;
  return {
    ...problem,
    output: problem.output.split('\n')[0]!,
    causes: [],
    nodes: [],
    tags: [],
    labels: {},
    meta: {},
  };
}

function canRead(access: Access, { kind, node, service, serviceName }: Problem): boolean {
  if (kind === 'service') return access.allows('service:read', serviceName);
  if (node === '') return access.allows('operator:read');
  return access.allows('node:read', node) && canReadService(access, service, serviceName);
}
