/**
 * Passes requests on to the agent of a node, for what only that agent has or can do: newest outputs, measured values, runs, maintenance. Each agent is connected to one of the servers, so a server without that
 * connection asks the other servers.
 */

import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { RpcCalls } from '../../../proto/rpc.ts';
import { targetCheckId } from '../../../proto/schema/constants.ts';
import { agentRpc } from '../../../proto/schema/rpc/agents.ts';
import { verifyAgent } from '../caller.ts';
import { defineMethods, type MethodRequest } from '../method.ts';
import { requireChecksRead } from './check-access.ts';
import { consensusOf, type MethodContext } from './context.ts';

type AgentMethod =
  | 'agent.output'
  | 'agent.values'
  | 'agent.runHistory'
  | 'agent.run'
  | 'agent.maintenance'
  | 'agent.keyring';
type AgentParams<M extends AgentMethod> = RpcCalls[M]['params'] & AgentName;
/** With a node id, the agent is found even if the catalog no longer has its node. */
type AgentName = { readonly node: string; readonly nodeId?: string };

/** A running agent answers from memory; waiting longer would not help. */
const agentTimeoutMs = 1_500;
/** For a run, which may take as long as the check allows, and for a write to its disk. */
const workTimeoutMs = 60_000;
/** Added when another server passes the request on. */
const detourMs = 500;

export const agentMethods = defineMethods(agentRpc, {
  // For the agent of this server, which rejects another name.
  'agent.ping': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'read',
    handle: (params, { context }) => {
      const calls = context
        .agents(context.id)
        .filter(({ isLocal }) => isLocal)
        .map((agent) => agent.call('agent.ping', params));
      return firstOf(calls, params.node);
    },
  },
  // Only agents have a token.
  'agent.token': { access: 'servers', runsOn: 'any', idempotency: 'read', handle: () => ({ secret: '' }) },
  'agent.output': {
    access: ({ node, checks }, request) => requireChecksRead(node, checks, request),
    runsOn: 'any',
    idempotency: 'read',
    handle: (params, request) => passOn('agent.output', params, request),
  },
  'agent.values': {
    access: ({ node, check }, request) => requireChecksRead(node, [check], request),
    runsOn: 'any',
    idempotency: 'read',
    handle: ({ node, check }, request) => {
      // Of a target, they are those of its first agent.
      const [agent] = request.consensus.fsm.state.targetAgents.get(node) ?? [];
      const params =
        agent === undefined ? { node, check } : { node: agent, check: targetCheckId(node, check) };
      return passOn('agent.values', params, request);
    },
  },
  'agent.runHistory': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'read',
    handle: (params, request) => passOn('agent.runHistory', params, request),
  },
  'agent.run': {
    access: requireOperator,
    runsOn: 'any',
    idempotency: 'notIdempotent',
    handle: (params, request) => passOn('agent.run', params, request),
  },
  'agent.maintenance': {
    access: requireOperator,
    // Only the catalog has the maintenance mode of a node without an agent.
    runsOn: (params, request) => (isFleetNode(params, request) ? 'leader' : 'any'),
    idempotency: 'idempotent',
    handle: async (params, request) => {
      if (!isFleetNode(params, request)) return passOn('agent.maintenance', params, request);
      const { node, enable, reason } = params;
      await request.consensus.raftNode.propose({ kind: 'fleet.maintenance', v: 1, node, enable, reason });
      return {};
    },
  },
});

/** A request from another server is not passed to further servers, because that server asks all of them itself. */
function passOn<M extends AgentMethod>(
  method: M,
  params: AgentParams<M>,
  { context, caller }: MethodRequest,
) {
  return caller.kind === 'server'
    ? askConnectedAgent(method, params, context)
    : askAgent(method, params, context);
}

/** Rejects with NOT_FOUND when no server has a verified connection to the agent, and with TIMEOUT when the agent does not answer. */
export async function askAgent<M extends AgentMethod>(
  method: M,
  params: AgentParams<M>,
  context: MethodContext,
): Promise<RpcCalls[M]['answer']> {
  const timeoutMs = timeoutOf(method);
  const { nodeId, agent } = await findAgent(params, context);
  if (agent !== null) return agent.call(method, params, { timeoutMs });
  // The agent of a server is connected to that server only.
  const others = consensusOf(context).fsm.state.servers.has(nodeId) ? [nodeId] : context.otherServers();
  const asked = others.map((id) => context.rpc(id).call(method, params, { timeoutMs: timeoutMs + detourMs }));
  return firstOf(asked, params.node);
}

/** As `askAgent`, but only on a connection to this server. */
export async function askConnectedAgent<M extends AgentMethod>(
  method: M,
  params: AgentParams<M>,
  context: MethodContext,
): Promise<RpcCalls[M]['answer']> {
  const { agent } = await findAgent(params, context);
  if (agent === null) throw noConnection(params.node);
  return agent.call(method, params, { timeoutMs: timeoutOf(method) });
}

function timeoutOf(method: AgentMethod): number {
  return method === 'agent.run' || method === 'agent.maintenance' ? workTimeoutMs : agentTimeoutMs;
}

/** `agent` is the verified connection of the node to this server, or null. Rejects with NOT_FOUND for a node without an agent. */
async function findAgent({ node: name, nodeId: givenId }: AgentName, context: MethodContext) {
  const row = consensusOf(context).fsm.state.catalog.node(name);
  const nodeId = givenId ?? row?.id;
  if (nodeId === undefined) throw noConnection(name);
  if (row?.appliedAs !== undefined) {
    throw new ExpectedError(
      'NOT_FOUND',
      `${row.name} is one of the ${row.appliedAs}, and has no agent of its own`,
    );
  }
  const node = { node: row?.name ?? name, nodeId };
  const verified = context.agents(nodeId).map((each) => verifyAgent(context, each, node));
  const agent = await firstOf(verified, node.node).catch((error: unknown) => {
    // Also after a timeout: a silent connection that was never verified says nothing about the agent.
    if (isExpected(error)) return null;
    throw error;
  });
  return { nodeId, agent };
}

async function firstOf<Answer>(asked: ReadonlyArray<Promise<Answer>>, node: string): Promise<Answer> {
  try {
    return await Promise.any(asked);
  } catch (error) {
    const reasons = error instanceof AggregateError ? (error.errors as unknown[]) : [error];
    const bug = reasons.find((reason) => !isExpected(reason));
    throw bug ?? reasons.find((reason) => isExpected(reason, 'TIMEOUT')) ?? noConnection(node);
  }
}

function isFleetNode(
  { node, service }: { node: string; service: string },
  { consensus }: MethodRequest,
): boolean {
  return service === '' && consensus.fsm.state.catalog.node(node)?.appliedAs !== undefined;
}

/** As in the HTTP API. The token of an agent is not enough. */
function requireOperator({ node }: { node: string }, { caller }: MethodRequest): void {
  caller.access().require('operator:write');
  caller.access().require('node:write', node);
}

function noConnection(node: string): ExpectedError {
  return new ExpectedError('NOT_FOUND', `no server has a connection to the agent of ${node}`);
}
