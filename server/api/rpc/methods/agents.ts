/**
 * Forwards requests to a node's agent, for things that only the agent knows or can do: newest outputs,
 * measured values, running a check, and maintenance. Each agent is connected to one server, so a server that
 * lacks the connection asks the other servers.
 */

import { requireRemoteMaintenance } from '../../../../proto/acl/on-call.ts';
import { type ErrorCode, ExpectedError, isExpected } from '../../../../proto/errors.ts';
import type { RpcCalls } from '../../../../proto/rpc/rpc.ts';
import { agentRpc } from '../../../../proto/schema/rpc/agents.ts';
import type { AgentConnection } from '../../../host.ts';
import { isClosed } from '../../../state/fsm/catalog/maintenance-limits.ts';
import { verifyAgentsOf } from '../caller.ts';
import { defineMethods, localRead, type MethodRequest } from '../method.ts';
import { linkDelayMs } from '../slow-links.ts';
import { requireChecksRead } from './check-access.ts';
import { consensusOf, type MethodContext } from './context.ts';
import { targetValues } from './target-values.ts';

type AgentMethod =
  | 'agent.output'
  | 'agent.results'
  | 'agent.values'
  | 'agent.runHistory'
  | 'agent.recheck'
  | 'agent.run'
  | 'agent.test'
  | 'agent.maintenance'
  | 'agent.keyring';
type AgentParams<M extends AgentMethod> = RpcCalls[M]['params'] & AgentName;
/** With a node id, the agent is found even if the catalog no longer has its node. */
type AgentName = { readonly node: string; readonly nodeId?: string };

/** Timeout for reads from an agent. A running agent answers from memory, so waiting longer would not help. */
const agentTimeoutMs = 1_500;
/**
 * Timeout for running a check, which may take as long as the check's timeout, and for maintenance, which
 * writes to the agent's disk.
 */
const workTimeoutMs = 60_000;
/**
 * Timeout for the ping before such work. It is generous, because a busy agent should still get the request.
 */
const workPingTimeoutMs = 5_000;
/**
 * Timeout for a change of the gossip keys, which the agent saves before it answers. The command waits 30 s
 * for all agents together.
 */
const keyChangeTimeoutMs = 5_000;
/** Extra timeout when the request goes through another server. */
const detourMs = 500;

export const agentMethods = defineMethods(agentRpc, {
  // A ping to a server goes to the agent in the same process, which rejects the ping if it names another
  // node.
  'agent.ping': {
    access: 'servers',
    ...localRead,
    handle: (params, { context }) => {
      const calls = context
        .agents(context.id)
        .filter(({ isLocal }) => isLocal)
        .map((agent) => agent.call('agent.ping', params));
      return firstOf(calls, params.node);
    },
  },
  // A server has no token of its own, so it answers with an empty secret.
  'agent.token': { access: 'servers', ...localRead, handle: () => ({ secret: '' }) },
  // The agent of a server has no connection to replace.
  'agent.move': { access: 'servers', ...localRead, handle: () => ({}) },
  'agent.output': {
    access: ({ node, checks }, request) => requireChecksRead(node, checks, request),
    ...localRead,
    handle: (params, request) => passOn('agent.output', params, request),
  },
  'agent.results': {
    access: 'servers',
    ...localRead,
    handle: (params, request) => passOn('agent.results', params, request),
  },
  'agent.values': {
    access: ({ node, check }, request) => requireChecksRead(node, [check], request),
    // Only the leader has the response times of a target from the last hour.
    runsOn: (params, request) =>
      request.consensus.raftNode.softState.leader !== null && isTarget(params, request) ? 'leader' : 'any',
    idempotency: 'read',
    handle: async (params, request) => {
      if (!isTarget(params, request)) return passOn('agent.values', params, request);
      const ask = (ofAgent: typeof params) => askAgent('agent.values', ofAgent, request.context);
      return { values: await targetValues(params, request, ask) };
    },
  },
  'agent.runHistory': {
    access: 'servers',
    ...localRead,
    handle: (params, request) => passOn('agent.runHistory', params, request),
  },
  'agent.recheck': {
    access: 'servers',
    ...localRead,
    handle: (params, request) => passOn('agent.recheck', params, request),
  },
  'agent.run': {
    access: 'operator:write',
    runsOn: 'any',
    idempotency: 'notIdempotent',
    handle: (params, request) => passOn('agent.run', params, request),
  },
  'agent.test': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'notIdempotent',
    handle: (params, request) => passOn('agent.test', params, request),
  },
  'agent.maintenance': {
    access: ({ node }, { caller }) => requireRemoteMaintenance(caller.access(), node),
    // A node without an agent keeps its maintenance mode only in the catalog, so the leader must write it.
    runsOn: (params, request) => (isAppliedNode(params, request) ? 'leader' : 'any'),
    idempotency: 'idempotent',
    handle: async (params, request) => {
      const { caller } = request;
      const signed = () => ({ ...params, accessorId: caller.access().accessorId });
      if (!isAppliedNode(params, request))
        return passOn('agent.maintenance', caller.kind === 'server' ? params : signed(), request);
      if (!params.enable && isClosed(request.consensus.fsm.state, params.node)) {
        const advice = 'find them with `rollcall silence list`, and end them with `rollcall silence remove`';
        throw new ExpectedError('BAD_REQUEST', `site ${params.node} is in its closing hours: ${advice}`);
      }
      const { service: _, ...wanted } = signed();
      await request.consensus.raftNode.propose({ kind: 'fleet.maintenance', ...wanted });
      return {};
    },
  },
});

