/**
 * The methods with which agents report absences to the leader, and with which the leader has the servers
 * verify a report.
 */

import { isExpected } from '../../../../proto/errors.ts';
import { pingMsMax } from '../../../../proto/remote/ping.ts';
import { CallTimeout } from '../../../../proto/rpc/pending-calls.ts';
import { runStep } from '../../../../proto/runtime/slices/scheduler.ts';
import { livenessRpc, type Observation, type RemoteContact } from '../../../../proto/schema/rpc/liveness.ts';
import type { AgentConnection } from '../../../host.ts';
import { needsOwnAgent } from '../../../leader/liveness/facts.ts';
import { aged, observationOf } from '../../../leader/liveness/observation.ts';
import { pingNode } from '../../../leader/liveness/ping-node.ts';
import { type Caller, requireAgent, requireOwnNode, verifyAgentsOf } from '../caller.ts';
import { defineMethods, idempotentWrite, localRead } from '../method.ts';
import { leaderTasksOf, type MethodContext } from './context.ts';
import { proposeForNode } from './limited-write.ts';

/** Timeout for pinging an agent over RPC. It is short because a running agent answers from memory. */
const agentTimeoutMs = 1_000;
/** The shortest time between two pings to a remote agent, which may pay for its traffic. */
const remotePingMs = 3_000;
/**
 * How long a ping to a remote agent waits for its answer. A second ping would only wait behind the first one
 * on the same connection, and repeating the pings of thousands of late agents would keep an overloaded server
 * from reading their answers.
 */
const remotePingTimeoutMs = 60_000;

export const livenessMethods = defineMethods(livenessRpc, {
  'node.testPorts': {
    access: ({ node }, { caller }) => caller.access().require('node:write', node),
    ...localRead,
    handle: ({ target }, { context }) => context.testPorts(target),
  },
  'liveness.observe': {
    access: ({ observations }, { caller }) => requireOwnObservations(caller, observations),
    ...idempotentWrite,
    paramsForLeader: ({ observations }, waitedMs) => ({
      observations: observations.map((observation) => aged(observation, waitedMs)),
    }),
    handle: ({ observations }, { context, caller }) => {
      const liveness = leaderTasksOf(context).liveness();
      if (caller.access().isUnrestricted) liveness.observe(observations);
      else liveness.observeFromClient(observations);
      return {};
    },
  },
  'liveness.reportGaps': {
    access: (params, { context, caller }) => requireOwnNode(context, caller, params),
    ...idempotentWrite,
    paramsForLeader: (params, waitedMs) => ({
      ...params,
      gaps: params.gaps.map((downtime) => ({
        ...downtime,
        fromAgoMs: downtime.fromAgoMs + waitedMs,
        untilAgoMs: downtime.untilAgoMs + waitedMs,
      })),
    }),
    handle: async (params, request) => {
      const commands = leaderTasksOf(request.context).missingAbsences(params);
      for (const command of commands) await proposeForNode(request, params.node, command, 2);
      return {};
    },
  },
  'liveness.confirmLeave': {
    access: (params, { context, caller }) => requireOwnNode(context, caller, params),
    runsOn: 'any',
    idempotency: 'idempotent',
    handle: ({ node, nodeId }, { context }) => {
      context.leaderTasks()?.confirmedLeaves?.confirm(node, nodeId);
      return {};
    },
  },
  'liveness.restart': {
    access: (params, { context, caller }) => requireOwnNode(context, caller, params),
    ...idempotentWrite,
    handle: async ({ node, nodeId }, request) => {
      const { catalog } = request.consensus.fsm.state;
      if (catalog.node(node)?.id === nodeId)
        await proposeForNode(request, node, { kind: 'restart.begin', node }, 0);
      return {};
    },
  },
  'liveness.probe': {
    access: 'servers',
    ...localRead,
    handle: async ({ node, nodeId, ping, only }, { context }) => {
      const { clock, gossip, name } = context;
      const callAgent = () => pingConnections(context, { node, nodeId });
      const row = context.consensus()?.fsm.state.catalog.node(node);
      // Decide whether the node may have a new address that the catalog does not know. With access control,
      // an agent reports its new address itself, and keeps answering on its RPC connection until then.
      const mayHaveMoved =
        row === undefined || !needsOwnAgent({ row, hasAccessControl: context.tokens !== null });
      const result = await pingNode(
        { clock, gossip, callAgent },
        { node, nodeId, address: ping, mayHaveMoved, only },
      );
      const member = gossip.member(node);
      return {
        result,
        ...contactOf(context, node, nodeId),
        server: name,
        observation: member === undefined ? null : observationOf(member, name, clock.wallMs()),
      };
    },
  },
  'liveness.contacts': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'idempotent',
    handle: ({ hosts }, { context }) => {
      const tasks = leaderTasksOf(context);
      const { confirmedLeaves, startedMs } = tasks;
      tasks.wasAskedForContacts = true;
      const contacts = hosts.map(({ node, nodeId, ping, forgetLeaveAgoMs }) => {
        if (forgetLeaveAgoMs !== undefined && (confirmedLeaves?.agoMs(node) ?? Infinity) >= forgetLeaveAgoMs)
          confirmedLeaves?.forget(nodeId);
        const contact = contactOf(context, node, nodeId);
        const { contactAgoMs = 0 } = contact;
        if (ping && contactAgoMs >= remotePingMs) pingRemoteAgent(context, node, nodeId, contactAgoMs);
        return contact;
      });
      const leaving = confirmedLeaves?.ofRemoteHosts() ?? [];
      return { server: context.name, upMs: context.clock.nowMs() - startedMs, contacts, leaving };
    },
  },
});

