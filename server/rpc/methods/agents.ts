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
import { consensusOf } from './context.ts';

type AgentMethod = 'agent.output' | 'agent.values' | 'agent.uptime' | 'agent.run' | 'agent.maintenance';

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
    handle: (params, request) => askAgent('agent.output', params, request),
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
      return askAgent('agent.values', params, request);
    },
  },
  'agent.uptime': {
    access: 'servers',
    runsOn: 'any',
    idempotency: 'read',
    handle: (params, request) => askAgent('agent.uptime', params, request),
  },
  'agent.run': {
    access: requireOperator,
    runsOn: 'any',
    idempotency: 'notIdempotent',
    handle: (params, request) => askAgent('agent.run', params, request),
  },
  'agent.maintenance': {
    access: requireOperator,
    // Only the catalog has the maintenance mode of a node without an agent.
    runsOn: (params, request) => (isAppliedNode(params, request) ? 'leader' : 'any'),
    idempotency: 'idempotent',
    handle: async (params, request) => {
      if (!isAppliedNode(params, request)) return askAgent('agent.maintenance', params, request);
      const { node, enable, reason } = params;
      await request.consensus.raftNode.propose({ kind: 'applied.maintenance', v: 1, node, enable, reason });
      return {};
    },
  },
});

/** Rejects with NOT_FOUND when no server has a verified connection to the agent, and with TIMEOUT when the agent does not answer. */
async function askAgent<M extends AgentMethod>(
  method: M,
  params: RpcCalls[M]['params'] & { readonly node: string },
  { context, caller }: MethodRequest,
): Promise<RpcCalls[M]['answer']> {
  const timeoutMs = method === 'agent.run' || method === 'agent.maintenance' ? workTimeoutMs : agentTimeoutMs;
  const { fsm } = consensusOf(context);
  const row = fsm.state.catalog.node(params.node);
  if (row === undefined) throw noConnection(params.node);
  if (row.appliedAs !== undefined) {
    throw new ExpectedError(
      'NOT_FOUND',
      `${row.name} is one of the ${row.appliedAs}, and has no agent of its own`,
    );
  }
  const node = { node: row.name, nodeId: row.id };
  const verified = context.agents(row.id).map((each) => verifyAgent(context, each, node));
  const agent = await firstOf(verified, row.name).catch((error: unknown) => {
    // Also after a timeout: a silent connection that was never verified says nothing about the agent.
    if (isExpected(error)) return null;
    throw error;
  });
  if (agent !== null) return agent.call(method, params, { timeoutMs });
  if (caller.kind === 'server') throw noConnection(params.node);
  // The agent of a server is connected to that server only.
  const others = fsm.state.servers.has(row.id) ? [row.id] : context.otherServers();
  const asked = others.map((id) => context.rpc(id).call(method, params, { timeoutMs: timeoutMs + detourMs }));
  return firstOf(asked, params.node);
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

function isAppliedNode(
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
