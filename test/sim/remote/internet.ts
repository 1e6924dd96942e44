/** The network between remote hosts and the servers: names, public addresses and TCP connections. */
import { isIP } from 'node:net';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { SimHost } from '../machine/host.ts';
import type { SeededRandom } from '../machine/random.ts';
import { type Owner, type Route, Socket } from './socket.ts';
import { Uplink } from './uplink.ts';

/** Time until a lost SYN is sent again; it doubles with each further one. */
const synRetryMs = 1_000;
const synRetriesMax = 6;
const lanDelayMs = 0.5;

export function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

export class Internet {
  /** DNS: the address of each name. */
  readonly names = new Map<string, string>();
  /** False drops all packets between remote hosts and the data center. */
  isServersLinkUp = true;
  /** Servers that neither remote hosts nor the reverse proxy can reach. */
  readonly unreachable = new Set<SimHost>();
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  /**
   * By address: the hosts that have ever listened. They refuse connections while they have power and no
   * listener.
   */
  readonly #hosts = new Map<string, SimHost>();
  readonly #listeners = new Map<string, Owner & { accept(socket: Socket): void }>();
  #addresses = 0;

  constructor(clock: Clock, random: SeededRandom) {
    this.#clock = clock;
    this.#random = random;
  }

  newUplink(): Uplink {
    return new Uplink(this.#random.fork('uplink'), () => {
      this.#addresses += 1;
      return `198.18.${this.#addresses >> 8}.${this.#addresses & 0xff}`;
    });
  }

  /** Resolves with the address of a name, and rejects like `dns.lookup`. An address needs no DNS. */
  async lookUp(name: string, uplink: Uplink | null): Promise<string> {
    if (isIP(name) !== 0) return name;
    const address = uplink?.hasDns === false ? undefined : this.names.get(name);
    if (address === undefined) throw systemError('EAI_AGAIN');
    return address;
  }

  /** A host has one such port. Returns the function that closes it. */
  listen(owner: Owner, accept: (socket: Socket) => void): () => void {
    const { site } = owner.host;
    const listener = { ...owner, accept };
    this.#hosts.set(site, owner.host);
    this.#listeners.set(site, listener);
    const close = () => {
      if (this.#listeners.get(site) === listener) this.#listeners.delete(site);
    };
    owner.host.onEnd(close);
    return close;
  }

  /** Connects through `uplink`, or inside the data center if that is null. */
  async connect(
    client: Owner,
    uplink: Uplink | null,
    address: string,
    signal?: AbortSignal,
  ): Promise<Socket> {
    const wait = (ms: number) => new Promise<void>((resolve) => void client.process.after(ms, resolve));
    for (let retries = 0; retries <= synRetriesMax && !signal?.aborted; retries++) {
      const route = this.#route(client, uplink, address);
      if (route.carry(true, 0) !== 'arrives' || route.carry(false, 0) !== 'arrives') {
        await wait(synRetryMs * 2 ** retries);
        continue;
      }
      await wait(2 * route.delayMs());
      const listener = this.#listeners.get(address);
      if (listener === undefined) throw systemError('ECONNREFUSED');
      const [near, far] = Socket.pair(this.#clock, client, listener, route);
      listener.process.after(0, () => listener.accept(far));
      return near;
    }
    throw systemError('ETIMEDOUT');
  }

  #route(client: Owner, uplink: Uplink | null, address: string): Route {
    const isReached = () => {
      const host = this.#hosts.get(address);
      return host?.site === address && host.powered && !this.unreachable.has(host);
    };
    return (
      uplink?.route(() => this.isServersLinkUp && isReached()) ?? {
        seenAddress: client.host.site,
        delayMs: () => lanDelayMs,
        carry: () => (isReached() ? 'arrives' : 'lost'),
      }
    );
  }
}
