/**
 * RPC methods that list the open problems with who was notified of each, and that retire a node or a service,
 * that is, stop expecting it back.
 */

import type { Access } from '../../../../proto/acl/access.ts';
import { canReadService, readableEvent, requireEventRead } from '../../../../proto/acl/event-access.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { compileEventFilter } from '../../../../proto/filter/event-filter.ts';
import { eventView } from '../../../../proto/filter/event-view.ts';
import { filterSliced, mapSliced, sortSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced, type Work } from '../../../../proto/runtime/slices/scheduler.ts';
import { isSite } from '../../../../proto/schema/catalog.ts';
import { nodeNameKey } from '../../../../proto/schema/kubernetes-nodes.ts';
import {
  type ListedProblem,
  type LogPosition,
  type Problem,
  type ProblemEvents,
  type ProblemList,
  problemsRpc,
} from '../../../../proto/schema/rpc/problems.ts';
import type { NodeState } from '../../../../proto/schema/status.ts';
import { catalogLookups } from '../../../events/catalog-lookups.ts';
import { forgettableHosts } from '../../../leader/removed-nodes.ts';
import { notificationsOf } from '../../../notify/decide/withheld.ts';
import type { NodeSet } from '../../../state/catalog/value-index.ts';
import { appliedNodeError } from '../../../state/fsm/catalog/nodes.ts';
import { causingRootOf } from '../../../state/fsm/causes/held-back.ts';
import { isUnenrolledName, silencesAfterForceLeave } from '../../../state/fsm/enrollment/retire-node.ts';
import { estimateOf } from '../../../state/fsm/estimates.ts';
import { ruleOf } from '../../../state/fsm/former-rules.ts';
import { listOpenProblemsInSteps } from '../../../state/fsm/problems/list.ts';
import { namesOf } from '../../../state/fsm/problems/servers.ts';
import { serviceCounts } from '../../../state/fsm/problems/service-counts.ts';
import { requireNode } from '../caller.ts';
import { defineMethods, idempotentWrite, leaderRead, type MethodRequest } from '../method.ts';
import { leaderTasksOf } from './context.ts';
import { proposeAs } from './definitions.ts';
import { proposeForNode } from './limited-write.ts';

