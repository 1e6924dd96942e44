/**
 * Handles requests for indirect pings: a member that received no ack from the member it probes asks this
 * agent to ping that member too. This agent forwards the ack, or replies with a nack. If the requester is a
 * rollcall agent, it is also told when the probed member's host refuses TCP connections.
 */
import type { IndirectPing, Ping } from '../../../../proto/gossip/messages.ts';
import type { Endpoint, Timer } from '../../../../proto/runtime/host.ts';
import type { GossipCore } from '../gossip-core.ts';
import { ipToText } from '../members/addresses.ts';
import type { RollcallPeers } from '../push-pull/rollcall-peers.ts';
import { TcpPing } from './tcp-ping.ts';

export interface IndirectPingsOptions extends GossipCore {
  readonly peers: RollcallPeers;
  /** Port to ping when a request names no port, as requests from very old memberlist versions do. */
  readonly defaultPort: number;
}

export class IndirectPings {
  readonly #options: IndirectPingsOptions;

  constructor(options: IndirectPingsOptions) {
    this.#options = options;
  }

  /** Pings the target on behalf of the requester. `from` is the source address of the request. */
  handle(request: IndirectPing, from: Endpoint): void {
    const { ackHandlers, counters, defaultPort } = this.#options;
    const host = ipToText(request.target);
    if (host === undefined || ackHandlers.full) {
      counters.add('indirect_pings_rejected');
      return;
    }
    counters.add('indirect_pings');
    const target = { host, port: request.port === 0 ? defaultPort : request.port };
    this.#ping(request, target, replyTo(request, from));
  }

  #ping({ nack, node, seqNo, sourceNode }: IndirectPing, target: Endpoint, requester: Endpoint): void {
    const { ackHandlers, config, localNode, peers, sender, streamRequests, timers } = this.#options;
    const pending: Timer[] = [];
    const tcpPing = new TcpPing(streamRequests, () => peers.sendPortClosed(requester, seqNo));
    const finish = (outcome: 'ack' | 'timeout'): void => {
      ackHandlers.remove(ownSeqNo);
      tcpPing.stop();
      for (const timer of pending) timer.cancel();
      if (outcome === 'ack') sender.send(requester, { type: 'ackResp', seqNo, payload: null });
      else if (nack) sender.send(requester, { type: 'nackResp', seqNo });
    };
    const ownSeqNo = ackHandlers.register({ onAck: () => finish('ack') });
    const ping = localNode.ping(ownSeqNo, node);
    sender.send(target, ping);
    if (config.tcpPingDelayMs > 0 && peers.isRollcallAgent(sourceNode)) {
      const pingOverTcp = () => tcpPing.send(target, ping, config.probeTimeoutMs);
      pending.push(timers.after(config.tcpPingDelayMs, pingOverTcp));
    }
    pending.push(timers.after(config.probeTimeoutMs, () => finish('timeout')));
  }
}

/**
 * Where the reply to a ping is sent: the address in the message, or the source of the packet when there is
 * none.
 */
export function replyTo(request: Ping | IndirectPing, from: Endpoint): Endpoint {
  if (request.sourcePort === 0 || request.sourceAddr.length === 0) return from;
  const host = ipToText(request.sourceAddr);
  return host === undefined ? from : { host, port: request.sourcePort };
}
