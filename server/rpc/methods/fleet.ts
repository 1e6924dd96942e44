/** `rollcall apply`, the work of each agent, targets and cron jobs. */

import { ExpectedError } from '../../../proto/errors.ts';
import { fleetKinds } from '../../../proto/schema/constants.ts';
import { fleetRpc } from '../../../proto/schema/rpc/fleet.ts';
import { mapSliced } from '../../../proto/slices/lists.ts';
import { runSliced } from '../../../proto/slices/scheduler.ts';
import { workIndex, workOf } from '../../fleet/agent-work.ts';
import { pingCommand } from '../../fleet/cron-jobs.ts';
import { effectsOf } from '../../fleet/effects.ts';
import { commandOf, planApply } from '../../fleet/plan.ts';
import { cronCheckId, workTopics } from '../../fsm/fleet/state.ts';
import { sortedEntries } from '../../fsm/table.ts';
import { costOf } from '../../leader/rate-limits.ts';
import { requireOwnNode } from '../caller.ts';
import { defineMethods, leaderRead, type MethodRequest } from '../method.ts';
import { leaderTasksOf, untilStopped } from './context.ts';

function ofOwnNode(agent: { node: string; nodeId: string }, { context, caller }: MethodRequest): void {
  requireOwnNode(context, caller, agent);
}

export const fleetMethods = defineMethods(fleetRpc, {
  'fleet.put': {
    access: 'operator:write',
    runsOn: 'leader',
    // A second attempt finds no differences.
    idempotency: 'idempotent',
    readBarrier: 'default',
    handle: async ({ definitions, prune, dryRun, by }, { context, consensus, caller }) => {
      const { fsm, raftNode } = consensus;
      const plan = await runSliced(context.clock, planApply(fsm.state, definitions, prune));
      const { changes, warnings } = await runSliced(context.clock, effectsOf(fsm.state, plan));
      const answer = { changes, warnings, unchanged: plan.given.length - plan.changed.length };
      if (dryRun || changes.length === 0) return { ...answer, offset: 0 };
      const command = commandOf(plan, { by, token: caller.access().accessorId }, context.datacenter);
      const { event } = await raftNode.propose({ kind: 'fleet.put', v: 1, ...command });
      return { ...answer, offset: event };
    },
  },
  // Definitions may contain passwords, so the right to read them is that to change them.
  'fleet.list': {
    access: 'operator:write',
    ...leaderRead,
    handle: (_, { consensus }) => {
      const rows = fleetKinds.flatMap((kind) => sortedEntries(consensus.fsm.state.fleet[kind]));
      return { definitions: rows.map(([, { kind, source }]) => ({ kind, source })) };
    },
  },
  'fleet.indexes': {
    access: ofOwnNode,
    runsOn: 'any',
    handle: ({ node }, { context, consensus }, signal) =>
      untilStopped(context, signal, (ended) =>
        consensus.indexNotifier.indexes({ topics: () => workTopics(node) }, null, 0, ended.signal),
      ),
  },
  // On the leader, because a follower that is behind would make the agent remove its checks.
  'fleet.work': {
    access: ofOwnNode,
    ...leaderRead,
    handle: ({ node, meta, digest }, { context, consensus }) => {
      context.leaderTasks()?.targets?.heardOf(node);
      return runSliced(context.clock, workOf(consensus.fsm.state, { name: node, meta }, digest));
    },
  },
  'targets.report': {
    access: ofOwnNode,
    runsOn: 'leader',
    idempotency: 'idempotent',
    handle: (report, request) => {
      const { state } = request.consensus.fsm;
      // Otherwise a caller without access control could fill the memory under ever new names.
      if (state.catalog.node(report.node)?.id !== report.nodeId) {
        throw new ExpectedError('NOT_FOUND', `the catalog has no agent ${report.node} with this node id`);
      }
      // Only what can be used is kept: results for checks that exist, and outputs for the targets of this agent.
      const assigned = state.agentTargets.get(report.node);
      const results = report.results
        .filter(({ target, check }) => state.fleet.targets.has(target) && state.catalog.check(target, check))
        .map((result) => (assigned?.has(result.target) ? result : { ...result, output: '' }));
      const changes = results.filter(
        (result) =>
          assigned?.has(result.target) &&
          state.catalog.check(result.target, result.check)?.status !== result.status &&
          // An agent that is in the minority repeats its result with each new output, which causes no event.
          !monitorOf(request).isRepetition(report.node, result),
      );
      leaderTasksOf(request.context).rateLimits.take(
        { kind: 'targets', node: report.node },
        { events: changes.length, bytes: 0 },
      );
      return {
        wantsAll: !monitorOf(request).receive({ ...report, results }),
        index: workIndex(state, report.node),
      };
    },
  },
  'targets.list': {
    access: 'filtered',
    ...leaderRead,
    handle: async ({ name }, request) => {
      const { context, consensus, caller } = request;
      const { targets } = consensus.fsm.state.fleet;
      const access = caller.access();
      const names = name === '' ? [...targets.keys()].sort() : [name];
      const rows = names.flatMap((each) => (access.allows('node:read', each) && targets.get(each)) || []);
      const monitor = monitorOf(request);
      return {
        targets: await runSliced(
          context.clock,
          mapSliced(rows, (row) => monitor.statusOf(row)),
        ),
      };
    },
  },
  'cron.list': {
    access: 'filtered',
    ...leaderRead,
    handle: (_, { consensus, caller }) => {
      const { cronRuns, catalog } = consensus.fsm.state;
      const access = caller.access();
      const runs = sortedEntries(cronRuns).filter(([name]) => access.allows('node:read', name));
      const jobs = runs.map(([name, { dueWallMs, reportedWallMs }]) => {
        const { status, output } = catalog.check(name, cronCheckId)!;
        return { name, status, output, dueWallMs, reportedWallMs };
      });
      return { jobs };
    },
  },
  'cron.secrets': {
    access: 'operator:write',
    ...leaderRead,
    handle: (_, { consensus }) => ({
      secrets: sortedEntries(consensus.fsm.state.cronRuns).map(
        ([name, { secret }]) => [name, secret] as const,
      ),
    }),
  },
  // The secret is the credential, so that a job needs no token.
  'cron.ping': {
    access: 'anyone',
    runsOn: 'leader',
    idempotency: 'idempotent',
    readBarrier: 'default',
    handle: async (params, { context, consensus }) => {
      const ping = pingCommand(consensus.fsm.state, params, context.clock.wallMs());
      if (ping === null) return {};
      const { cronSecrets, catalog } = consensus.fsm.state;
      const node = cronSecrets.get(ping.secret)!;
      // A change of the status pays only with an event, so that many equal reports cannot keep a failure out.
      const isChange = ping.status !== 'started' && ping.status !== catalog.check(node, cronCheckId)?.status;
      const cost = isChange ? { events: 1, bytes: 0 } : costOf(ping, 0);
      await leaderTasksOf(context).rateLimits.write({ kind: 'cron', node }, cost, () =>
        consensus.raftNode.propose({ kind: 'cron.ping', v: 1, ...ping }),
      );
      return {};
    },
  },
});

/** Throws NO_LEADER until the leader has started its tasks. */
function monitorOf({ context }: MethodRequest) {
  const { targets } = leaderTasksOf(context);
  if (targets === null) throw new ExpectedError('NO_LEADER');
  return targets;
}
