/** Checks whether another running agent uses the same node id, because its data directory was copied. */
import { isExpected } from '../../../proto/errors.ts';
import type { Clock, Timer } from '../../../proto/host.ts';
import type { NodeIdHolder, Rpc, RpcCalls } from '../../../proto/rpc.ts';
import { nodeClaimRpc } from '../../../proto/schema/rpc/node-claim.ts';
import { defineMethods } from '../method.ts';
import type { MethodContext } from './context.ts';

type Claim = RpcCalls['node.claim'];

/** A running process answers at once. */
const agentTimeoutMs = 1_000;
const serverTimeoutMs = 1_500;

export const nodeClaimMethods = defineMethods(nodeClaimRpc, {
  'node.claim': {
    access: 'anyone',
    runsOn: 'any',
    idempotency: 'read',
    handle: (params, { context }) => claim(context, params),
  },
});

export async function claim(
  context: MethodContext,
  { claim, forwarded }: Claim['params'],
): Promise<Claim['answer']> {
  const ask = (rpc: Pick<Rpc, 'call'>, timeoutMs: number) => {
    const answer = rpc.call('node.claim', { claim, forwarded: true }, { timeoutMs });
    return holderOf(answer, context.clock, timeoutMs);
  };
  const agents = context.agents(claim.nodeId).map((agent) => ask(agent, agentTimeoutMs));
  const servers = forwarded ? [] : context.otherServers().map((id) => ask(context.rpc(id), serverTimeoutMs));
  const holders = await Promise.all([...agents, ...servers]);
  return { holder: holders.find((holder) => holder !== null) ?? null };
}

/** Null also when there is no answer in time, or no connection yet: only a running process counts. */
async function holderOf(
  asked: Promise<Claim['answer']>,
  clock: Clock,
  timeoutMs: number,
): Promise<NodeIdHolder | null> {
  let timer: Timer | undefined;
  const tooLate = new Promise<null>((resolve) => {
    timer = clock.after(timeoutMs, () => resolve(null));
  });
  try {
    const answer = await Promise.race([asked, tooLate]);
    return answer?.holder ?? null;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return null;
  } finally {
    timer?.cancel();
  }
}
