/** Finds out whether this server can reach the agent of a node, by a gossip ping or on an RPC connection. */
import { isExpected } from '../../../proto/errors.ts';
import type { Clock, Endpoint } from '../../../proto/runtime/host.ts';
import { hasAnswered, type PingResult } from '../../../proto/schema/member-report.ts';
import type { GossipView } from '../../gossip-view.ts';

export interface PingContext {
  readonly clock: Clock;
  readonly gossip: GossipView;
  /** Makes one call on each RPC connection that the agent has to this server. */
  callAgent(): ReadonlyArray<Promise<unknown>>;
}

interface Target {
  readonly node: string;
  readonly nodeId: string;
  /** The gossip address according to the catalog. The port is 0 if it is unknown. */
  readonly address: Endpoint;
  /** Whether an answer from another address, which gossip has announced, counts too. */
  readonly mayHaveMoved: boolean;
  /** See `liveness.probe`. */
  readonly only?: 'address' | 'connection' | undefined;
}

/**
 * How long a server waits for the answer to a gossip ping before it also calls the agent over RPC. Most pings
 * are answered sooner.
 */
const callDelayMs = 100;

/**
 * Pings the node, and returns `connected` if its agent answers only on an RPC connection. Both ways are
 * needed: the gossip thread answers even if the agent's main thread is blocked, and the RPC connection works
 * even if the gossip port is blocked or another member has announced a wrong address. Rejects with BUSY or
 * STOPPING.
 */
export async function pingNode(context: PingContext, target: Target): Promise<PingResult | 'connected'> {
  let isConnected: Promise<boolean> | undefined;
  const timer = context.clock.after(callDelayMs, () => {
    isConnected = answersCall(context);
  });
  const result = await pingAddresses(context.gossip, target).finally(() => timer.cancel());
  if (hasAnswered(result)) return result;
  return (await (isConnected ?? answersCall(context))) ? 'connected' : result;
}

async function pingAddresses(
  gossip: GossipView,
  { node, nodeId, address, mayHaveMoved, only }: Target,
): Promise<PingResult> {
  if (only === 'connection') return 'timeout';
  const member = gossip.member(node);
  if (member === undefined || only === 'address') return gossip.ping(node, address);
  const announced = { host: member.host, port: member.port };
  if (member.host === address.host) {
    // A ping names the node but not its id, so another agent that has taken over the name would answer.
    const isReplaced = member.id !== nodeId && member.state === 'alive';
    return isReplaced ? 'timeout' : gossip.ping(node, announced);
  }
  const inCatalog = gossip.ping(node, { host: address.host, port: address.port || member.port });
  if (member.id !== nodeId || !mayHaveMoved) return inCatalog;
  // The host may have moved to the announced address. Any member can announce an address, so only an answer
  // counts from there, and a refusal does not.
  const moved = gossip.ping(node, announced).then((result) => (result === 'answered' ? result : inCatalog));
  return Promise.race([moved, inCatalog.then((result) => (result === 'answered' ? result : moved))]);
}

async function answersCall({ callAgent }: PingContext): Promise<boolean> {
  const calls = await Promise.allSettled(callAgent());
  for (const call of calls) if (call.status === 'rejected' && !isExpected(call.reason)) throw call.reason;
  return calls.some(({ status }) => status === 'fulfilled');
}
