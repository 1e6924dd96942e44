/** Checks whether another running agent uses the same node id, because its data directory was copied. */

import { isExpected } from '../../../../proto/errors.ts';
import type { NodeIdHolder, RpcCalls } from '../../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../../proto/runtime/host.ts';
import { nodeClaimRpc } from '../../../../proto/schema/rpc/node-claim.ts';
import type { AgentConnection } from '../../../host.ts';
import { isEnrolledHost } from '../../../state/catalog/verified-address.ts';
import { noteShownToken, ownsNode, verifyAgent } from '../caller.ts';
import { defineMethods, localRead, type MethodRequest } from '../method.ts';
import { linkDelayMs } from '../slow-links.ts';

type Claim = RpcCalls['node.claim'];

/**
 * Timeout for asking an agent whether it uses a given node id. It is short because a running process answers
 * at once.
 */
const agentTimeoutMs = 1_000;
const serverTimeoutMs = 1_500;

export const nodeClaimMethods = defineMethods(nodeClaimRpc, {
  // This needs no token, because a copied host may have no token for this node and must still learn that it
  // is a copy. Only agents whose token allows them to write the node are asked whether they use the id.
  'node.claim': {
    access: 'anyone',
    ...localRead,
    handle: async (params, request) => {
      noteStart(params, request);
      const [byId, byName] = await Promise.all([
        findHolder(params, request),
        findNameHolder(params, request),
      ]);
      return { holder: byId.holder ?? byName };
    },
  },
});

/**
 * Every agent sends a claim when it starts, even without a leader. So the claim shows that an earlier leave
 * of the agent is over.
 */
function noteStart({ claim }: Claim['params'], { context, caller }: MethodRequest): void {
  if (caller.kind !== 'server' && ownsNode(context, caller, claim))
    context.leaderTasks()?.confirmedLeaves?.noteStart(claim.node, claim.nodeId, claim.runningMs);
}

/**
 * Finds a running, enrolled agent that has the claimed name and another node id. The claiming agent is then a
 * copy that has already taken a new id. Without enrollment, gossip stops such an agent.
 */
async function findNameHolder(params: Claim['params'], request: MethodRequest): Promise<NodeIdHolder | null> {
  const row = request.context.consensus()?.fsm.state.catalog.node(params.claim.node);
  if (request.caller.kind === 'server' || !isEnrolledHost(row) || row.id === params.claim.nodeId) return null;
  // The agent in the catalog keeps the name, even if the copy has run for longer.
  const claim = { ...params.claim, nodeId: row.id, runningMs: 0 };
  const { holder } = await findHolder({ ...params, claim }, request);
  return holder && { ...holder, hasOtherId: true };
}

async function findHolder(
  params: Claim['params'],
  { context, caller }: MethodRequest,
): Promise<Claim['answer']> {
  const { claim } = params;
  const { nodeId } = claim;
  const wasForwarded = caller.kind === 'server';
  const isVerified = wasForwarded ? params.isVerified : ownsNode(context, caller, claim);
  const ask = (rpc: Pick<AgentConnection, 'call'>, timeoutMs: number) =>
    rpc.call('node.claim', { claim, isVerified }, { timeoutMs });
  const state = context.consensus()?.fsm.state;
  const owner = state?.catalog.nodeById(nodeId);
  // The caller's token may cover only the caller's own node name, while the catalog lists the id under
  // another name. Then answer that the other node holds the id, even if that node has stopped. The caller is
  // a copied or renamed client agent, and could never write under this id anyway.
  const ownsOnlyName =
    !wasForwarded && !isVerified && ownsNode(context, caller, { node: claim.node, nodeId: '' });
  if (ownsOnlyName && owner !== undefined && !state?.servers.has(nodeId))
    return { holder: { node: owner.name, address: owner.address } };
  // An id that is not in the catalog yet belongs to the node that claims it.
  const node = owner?.name ?? claim.node;
  const agentMs = agentTimeoutMs + linkDelayMs(owner);
  const serverMs = serverTimeoutMs + linkDelayMs(owner);
  const agents = context.agents(nodeId).map((agent) => {
    // The caller is no copy of itself. Asking it would cost each new connection two round trips before its
    // first change.
    if (caller.connectionId !== undefined && agent.connectionId === caller.connectionId) {
      noteShownToken(agent, caller);
      return null;
    }
    const answer = verifyAgent(context, agent, { node, nodeId }).then(() => ask(agent, agentMs));
    return holderOf(answer, context.clock, agentMs);
  });
  const others = wasForwarded ? [] : context.otherServers();
  const servers = others.map((id) => holderOf(ask(context.rpc(id), serverMs), context.clock, serverMs));
  const holders = await Promise.all([...agents, ...servers]);
  return { holder: holders.find((holder) => holder !== null) ?? null };
}

/**
 * Awaits the answer to whether an agent uses a node id, and returns that agent, or null if none does. A late
 * or failed answer also yields null, because only a running process can hold an id.
 */
async function holderOf(
  asked: Promise<Claim['answer']>,
  clock: Clock,
  timeoutMs: number,
): Promise<NodeIdHolder | null> {
  const tooLate = Promise.withResolvers<null>();
  const timer = clock.after(timeoutMs, () => tooLate.resolve(null));
  try {
    const answer = await Promise.race([asked, tooLate.promise]);
    return answer?.holder ?? null;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return null;
  } finally {
    timer.cancel();
  }
}
