/**
 * Reads what DNS answers need from the catalog, and caches it. Without a reachable server the agent answers from
 * the cache. Names that the catalog does not have are not cached, so that queries for random names need no memory.
 */

import { LRUCache } from 'lru-cache';
import { ExpectedError, isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { CatalogQuery, CatalogRows, Rpc } from '../../proto/rpc.ts';
import type { CheckRow } from '../../proto/schema/catalog.ts';
import { discoveryStatus, type PendingStatus } from '../../proto/schema/consul-status.ts';

export interface NodeRecord {
  readonly name: string;
  readonly address: string;
  readonly meta: Readonly<Record<string, string>>;
}

/** An instance of a service that is not critical. */
export interface Instance {
  readonly id: string;
  readonly node: string;
  readonly nodeAddress: string;
  /** '' if the service has the address of its node. */
  readonly address: string;
  readonly port: number;
  /** In lower case. */
  readonly tags: readonly string[];
  readonly weight: number;
  readonly passing: boolean;
}

export interface CatalogReaderOptions {
  readonly clock: Clock;
  readonly rpc: Rpc;
  /** The settings of the current configuration. */
  settings(): {
    readonly allowStale: boolean;
    readonly maxStaleMs: number;
    readonly pendingStatus: PendingStatus;
  };
}

export interface Read<Item> {
  readonly items: readonly Item[];
  /** False if the server has no leader, or if none answered and the items are from an earlier read. */
  readonly current: boolean;
}

interface CacheEntry extends Read<unknown> {
  /** Event log of the server, and its last offset. */
  readonly logId: string;
  readonly offset: number;
  readonly atMs: number;
}

/** Resolvers wait for 1 to 5 s. */
const callTimeoutMs = 2_000;
/** If the cache has an answer, it is used when no server has answered within this time. */
const cachedAfterMs = 250;
/** Limit for pending queries to the servers. Further queries are answered from the cache, or fail. */
const callsMax = 64;
/** Limit for cached nodes and instances, of some hundred bytes each. */
const itemsMax = 20_000;
/**
 * A large answer is used again for some time, so that many queries for a service with thousands of instances do not need all
 * of the processor: 1 ms for 20 items, which takes about 0.1 ms to read.
 */
const reuseMsPerItem = 1 / 20;

export class CatalogReader {
  readonly #options: CatalogReaderOptions;
  readonly #calls = new Map<string, Promise<Read<unknown>>>();
  readonly #cache = new LRUCache<string, CacheEntry>({
    maxSize: itemsMax,
    // A larger answer replaces all others: it is the most expensive one to read again.
    sizeCalculation: ({ items }) => Math.min(itemsMax, items.length),
  });

  constructor(options: CatalogReaderOptions) {
    this.#options = options;
  }

  /** Instances with any status but critical, in the order of the catalog. */
  service(name: string): Promise<Read<Instance>> {
    const { pendingStatus } = this.#options.settings();
    return this.#read({ of: 'service', name }, (rows) => instancesOf(rows, pendingStatus));
  }

  /** The node, or nothing. */
  node(node: string): Promise<Read<NodeRecord>> {
    return this.#read({ of: 'node', node }, ({ nodes }) =>
      nodes.map(({ name, address, meta }) => ({ name, address, meta: meta ?? {} })),
    );
  }

  /** Names without the domain of the nodes and services with this address: `web-1.node.dc1`. */
  namesOf(address: string, datacenter: string): Promise<Read<string>> {
    return this.#read({ of: 'address', address }, ({ nodes, services }) => [
      ...nodes.map(({ name }) => `${name}.node.${datacenter}`),
      ...new Set(services.map(({ name }) => `${name}.service.${datacenter}`)),
    ]);
  }

  async #read<Item>(query: CatalogQuery, select: (rows: CatalogRows) => Item[]): Promise<Read<Item>> {
    const { clock, settings } = this.#options;
    const { allowStale, maxStaleMs } = settings();
    const key = JSON.stringify(query);
    const entry = this.#cache.get(key) as (CacheEntry & { items: readonly Item[] }) | undefined;
    const ageMs = entry === undefined ? Number.POSITIVE_INFINITY : clock.nowMs() - entry.atMs;
    if (entry !== undefined && ageMs < entry.items.length * reuseMsPerItem) {
      return { items: entry.items, current: entry.current };
    }
    const call = this.#call(key, query, select);
    if (entry === undefined || !allowStale || ageMs > maxStaleMs) return call;
    const cached = { items: entry.items, current: false };
    return new Promise((resolve, reject) => {
      const timer = clock.after(cachedAfterMs, () => resolve(cached));
      // The cache is for unreachable servers, not for a token that they have rejected.
      const onError = (error: unknown) =>
        isExpected(error, 'TOKEN_UNKNOWN') ? reject(error) : resolve(cached);
      call.then(resolve, onError).finally(() => timer.cancel());
    });
  }

  /** Equal queries at the same time are sent once. */
  #call<Item>(key: string, query: CatalogQuery, select: (rows: CatalogRows) => Item[]): Promise<Read<Item>> {
    const pending = this.#calls.get(key);
    if (pending !== undefined) return pending as Promise<Read<Item>>;
    if (this.#calls.size >= callsMax) return Promise.reject(new ExpectedError('BUSY'));
    const { clock, rpc, settings } = this.#options;
    const { allowStale, maxStaleMs } = settings();
    const mode = allowStale ? 'stale' : 'default';
    const params = { query, mode, maxStaleMs: allowStale ? maxStaleMs : null } as const;
    const call = rpc
      .call('catalog.query', params, { timeoutMs: callTimeoutMs })
      .then(({ rows, knownLeader: current, logId, offset }) => {
        const cached = this.#cache.get(key);
        // A server that is cut off may know less than the one that this agent used before.
        if (!current && cached?.logId === logId && cached.offset > offset) {
          return { items: cached.items as readonly Item[], current };
        }
        const entry = { items: select(rows), current, logId, offset, atMs: clock.nowMs() };
        if (entry.items.length === 0) this.#cache.delete(key);
        else this.#cache.set(key, entry);
        return entry;
      })
      .finally(() => this.#calls.delete(key));
    this.#calls.set(key, call);
    return call;
  }
}

function instancesOf({ nodes, services, checks }: CatalogRows, pending: PendingStatus): Instance[] {
  const nodeByName = new Map(nodes.map((node) => [node.name, node]));
  const checksByNode = new Map<string, CheckRow[]>();
  for (const check of checks) {
    const others = checksByNode.get(check.node);
    if (others === undefined) checksByNode.set(check.node, [check]);
    else others.push(check);
  }
  return services.flatMap((service) => {
    const node = nodeByName.get(service.node);
    const statuses = (checksByNode.get(service.node) ?? [])
      .filter(({ serviceId }) => serviceId === '' || serviceId === service.id)
      .map((check) => discoveryStatus(check, pending));
    if (node === undefined || statuses.includes('critical')) return [];
    const passing = statuses.every((status) => status === 'passing');
    return {
      id: service.id,
      node: node.name,
      nodeAddress: node.address,
      address: service.address,
      port: service.port,
      tags: service.tags.map((tag) => tag.toLowerCase()),
      weight: passing ? service.weights.passing : service.weights.warning,
      passing,
    };
  });
}
