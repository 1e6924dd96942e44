/**
 * The link of a site or of a single remote host to the internet, with its NAT router. No connection comes in
 * through it.
 */
import type { SimHost } from '../machine/host.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { Route } from './socket.ts';

/** Ethernet, IP and TCP for a packet and for its acknowledgement, two TLS records, and a WebSocket frame. */
const overheadBytes = 2 * 66 + 2 * 22 + 6;

export class Uplink {
  /** False drops all packets. */
  isUp = true;
  roundTripMs = 150;
  /** Share of the packets that are lost, 0 to 1. */
  lossShare = 0;
  /** The speed from the hosts to the internet, which all connections share. */
  kbitPerSecond = Number.POSITIVE_INFINITY;
  /** Larger writes of the hosts are lost, as with a wrong MTU. */
  writeBytesMax = Number.POSITIVE_INFINITY;
  #busyUntilMs = 0;
  /** False makes each lookup of a name fail. */
  hasDns = true;
  /** In both directions, with an estimate for the headers. */
  bytes = 0;
  /** The number of connections that were attempted. */
  dials = 0;
  /** For each host: `SimHost.starts` of the last process that has reached a server. */
  readonly connectedProcesses = new Map<SimHost, number>();
  readonly #random: SeededRandom;
  readonly #newAddress: () => string;
  #address: string;
  /**
   * Shared by the connections that the router knows. `fate` is what happens to the packets of their clients.
   */
  #table: { fate: ReturnType<Route['carry']> } = { fate: 'arrives' };

  constructor(random: SeededRandom, newAddress: () => string) {
    this.#random = random;
    this.#newAddress = newAddress;
    this.#address = newAddress();
  }

  /**
   * The router forgets all connections. It drops their packets, or answers those of the client with a reset.
   */
  forget(how: 'lost' | 'reset' = 'lost'): void {
    this.#table.fate = how;
    this.#table = { fate: 'arrives' };
  }

  /**
   * The router gets a new public address. A client gets a reset at its next write, and the other end sees
   * nothing.
   */
  changeAddress(): void {
    this.#address = this.#newAddress();
    this.forget('reset');
  }

  /** The route of a new connection. `isOpen` says whether the rest of the way works. */
  route(isOpen: () => boolean): Route {
    const table = this.#table;
    return {
      seenAddress: this.#address,
      delayMs: () => (this.roundTripMs / 2) * this.#random.between(0.95, 1.05),
      queueMs: (nowMs, bytes) => {
        this.#busyUntilMs =
          Math.max(nowMs, this.#busyUntilMs) + (8 * (bytes + overheadBytes)) / this.kbitPerSecond;
        return this.#busyUntilMs - nowMs;
      },
      carry: (isFromClient, bytes) => {
        this.bytes += bytes + overheadBytes;
        if (isFromClient && bytes > this.writeBytesMax) return 'lost';
        if (!this.isUp || !isOpen() || this.#random.chance(this.lossShare)) return 'lost';
        return isFromClient || table.fate === 'arrives' ? table.fate : 'lost';
      },
    };
  }
}