/**
 * Forwards a request to the node's agent. A request from another server is not passed on to further servers,
 * because that server already asks all of them.
 */
function passOn<M extends AgentMethod>(
  method: M,
  params: AgentParams<M>,
  { context, caller }: MethodRequest,
) {
  return caller.kind === 'server'
    ? askConnectedAgent(method, params, context)
    : askAgent(method, params, context);
}

/**
 * Calls a method on a node's agent, through whichever server is connected to it. Rejects with NOT_FOUND if no
 * server has a verified connection to the agent, with TIMEOUT if the agent does not answer, and with
 * AGENT_ERROR if it answers with an error or with invalid data.
 */
export async function askAgent<M extends AgentMethod>(
  method: M,
  params: AgentParams<M>,
  context: MethodContext,
): Promise<RpcCalls[M]['answer']> {
  const timeoutMs = timeoutOf(method, params, context);
  const askServer = (id: string) => context.rpc(id).call(method, params, { timeoutMs: timeoutMs + detourMs });
  if (remoteRowOf(params, context) !== undefined) {
    const asked = [askConnectedAgent(method, params, context), ...context.otherServers().map(askServer)];
    return firstOf(asked, params.node);
  }
  const { nodeId, agent } = await findAgent(params, context);
  if (agent !== null) return callAgent(agent, method, params, context);
  // If the node is a server, ask only that server, because its agent is connected to no other.
  const others = consensusOf(context).fsm.state.servers.has(nodeId) ? [nodeId] : context.otherServers();
  return firstOf(others.map(askServer), params.node);
}

/**
 * Calls a method on a node's agent if it is connected to this server. Unlike `askAgent`, it does not ask
 * other servers.
 */
export async function askConnectedAgent<M extends AgentMethod>(
  method: M,
  params: AgentParams<M>,
  context: MethodContext,
): Promise<RpcCalls[M]['answer']> {
  const remote = remoteRowOf(params, context);
  if (remote !== undefined) {
    const agents = verifyAgentsOf(context, { node: remote.name, nodeId: params.nodeId ?? remote.id });
    const asked = agents.map(async (agent) => callAgent(await agent, method, params, context));
    return firstOf(asked, params.node);
  }
  const { agent } = await findAgent(params, context);
  if (agent === null) throw noConnection(params.node);
  return callAgent(agent, method, params, context);
}

/**
 * Calls a method on one connection. A request for work is sent only if the agent answers a ping first.
 * Otherwise the request would wait in the connection of a paused or cut-off agent, and take effect when that
 * agent returns, long after the caller has seen an error.
 */
async function callAgent<M extends AgentMethod>(
  agent: AgentConnection,
  method: M,
  params: AgentParams<M>,
  context: MethodContext,
): Promise<RpcCalls[M]['answer']> {
  const { node } = params;
  if (isWork(method)) {
    const timeoutMs = workPingTimeoutMs + delayOf(params, context);
    // Any other error shows that the agent answers, or occurs again in the call below.
    await agent.call('agent.ping', { node }, { timeoutMs }).catch((error: unknown) => {
      if (isExpected(error, 'TIMEOUT')) throw noConnection(node);
    });
  }
  return agent.call(method, params, { timeoutMs: timeoutOf(method, params, context) });
}

function isWork(method: AgentMethod): boolean {
  return method === 'agent.run' || method === 'agent.test' || method === 'agent.maintenance';
}

/**
 * Returns the node's row if it is a remote host. Its agent is called on all its connections at once: only one
 * of them works, and a proxy or a NAT can keep the others open.
 */
function remoteRowOf({ node }: AgentName, context: MethodContext) {
  const row = consensusOf(context).fsm.state.catalog.node(node);
  return row?.remote === undefined ? undefined : row;
}

function timeoutOf(method: AgentMethod, params: AgentName, context: MethodContext): number {
  if (method === 'agent.keyring' && 'operation' in params && params.operation !== 'list')
    return keyChangeTimeoutMs;
  return isWork(method) ? workTimeoutMs : agentTimeoutMs + delayOf(params, context);
}

function delayOf({ node }: AgentName, context: MethodContext): number {
  return linkDelayMs(consensusOf(context).fsm.state.catalog.node(node));
}

/**
 * Finds a node's id and its verified connection to this server; `agent` is null if there is no such
 * connection. Rejects with NOT_FOUND for an unknown node or a node without an agent.
 */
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
  const agent = await firstOf(verifyAgentsOf(context, node), node.node).catch((error: unknown) => {
    // Treat a timeout as "no connection" too. An unverified connection that does not answer may not belong to
    // the node's real agent at all.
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
    const withCode = (code: ErrorCode) => reasons.find((reason) => isExpected(reason, code));
    throw bug ?? withCode('AGENT_ERROR') ?? withCode('TIMEOUT') ?? noConnection(node);
  }
}

function isTarget({ node }: AgentName, { consensus }: MethodRequest): boolean {
  return consensus.fsm.state.applied.targets.has(node);
}

function isAppliedNode(
  { node, service }: { node: string; service: string },
  { consensus }: MethodRequest,
): boolean {
  return service === '' && consensus.fsm.state.catalog.node(node)?.appliedAs !== undefined;
}

function noConnection(node: string): ExpectedError {
  return new ExpectedError('NOT_FOUND', `no server has a connection to the agent of ${node}`);
}