export const problemMethods = defineMethods(problemsRpc, {
  'problems.list': {
    ...leaderRead,
    access: 'filtered',
    handle: ({ ofServices, ...options }, request) => {
      const access = request.caller.access();
      requireProblemRead(access);
      return readProblems(request, ({ kind }) => !ofServices || kind === 'service', { access, ...options });
    },
  },
  'problems.opened': {
    ...leaderRead,
    access: 'filtered',
    handle: async ({ filter }, { caller, consensus, context }) => {
      const access = caller.access();
      requireEventRead(access);
      const { announced, events, lostHistory } = consensus.fsm.state;
      const position = { offset: events.last, logId: events.logId };
      // What was opened before a loss of history is opened again when it is confirmed.
      const opened = [...announced.values()].filter(({ Offset }) => Offset > lostHistory.offset);
      const kinds = filter.kinds.length > 0 ? filter.kinds : ['problem.*'];
      const matches = compileEventFilter({ ...filter, kinds }, ...catalogLookups(() => consensus.fsm.state));
      const view = eventView({ ...filter, kinds }, matches);
      const wanted = mapSliced(opened, (event) => {
        const shown = readableEvent(access, event);
        return (shown && view(shown)) ?? [];
      });
      const found = (await runSliced(context.clock, wanted, 'reads')).flat();
      return { events: found.sort((a, b) => a.Offset - b.Offset), ...position };
    },
  },
  'node.retire': {
    access: 'operator:write',
    ...idempotentWrite,
    handle: async ({ node, evenIfAlive = false, evenIfUnknown, by = '' }, request) => {
      const { state } = request.consensus.fsm;
      const row = state.catalog.node(node);
      if (row?.appliedAs !== undefined)
        throw new ExpectedError('BAD_REQUEST', appliedNodeError(row).error.message);
      // The name comes first, so that a host that enrolls between the two commands is revoked too.
      const isNameRevoked = evenIfUnknown && (await revokeUnenrolledName(request, node));
      const { isRetired, isRevoked } = await proposeAs(request, by, {
        kind: 'node.retire',
        node,
        isLeaving: false,
        evenIfAlive,
        // Only `--revoke` sets `evenIfUnknown`.
        ...ruleOf(state, silencesAfterForceLeave)(evenIfUnknown === true),
      });
      if (isRevoked) await removeFromRaft(request, node);
      return { isRetired, isRevoked, ...(isNameRevoked && { isNameRevoked }) };
    },
  },
  'service.retire': {
    access: 'operator:write',
    ...idempotentWrite,
    handle: async ({ name, by = '' }, request) => {
      const { isRetired } = await proposeAs(request, by, { kind: 'service.retire', name });
      return { isRetired };
    },
  },
  'node.kubernetesDeleted': {
    access: (identity, { context, caller }) => requireNode(context, caller, identity),
    ...idempotentWrite,
    handle: async ({ node, deleted }, request) => {
      const { fsm, raftNode } = request.consensus;
      const hosts = forgettableHosts(fsm.state, node, raftNode.clusterMs).slice(0, 100);
      for (const { name, life, meta } of hosts)
        if (deleted.includes(meta![nodeNameKey]!))
          await proposeForNode(request, node, { kind: 'node.forget', node: name, life }, 2);
      return { names: hosts.map(({ meta }) => meta![nodeNameKey]!) };
    },
  },
  'node.leaving': {
    access: (identity, { context, caller }) => requireNode(context, caller, identity),
    ...idempotentWrite,
    handle: async ({ node, nodeId }, request) => {
      if (request.consensus.fsm.state.catalog.node(node)?.id !== nodeId) return {};
      await proposeForNode(request, node, { kind: 'node.retire', node, isLeaving: true }, 0);
      return {};
    },
  },
});

/** Returns false if the name is enrolled, or cannot be that of a host with a certificate. */
async function revokeUnenrolledName({ consensus }: MethodRequest, node: string): Promise<boolean> {
  const { state } = consensus.fsm;
  if (!isUnenrolledName(state, node)) return false;
  if (state.revokedNames.has(node)) return true;
  await consensus.raftNode.propose({ kind: 'enrollment.revokeName', node });
  return true;
}

/**
 * Removes a server whose certificate was revoked from the Raft configuration. A server that has merely left
 * keeps its vote because it may return, but a revoked server cannot return.
 */
async function removeFromRaft({ context, consensus }: MethodRequest, node: string): Promise<void> {
  const { catalog, servers } = consensus.fsm.state;
  const id = catalog.node(node)?.id ?? '';
  if (!servers.has(id)) return;
  try {
    await leaderTasksOf(context).autopilot.remove(id);
  } catch (error) {
    if (!isExpected(error)) throw error;
    const text = `the certificate of ${node} is revoked, but it still has a vote (${error.message}): run \`rollcall operator raft remove-peer ${node}\``;
    throw new ExpectedError('QUORUM', text);
  }
}

/**
 * Throws PERMISSION_DENIED if the token may not read any problems, because an empty list would look as if all
 * were well.
 */
export function requireProblemRead(access: Access): void {
  if (!access.allowsAny('service:read')) requireEventRead(access);
}

interface ProblemOptions {
  readonly access?: Access;
  readonly keepsFlapping?: boolean | undefined;
  readonly isBrief?: boolean | undefined;
}

/**
 * Returns the open problems that the caller may read, with counts of nodes and services. `isWanted` filters
 * the problems, but not the counts. For `keepsFlapping`, see `listOpenProblemsInSteps`. `isBrief` leaves out who is told,
 * which is most of the work.
 */
