/**
 * A simulated network. It loses, delays, reorders and duplicates datagrams, can be partitioned, and links can
 * be cut in one direction. All random choices come from one seed.
 *
 * A site is the IP address of a host. A host with power refuses connections to closed ports; one without
 * power does not answer.
 */
import type { StreamFailure, StreamReader } from '../../../agent/gossip/core/stream-transport.ts';
import type { Clock, Endpoint } from '../../../proto/runtime/host.ts';
import { Firewall, type Flow, reverse } from './firewall.ts';
import type { SeededRandom } from './random.ts';

export interface LinkQuality {
  /** Share of datagrams that are lost, 0 to 1. */
  lossShare: number;
  /** Share of datagrams that arrive twice. */
  duplicateShare: number;
  /** One-way delay, uniformly distributed. Different delays reorder datagrams. */
  delayMinMs: number;
  delayMaxMs: number;
  /** Share of datagrams that are delayed by up to `tailMaxMs`. Default 0. */
  tailShare?: number;
  tailMaxMs?: number;
  /** Half of the duplicates are delayed by up to this time. Default 0. */
  duplicateDelayMaxMs?: number;
}

export const perfectLink: LinkQuality = { lossShare: 0, duplicateShare: 0, delayMinMs: 0.2, delayMaxMs: 1 };

export interface Listener {
  receivePacket(from: Endpoint, packet: Uint8Array): void;
  acceptStream(from: Endpoint): StreamReader;
}

export interface NetworkCounters {
  packets: number;
  packetBytes: number;
  largestPacketBytes: number;
  packetsLost: number;
  exchanges: number;
  exchangeBytes: number;
}

/** Delay of a stream for the first lost segment; it doubles with each further loss. */
const retransmitMs = 200;

export class VirtualNetwork {
  linkQuality: LinkQuality;
  /** Applies to `send`, `exchange` and `VirtualTcp`. */
  readonly firewall: Firewall;
  readonly counters: NetworkCounters = {
    packets: 0,
    packetBytes: 0,
    largestPacketBytes: 0,
    packetsLost: 0,
    exchanges: 0,
    exchangeBytes: 0,
  };
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  readonly #listeners = new Map<string, Listener>();
  readonly #down = new Set<string>();
  readonly #cuts = new Set<string>();
  #partitionOf = new Map<string, number>();
  #hash = 0x811c9dc5;

  constructor(clock: Clock, random: SeededRandom, quality: LinkQuality = perfectLink) {
    this.#clock = clock;
    this.#random = random;
    this.firewall = new Firewall(clock, random);
    this.linkQuality = { ...quality };
  }

  /** Hash of all packets: equal for equal runs. */
  get traceHash(): string {
    return (this.#hash >>> 0).toString(16).padStart(8, '0');
  }

  /** Starts to listen; the returned function closes the port. */
  listen(at: Endpoint, listener: Listener): () => void {
    const key = keyOf(at);
    this.#listeners.set(key, listener);
    return () => {
      if (this.#listeners.get(key) === listener) this.#listeners.delete(key);
    };
  }

  send(from: Endpoint, to: Endpoint, packet: Uint8Array): void {
    this.counters.packetBytes += packet.length;
    this.counters.largestPacketBytes = Math.max(this.counters.largestPacketBytes, packet.length);
    if (!this.firewall.passes({ from: from.host, to: to.host, traffic: 'gossip-udp' }, packet.length)) return;
    this.sendUnreliably(from.host, to.host, () => {
      this.#trace(to, packet);
      this.#listeners.get(keyOf(to))?.receivePacket(from, packet);
    });
  }

  /** `arrive` runs never, once or twice, as for a datagram. */
  sendUnreliably(fromSite: string, toSite: string, arrive: () => void): void {
    this.counters.packets += 1;
    const copies = this.#random.chance(this.linkQuality.duplicateShare) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (this.#random.chance(this.linkQuality.lossShare)) this.counters.packetsLost += 1;
      else
        this.deliverAfter(
          fromSite,
          toSite,
          this.#delayMs() + (copy === 0 ? 0 : this.#duplicateDelayMs()),
          arrive,
        );
    }
  }

  /** One stream: a request and at most one reply, each in pieces. */
  exchange(
    from: Endpoint,
    to: Endpoint,
    request: Uint8Array,
    timeoutMs: number,
    reader: StreamReader | null,
  ): void {
    this.counters.exchanges += 1;
    this.counters.exchangeBytes += request.length;
    let open = true;
    const end = (run: () => void) => {
      if (!open) return;
      open = false;
      run();
    };
    const fail = (reason: StreamFailure) => end(() => reader?.fail(reason));
    const back = (run: () => void) => this.deliverAfter(to.host, from.host, this.streamDelayMs(), run);
    this.#clock.after(timeoutMs, () => fail('timeout'));
    const flow: Flow = { from: from.host, to: to.host, traffic: 'gossip-tcp' };
    const attempt = (pass: () => void) => ({ isWanted: () => open, pass, fail });
    const readReply = (reply: Uint8Array) => {
      if (!open || reader === null) return;
      this.#trace(from, reply);
      if (this.#feed(reader, reply).done) open = false;
      else fail('closed');
    };
    const serve = (listener: Listener) => {
      const server = listener.acceptStream(from);
      const step = this.#feed(server, request);
      if (!step.done) return server.fail('closed');
      const { reply } = step;
      if (reply === null) return back(() => fail('closed'));
      this.counters.exchangeBytes += reply.length;
      this.firewall.transmit(
        reverse(flow),
        reply.length,
        attempt(() => back(() => readReply(reply))),
      );
    };
    const accept = () => {
      const listener = this.#listeners.get(keyOf(to));
      if (listener === undefined) return back(() => fail('refused'));
      this.#trace(to, request);
      if (reader?.open !== undefined) back(() => open && reader.open?.());
      this.firewall.transmit(
        flow,
        request.length,
        attempt(() => serve(listener)),
      );
    };
    this.firewall.connect(
      flow,
      attempt(() => this.deliverAfter(from.host, to.host, this.streamDelayMs(), accept)),
    );
  }

  /** Delay of a piece of a stream, including retransmissions. */
  streamDelayMs(): number {
    let delayMs = this.#delayMs();
    let waitMs = retransmitMs;
    while (this.#random.chance(this.linkQuality.lossShare)) {
      delayMs += waitMs;
      waitMs *= 2;
    }
    return delayMs;
  }

  /** Runs `arrive` after the delay, unless the link is cut now or then. */
  deliverAfter(fromSite: string, toSite: string, delayMs: number, arrive: () => void): void {
    if (!this.reaches(fromSite, toSite)) return;
    this.#clock.after(delayMs, () => {
      if (this.reaches(fromSite, toSite)) arrive();
    });
  }

