/**
 * Resolves the names of servers and proxies for each connection, and falls back to the addresses that last
 * worked.
 */
import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { LRUCache } from 'lru-cache';
import type { Clock } from '../runtime/host.ts';
import { hostClock } from '../runtime/host-clock.ts';
import { sleep } from '../runtime/tasks/notifier.ts';
import { sharePending } from '../runtime/tasks/share-pending.ts';

export type Addresses = readonly LookupAddress[];
export type Lookup = (name: string) => Promise<Addresses>;

/**
 * How long to wait for DNS if an earlier address is known. The system waits 5 s for each name server that is
 * down.
 */
const patienceMs = 2_000;

export class Names {
  readonly #lookup: Lookup;
  readonly #clock: Clock;
  readonly #lastGood = new LRUCache<string, Addresses>({ max: 64 });
  readonly #turns = new LRUCache<string, number>({ max: 64 });

  constructor(find: Lookup = (name) => lookup(name, { all: true }), clock = hostClock()) {
    this.#clock = clock;
    this.#lookup = sharePending(find);
  }

  /**
   * Returns the addresses of a name, or rejects with the error of the lookup. Each call begins with another
   * address, so that a server that accepts connections but hangs does not get all attempts.
   */
  async resolve(name: string): Promise<Addresses> {
    const known = this.#lastGood.get(name);
    const found = this.#lookup(name);
    const addresses = await (known === undefined
      ? found
      : Promise.race([found.catch(() => known), sleep(this.#clock, patienceMs).then(() => known)]));
    const turn = this.#turns.get(name) ?? 0;
    this.#turns.set(name, turn + 1);
    const first = turn % addresses.length;
    return [...addresses.slice(first), ...addresses.slice(0, first)];
  }

  /** Call this when a connection to one of these addresses has reached a server. */
  keep(name: string, addresses: Addresses): void {
    this.#lastGood.set(name, addresses);
  }
}
