/** Checks whether another running agent uses the same node id, because its data directory was copied. */
import { z } from 'zod';
import { isExpected } from '../../../proto/errors.ts';
import type { Clock, Timer } from '../../../proto/host.ts';
import type { NodeIdHolder, Rpc, RpcCalls } from '../../../proto/rpc.ts';
import type { MethodContext } from './context.ts';
import { validateParams } from './validate-params.ts';

type Claim = RpcCalls['node.claim'];

/** A running process answers at once. */
const agentTimeoutMs = 1_000;
const serverTimeoutMs = 1_500;

const text = z.string().max(512);
const claimParams = z.object({
  claim: z.object({
    nodeId: z.string().min(1).max(128),
    node: text,
    address: text,
    instance: text,
    runningMs: z.number().nonnegative(),
  }),
  forwarded: z.boolean(),
});

export async function claim(context: MethodContext, raw: Claim['params']): Promise<Claim['answer']> {
  const { claim, forwarded } = validateParams(claimParams, raw);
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