export async function readProblems(
  request: MethodRequest,
  isWanted: (problem: Problem) => boolean,
  { access = request.caller.access(), keepsFlapping = false, isBrief = false }: ProblemOptions = {},
): Promise<ProblemList & LogPosition> {
  const { consensus, context } = request;
  const { state } = consensus.fsm;
  if (!access.hasCredentials)
    return {
      problems: [],
      services: [],
      nodes: { alive: 0, expected: 0 },
      offset: 0,
      logId: state.events.logId,
    };
  const now = { clusterMs: consensus.raftNode.clusterMs, wallMs: context.clock.wallMs() };
  // Read these before the first pause, so that they belong to the offset in the result.
  const listing = listOpenProblemsInSteps(state, now, keepsFlapping);
  const announced = new Map(state.announced);
  const eventsOf = ({ id }: Problem): ProblemEvents => {
    const opened = announced.get(`problem ${id}`);
    return { openedOffset: opened?.Offset ?? 0, suppressed: opened?.Suppressed ?? '' };
  };
  const countReadable = (names: NodeSet) =>
    access.allowsAll('node:read')
      ? names.size
      : [...names.keys()].filter((name) => access.allows('node:read', name)).length;
  const { lookups } = state.catalog;
  const sites = lookups.nodeSite.counts().map(([name]) => state.catalog.node(name));
  const count = (wanted: NodeState) =>
    countReadable(lookups.nodeState.nodes(wanted)) -
    sites.filter((row) => isSite(row) && row.state === wanted && access.allows('node:read', row.name)).length;
  // Count only hosts. Targets and cron jobs are catalog nodes whose state stays `alive` even while they are
  // down.
  const alive =
    count('alive') - countReadable(state.applied.targets) - countReadable(state.applied.cron_jobs);
  const counts = {
    offset: state.events.last,
    logId: state.events.logId,
    nodes: { alive, expected: alive + count('failed') + countReadable(state.absentNodes) },
    services: serviceCounts(state).filter(({ name }) => access.readsWhole('service', name)),
  };
  function* steps(): Work<ListedProblem[]> {
    const all = yield* listing;
    const open = yield* filterSliced(all, (problem) => problem.ended === null && isWanted(problem));
    if (open.length === 0) return [];
    const notifications = yield* notificationsOf(
      state,
      all,
      context.notify.config(),
      now,
      access.readsAll,
      isBrief,
    );
    // The link of the servers has no node, and its problem is one of the warnings about the servers.
    const ofServers = open.find(({ kind, check }) => kind === 'server' && check === serversLinkCheck);
    const linked = yield* mapSliced(open, (problem) => {
      const root = causingRootOf(state, problem, now.wallMs);
      const cause = root && (root.node === '' ? ofServers : state.problems.get(root.node)?.get(root.check));
      return cause ? { ...problem, causes: [cause.key] } : problem;
    });
    return yield* openProblems(linked, access, (problem) => ({
      ...notifications(problem),
      ...eventsOf(problem),
      ...(estimateOf(state, problem, problem.sinceWallMs) && { isSinceEstimated: true }),
    }));
  }
  return { problems: await runSliced(context.clock, steps(), 'reads'), ...counts };
}

const serversLinkCheck = namesOf({ kind: 'remote', node: '', subject: '' }).check;

/**
 * Filters and sorts the problems and adds their notification status, pausing now and then so that other work
 * can run. The problems all come from one Raft index, while the notification status may be slightly newer
 * because of these pauses.
 */
function* openProblems(
  open: readonly Problem[],
  access: Access,
  detailsOf: (problem: Problem) => Omit<ListedProblem, keyof Problem>,
): Work<ListedProblem[]> {
  const readable = yield* filterSliced(open, (problem) => canRead(access, problem));
  const listed = yield* mapSliced(readable, (problem) => ({
    ...withReadableCauses(access, problem),
    ...detailsOf(problem),
  }));
  return yield* sortSliced(
    listed,
    (a, b) =>
      Number(a.severity === 'warning') - Number(b.severity === 'warning') || b.sinceWallMs - a.sinceWallMs,
  );
}

/**
 * Removes the details about nodes from a service's problem unless the caller may read all nodes. This
 * includes the output after its first line, which names nodes and their checks.
 */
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
  if (kind === 'service') return access.readsWhole('service', serviceName);
  if (node === '') return access.allows('operator:read');
  return access.allows('node:read', node) && canReadService(access, service, serviceName);
}