function contactOf(context: MethodContext, node: string, nodeId: string): RemoteContact {
  const leaves = context.leaderTasks()?.confirmedLeaves;
  const leaveAgoMs = leaves?.agoMs(node);
  const startAgoMs = leaves?.startAgoMs(nodeId);
  const contactAgoMs = context.contactAgoMs(node, nodeId);
  return {
    ...(contactAgoMs !== undefined && { contactAgoMs }),
    ...(leaveAgoMs !== undefined && {
      leaveAgoMs,
      leaveLife: context.consensus()?.fsm.state.catalog.node(node)?.life,
    }),
    ...(startAgoMs !== undefined && { startAgoMs }),
  };
}

/** The connections on which a ping to a remote agent waits for its answer. */
const pinged = new WeakSet<AgentConnection>();

/**
 * Makes a remote agent send data. Its certificate proves its name, and any data counts as contact, so the
 * answer is not examined. The scheduler lets a few hundred pings pass in each turn, because writing to
 * thousands of connections at once would stop Raft for a second.
 */
function pingRemoteAgent(context: MethodContext, node: string, nodeId: string, contactAgoMs: number): void {
  // The answers of punctual agents show that the link of a site works, so their pings must not wait behind
  // thousands of others.
  const queue = contactAgoMs > pingMsMax ? 'pings to late agents' : 'pings to punctual agents';
  for (const agent of context.agents(nodeId)) {
    if (agent.node !== node || pinged.has(agent)) continue;
    pinged.add(agent);
    const ping = () => agent.call('agent.ping', { node }, { timeoutMs: remotePingTimeoutMs });
    void runStep(context.clock, ping, queue)
      .catch((error: unknown) => {
        if (!isExpected(error)) throw error;
      })
      .finally(() => pinged.delete(agent));
  }
}

/**
 * Pings a node over each of its connections to this server. If the node is another server, that includes the
 * connection between the two servers. Any data from the node counts as an answer: when packets are lost, TCP
 * can hold up the ping for seconds while the node's own messages still arrive.
 */
function pingConnections(
  context: MethodContext,
  target: { node: string; nodeId: string },
): Promise<unknown>[] {
  const { node, nodeId } = target;
  const ping = (rpc: Pick<AgentConnection, 'call'>) =>
    rpc.call('agent.ping', { node }, { timeoutMs: agentTimeoutMs }).catch((error: unknown) => {
      if (!(error instanceof CallTimeout && error.hasReceivedData)) throw error;
    });
  const calls = verifyAgentsOf(context, target).map((agent) => agent.then(ping));
  return context.isConnected(nodeId) ? [...calls, ping(context.rpc(nodeId))] : calls;
}

/**
 * Throws PERMISSION_DENIED unless the caller is the agent that each report names as its author (`observer`).
 * Any agent may report the failure of any node, but not in the name of another agent.
 */
function requireOwnObservations(caller: Caller, observations: readonly Observation[]): void {
  requireAgent(caller);
  for (const { observer, evidence } of observations) {
    caller.access().require('node:write', observer);
    if (evidence === null) continue;
    const { DeclaredBy, Reason } = evidence as { DeclaredBy?: unknown; Reason?: unknown };
    // An agent may report a timeout or a refused connection under its own name, because these are the results
    // of its own probes. Any other reason for a failure needs write permission for all nodes.
    const isOfProbe = typeof DeclaredBy === 'string' && (Reason === 'timeout' || Reason === 'refused');
    caller.access().require('node:write', isOfProbe ? DeclaredBy : '');
  }
}
