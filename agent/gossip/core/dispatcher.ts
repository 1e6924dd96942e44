/** Decodes packets and streams and passes each message to the class that handles it. */

import type { AckResp, PacketMessage, Ping, StreamMessage } from '../../../proto/gossip/messages.ts';
import { decodePacket } from '../../../proto/gossip/packet.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { ownPingResult, stopPayload } from './detector/direct-pings.ts';
import { type IndirectPings, replyTo } from './detector/indirect-ping.ts';
import type { MemberUpdates } from './detector/member-updates.ts';
import type { GossipCore } from './gossip-core.ts';
import { ipToText } from './members/addresses.ts';
import type { DigestSync } from './push-pull/digest-sync.ts';
import type { PushPulls } from './push-pull/push-pull.ts';
import type { RollcallPeers } from './push-pull/rollcall-peers.ts';
import type { Coordinates } from './serf/coordinates.ts';
import type { Serf } from './serf/serf.ts';
import type { StreamReader } from './stream-transport.ts';

export interface DispatcherOptions extends GossipCore {
  readonly memberUpdates: MemberUpdates;
  readonly serf: Serf;
  readonly indirectPings: IndirectPings;
  readonly pushPulls: PushPulls;
  readonly peers: RollcallPeers;
  readonly digestSync: DigestSync;
  readonly coordinates: Coordinates;
}

export class Dispatcher {
  readonly #options: DispatcherOptions;

  constructor(options: DispatcherOptions) {
    this.#options = options;
  }

  receivePacket(from: Endpoint, packet: Uint8Array): void {
    const { awareness, counters, decryptOptions, localNode, rejectedPackets, timers } = this.#options;
    timers.detectStall();
    awareness.onPacketReceived(timers.nowMs());
    counters.add('packets_received');
    counters.add('packet_bytes_received', packet.length);
    const { messages, errors } = decodePacket(packet, decryptOptions());
    for (const reason of errors) rejectedPackets.count(from, reason);
    // If the sender suspects this node at an incarnation that it has already refuted, the sender has missed
    // the refutation.
    const missedRefutation = messages.some(
      (message) =>
        message.type === 'suspect' &&
        message.node === localNode.name &&
        message.incarnation < localNode.incarnation,
    );
    // Handle pings last. A ping to a suspect comes with the suspicion, and handling the suspicion first lets
    // the refutation travel in the same packet as the ack.
    for (const message of messages) if (message.type !== 'ping') this.#receive(from, message);
    for (const message of messages) if (message.type === 'ping') this.#ack(from, message, missedRefutation);
  }

  acceptStream(from: Endpoint): StreamReader {
    this.#options.timers.detectStall();
    this.#options.counters.add('streams_accepted');
    return this.#options.streamRequests.accept(from, (message) => this.#serve(message));
  }

  #receive(from: Endpoint, message: Exclude<PacketMessage, Ping>): void {
    const { ackHandlers, counters, indirectPings, memberUpdates } = this.#options;
    switch (message.type) {
      case 'indirectPing':
        indirectPings.handle(message, from);
        break;
      case 'ackResp':
        if (!ackHandlers.receiveAck(message.seqNo, message.payload)) counters.add('acks_late');
        break;
      case 'nackResp':
        ackHandlers.receiveNack(message.seqNo, from);
        break;
      case 'suspect':
        memberUpdates.suspectNode(message);
        break;
      case 'alive':
        memberUpdates.aliveNode(message);
        break;
      case 'dead':
        memberUpdates.deadNode(message);
        break;
      case 'user':
        this.#receiveUser(message.payload);
    }
  }

  #receiveUser(payload: Uint8Array): void {
    const { ackHandlers, onEvent, peers, serf } = this.#options;
    const message = peers.decode(payload);
    if (message === undefined) serf.receive(payload);
    else if (message?.type === 'rollcall.portClosed') ackHandlers.receiveRefused(message.seqNo, message.from);
    else if (message?.type === 'rollcall.observedAddress') {
      const host = ipToText(message.addr);
      if (host === undefined) return;
      const address = formatAddress({ host, port: message.port });
      onEvent({ kind: 'observed-address', by: message.from, address });
    }
  }

  #ack(from: Endpoint, ping: Ping, missedRefutation: boolean): void {
    const { coordinates, counters, localNode, peers, sender } = this.#options;
    if (!this.#isForLocalNode(ping)) {
      counters.add('pings_for_others');
      return;
    }
    const result = ownPingResult(this.#options);
    const payload = stopPayload(this.#options) ?? coordinates.payload();
    const ack: AckResp = { type: 'ackResp', seqNo: ping.seqNo, payload };
    peers.checkSource(ping.sourceNode, from);
    const refutation = missedRefutation && localNode.status === 'present' ? [localNode.aliveMessage()] : [];
    // While this node is stopping, it sends a nack along with the ack. A server that has heard of this node's
    // leave or exit pings it to verify that, and takes the nack as confirmation. Normal probes only look at
    // the ack.
    const leave = result === 'left' ? [{ type: 'nackResp' as const, seqNo: ping.seqNo }] : [];
    sender.send(replyTo(ping, from), ...leave, ack, ...refutation);
  }

  #serve(message: StreamMessage): StreamMessage | null {
    const { digestSync, peers, pushPulls, serf, timers } = this.#options;
    timers.detectStall();
    switch (message.type) {
      case 'pushPull':
        return pushPulls.serve(message);
      case 'ping':
        return this.#isForLocalNode(message)
          ? { type: 'ackResp', seqNo: message.seqNo, payload: stopPayload(this.#options) }
          : null;
      case 'user': {
        const ours = peers.decode(message.payload);
        if (ours === undefined) serf.receive(message.payload);
        return ours ? digestSync.serve(ours) : null;
      }
      default:
        return null;
    }
  }

  /**
   * Whether a ping is meant for this node. A ping without a node name is meant for whichever member has this
   * address.
   */
  #isForLocalNode({ node }: Ping): boolean {
    return node === '' || node === this.#options.localNode.name;
  }
}