  reaches(fromSite: string, toSite: string): boolean {
    if (this.#down.size > 0 && (this.#down.has(fromSite) || this.#down.has(toSite))) return false;
    if (this.#cuts.size > 0 && this.#cuts.has(`${fromSite} ${toSite}`)) return false;
    if (this.#partitionOf.size === 0) return true;
    return this.#partitionOf.get(fromSite) === this.#partitionOf.get(toSite);
  }

  /** Only sites in the same group reach each other. Sites in no group form one more group. */
  partition(groups: readonly (readonly string[])[]): void {
    this.#partitionOf = new Map(groups.flatMap((sites, index) => sites.map((site) => [site, index])));
  }

  /** Cuts the link in this direction only. */
  cut(fromSite: string, toSite: string): void {
    this.#cuts.add(`${fromSite} ${toSite}`);
  }

  /** Ends all partitions and cuts. Hosts without power stay so. */
  heal(): void {
    this.#partitionOf = new Map();
    this.#cuts.clear();
  }

  power(site: string, on: boolean): void {
    if (on) this.#down.delete(site);
    else this.#down.add(site);
  }

  /** Splits the bytes at a random position, since receivers must not depend on where a stream is split. */
  #feed(reader: StreamReader, bytes: Uint8Array) {
    const middle = this.#random.int(0, bytes.length + 1);
    if (middle === 0 || middle === bytes.length) return reader.receive(bytes);
    const step = reader.receive(bytes.subarray(0, middle));
    return step.done ? step : reader.receive(bytes.subarray(middle));
  }

  #duplicateDelayMs(): number {
    const { duplicateDelayMaxMs = 0 } = this.linkQuality;
    return duplicateDelayMaxMs > 0 && this.#random.chance(0.5)
      ? this.#random.between(0, duplicateDelayMaxMs)
      : 0;
  }

  #delayMs(): number {
    const { delayMinMs, delayMaxMs, tailShare = 0, tailMaxMs = delayMaxMs } = this.linkQuality;
    if (tailShare > 0 && this.#random.chance(tailShare)) return this.#random.between(delayMaxMs, tailMaxMs);
    return this.#random.between(delayMinMs, delayMaxMs);
  }

  /** FNV-1a over time, destination and a sample of the bytes. */
  #trace(to: Endpoint, bytes: Uint8Array): void {
    const mix = (value: number) => {
      this.#hash = Math.imul(this.#hash ^ value, 0x01000193);
    };
    mix(Math.round(this.#clock.nowMs() * 1_000) | 0);
    mix(to.port);
    for (let i = to.host.length - 3; i < to.host.length; i++) mix(to.host.charCodeAt(Math.max(0, i)));
    mix(bytes.length);
    const stride = 1 + (bytes.length >> 6);
    for (let i = 0; i < bytes.length; i += stride) mix(bytes[i]!);
  }
}

function keyOf(endpoint: Endpoint): string {
  return endpoint.host.includes(':')
    ? `[${endpoint.host}]:${endpoint.port}`
    : `${endpoint.host}:${endpoint.port}`;
}
