/** One server tries every way that it has to the agent of a node. */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Endpoint } from '../../proto/host.ts';
import type { PingResult } from '../../proto/schema/member-report.ts';
import type { GossipView } from '../gossip-view.ts';

export interface PingContext {
  readonly clock: Clock;
  readonly gossip: GossipView;
  /** One call on each RPC connection of the agent to this server. */
  callAgent(): ReadonlyArray<Promise<unknown>>;
}

interface Target {
  readonly node: string;
  readonly nodeId: string;
  /** According to the catalog; port 0 if it is unknown. */
  readonly address: Endpoint;
  /** Whether an answer from another address, which gossip has announced, counts too. */
  readonly mayHaveMoved: boolean;
}

/** Most pings are answered by then, and need no call. */
const callDelayMs = 100;

/**
 * The gossip thread answers although the main thread is blocked. The RPC connection answers although the gossip port is blocked, or
 * another member has announced a wrong address. Rejects with BUSY or STOPPING.
 */
export async function pingNode(context: PingContext, target: Target): Promise<PingResult | 'connected'> {
  let isConnected: Promise<boolean> | undefined;
  const timer = context.clock.after(callDelayMs, () => {
    isConnected = answersCall(context);
  });
  const result = await pingAddresses(context.gossip, target).finally(() => timer.cancel());
  if (result === 'answered' || result === 'left') return result;
  return (await (isConnected ?? answersCall(context))) ? 'connected' : result;
}

async function pingAddresses(
  gossip: GossipView,
  { node, nodeId, address, mayHaveMoved }: Target,
): Promise<PingResult> {
  const member = gossip.member(node);
  if (member === undefined) return gossip.ping(node, address);
  const announced = { host: member.host, port: member.port };
  if (member.host === address.host) {
    // A ping has only the name, so the agent that took the name over would answer it.
    const isReplaced = member.id !== nodeId && member.state === 'alive';
    return isReplaced ? 'timeout' : gossip.ping(node, announced);
  }
  const inCatalog = gossip.ping(node, { host: address.host, port: address.port || member.port });
  if (member.id !== nodeId || !mayHaveMoved) return inCatalog;
  // The host may have moved. Any member can announce that, so only an ack counts from there.
  const moved = gossip.ping(node, announced).then((result) => (result === 'answered' ? result : inCatalog));
  return Promise.race([moved, inCatalog.then((result) => (result === 'answered' ? result : moved))]);
}

async function answersCall({ callAgent }: PingContext): Promise<boolean> {
  const calls = await Promise.allSettled(callAgent());
  for (const call of calls) if (call.status === 'rejected' && !isExpected(call.reason)) throw call.reason;
  return calls.some(({ status }) => status === 'fulfilled');
}
