/**
 * Caches the results of catalog queries for DNS. Normally every DNS query asks a server. While DNS queries
 * are frequent, they are answered from the cache instead, and one periodic call to a server confirms that all
 * cached results in use are unchanged. A result that has not been confirmed recently is never treated as
 * current, so that no error in that call can leave outdated results in use unnoticed.
 */

import { LRUCache } from 'lru-cache';
import { isExpected } from '../../../proto/errors.ts';
import type { CatalogAnswer, CatalogQuery, CatalogRows, ReadOptions, Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { Admission } from '../../../proto/runtime/slices/admission.ts';
import { catalogRows } from '../../link/reads/catalog-rows.ts';
import { currentVersions } from '../../link/reads/versions.ts';
import { Views } from '../../link/reads/views.ts';
import { QueryRate } from './query-rate.ts';

export interface ResultCacheOptions {
  readonly clock: Clock;
  readonly rpc: Rpc;
  /** The settings of the current configuration. */
  settings(): { readonly allowStale: boolean; readonly maxStaleMs: number };
}

export interface Read<Item> {
  readonly items: readonly Item[];
  /**
   * Whether the items are up to date. False if the server has no leader, or if no server answered and the
   * items come from an earlier read.
   */
  readonly current: boolean;
  /** Set if no server answered. Something that is missing from the items may then still exist. */
  readonly isUnconfirmed?: boolean;
  /**
   * Says until when the items count as up to date; pass it to `reuse`. It is only set while DNS queries are
   * frequent.
   */
  readonly lease?: Lease;
}

/**
 * Permission to answer DNS queries from one cached version of a catalog result, without asking a server,
 * until `untilMs`.
 */
export interface Lease extends Pick<CatalogAnswer, 'epoch' | 'index' | 'rights'> {
  readonly query: CatalogQuery;
  untilMs: number;
  usedMs: number;
  /**
   * When the agent sent the last call in which a server confirmed that this version of the result is current.
   */
  confirmedMs: number;
}

interface Entry<Item = unknown> extends Read<Item>, Pick<CatalogAnswer, 'logId' | 'offset'> {
  readonly lease: Lease;
}

/** Timeout of a call to a server. It is short because DNS resolvers only wait for 1 to 5 s. */
const callTimeoutMs = 2_000;
/** How long to wait for a server before answering from the cache, if the cache has a result. */
const cachedAfterMs = 250;
/**
 * Maximum number of this agent's catalog queries in progress. A server handles all queries that arrive
 * together in one turn of its event loop.
 */
const callsMax = 64;
/**
 * Maximum number of catalog queries that wait for their turn; a starting proxy asks for hundreds of names at
 * once. Further queries are answered from the cache, or fail.
 */
const waitingMax = 512;
/** Maximum number of cached nodes and instances. Each takes a few hundred bytes. */
export const itemsMax = 50_000;
const emptyResultsMax = 2_000;
/**
 * How often the agent asks a server to confirm the cached results that were used within the last `inUseMs`.
 * Confirming fifty results costs about as much as reading one.
 */
const renewMs = 200;
const inUseMs = 10_000;
const renewedMax = 10_000;
/**
 * How long a cached result may be used after a server has confirmed it. The time counts from when the call
 * was sent, so that a delayed answer cannot extend it.
 */
const leaseMs = 500;

export class ResultCache {
  readonly #options: ResultCacheOptions;
  readonly #views: Views<CatalogRows>;
  readonly #rate: QueryRate;
  readonly #admission: Admission;
  readonly #calls = new Map<string, Promise<Read<unknown>>>();
  readonly #results = new LRUCache<string, Entry>({
    maxSize: itemsMax,
    // Cap the counted size, so that an oversized result evicts all other results instead of being rejected.
    // Keeping it is worth that, because it is the most expensive result to read again.
    sizeCalculation: ({ items }) => Math.min(itemsMax, items.length),
  });
  /**
   * Empty results have their own cache, so that queries for random names do not evict the results that the
   * agent needs when no server is available.
   */
  readonly #emptyResults = new LRUCache<string, Entry>({ max: emptyResultsMax });
  readonly #inUse = new Set<Lease>();
  #isRenewing = false;

  constructor(options: ResultCacheOptions) {
    this.#options = options;
    this.#views = new Views(options.clock, catalogRows);
    this.#admission = new Admission(options.clock, callsMax, waitingMax, callTimeoutMs);
    this.#rate = new QueryRate(options.clock);
  }

  /**
   * Returns the result of a catalog query, from a server or from the cache. `key` must identify the
   * combination of `query` and `select`. Rejects with TOO_MANY_READS or the servers' error if no cached
   * result may be used.
   */
  async read<Item>(
    key: string,
    query: CatalogQuery,
    select: (rows: CatalogRows) => Item[],
  ): Promise<Read<Item>> {
    const { clock, settings } = this.#options;
    const { allowStale, maxStaleMs } = settings();
    const entry = this.#entry<Item>(key);
    if (entry === undefined) this.#rate.add();
    else if (allowStale && this.reuse(entry.lease)) return entry;
    const call = this.#call(key, query, select);
    if (!entry?.items.length || !allowStale || clock.nowMs() - entry.lease.confirmedMs > maxStaleMs)
      return call;
    const cached = { items: entry.items, current: false, isUnconfirmed: true };
    return new Promise((resolve, reject) => {
      const timer = clock.after(cachedAfterMs, () => resolve(cached));
      // Fall back to the cache if the servers are unreachable, but not if they have rejected the token.
      const onError = (error: unknown) =>
        isExpected(error, 'TOKEN_UNKNOWN') ? reject(error) : resolve(cached);
      call.then(resolve, onError).finally(() => timer.cancel());
    });
  }

  /**
   * Counts a DNS query, and returns whether it may be answered from the cache. That is the case while queries
   * are frequent and the cached result's `lease` has not expired.
   */
  reuse(lease: Lease): boolean {
    const nowMs = this.#options.clock.nowMs();
    if (!this.#rate.add() || nowMs >= lease.untilMs) return false;
    this.#keepRenewing(lease, nowMs);
    return true;
  }

  #keepRenewing(lease: Lease, nowMs: number): void {
    lease.usedMs = nowMs;
    if (this.#inUse.size < renewedMax) this.#inUse.add(lease);
    if (!this.#isRenewing) void this.#renew();
  }

  #entry<Item>(key: string): Entry<Item> | undefined {
    return (this.#results.get(key) ?? this.#emptyResults.get(key)) as Entry<Item> | undefined;
  }

  #readOptions(): ReadOptions {
    const { allowStale, maxStaleMs } = this.#options.settings();
    return allowStale ? { mode: 'stale', maxStaleMs } : { mode: 'default', maxStaleMs: null };
  }

  /** Sends a catalog query to a server. Concurrent equal queries share one call. */
  #call<Item>(key: string, query: CatalogQuery, select: (rows: CatalogRows) => Item[]): Promise<Read<Item>> {
    const pending = this.#calls.get(key);
    if (pending !== undefined) return pending as Promise<Read<Item>>;
    const call = this.#admission
      .run(1, () => this.#load(key, query, select))
      .finally(() => this.#calls.delete(key));
    this.#calls.set(key, call);
    return call;
  }

  async #load<Item>(
    key: string,
    query: CatalogQuery,
    select: (rows: CatalogRows) => Item[],
  ): Promise<Read<Item>> {
    const { clock, rpc } = this.#options;
    const sentMs = clock.nowMs();
    const answer = await this.#views.read(key, (have) =>
      rpc.call('catalog.query', { query, have, ...this.#readOptions() }, { timeoutMs: callTimeoutMs }),
    );
    const { knownLeader: current, logId, offset, epoch, index, rights } = answer;
    const cached = this.#entry<Item>(key);
    if (cached !== undefined) cached.lease.untilMs = 0;
    // Keep the cached result if it is newer. A server that is cut off may know less than the server that this
    // agent used before.
    if (!current && cached?.logId === logId && cached.offset > offset)
      return { items: cached.items, current };
    const isSame = cached !== undefined && isSameVersion(cached.lease, answer);
    const items = isSame ? cached.items : select(answer.rows);
    const lease = isSame
      ? cached.lease
      : { query, epoch, index, rights, untilMs: 0, usedMs: 0, confirmedMs: 0 };
    const mayRepeat =
      items.length > 0 || (cached !== undefined && sentMs - cached.lease.confirmedMs <= inUseMs);
    this.#confirm(lease, sentMs, answer);
    // Have the periodic call confirm this result from now on. With thousands of names, the result could
    // otherwise expire before the next query for this name. An empty result is left out unless its name was
    // queried before, because queries for random names are never repeated.
    if (mayRepeat && this.#rate.isFrequent && this.#options.settings().allowStale && lease.untilMs > sentMs)
      this.#keepRenewing(lease, sentMs);
    this.#results.delete(key);
    this.#emptyResults.delete(key);
    (items.length > 0 ? this.#results : this.#emptyResults).set(key, {
      items,
      current,
      lease,
      logId,
      offset,
    });
    return { items, current };
  }

  #confirm(lease: Lease, sentMs: number, server: Pick<CatalogAnswer, 'knownLeader' | 'lastContactMs'>): void {
    const durationMs = Math.min(leaseMs, this.#options.settings().maxStaleMs - server.lastContactMs);
    lease.confirmedMs = sentMs;
    lease.untilMs = server.knownLeader ? sentMs + durationMs : 0;
  }

  async #renew(): Promise<void> {
    const { clock, rpc } = this.#options;
    const sentMs = clock.nowMs();
    for (const lease of this.#inUse) {
      const isUsed = this.#rate.isFrequent && sentMs - lease.usedMs <= inUseMs;
      if (lease.untilMs === 0 || !isUsed) this.#inUse.delete(lease);
    }
    this.#isRenewing = this.#inUse.size > 0;
    if (!this.#isRenewing) return;
    const leases = [...this.#inUse];
    const queries = leases.map(({ query }) => query);
    const versions = await currentVersions(rpc, 'catalog', queries, this.#readOptions());
    for (const [at, lease] of leases.entries()) {
      const version = versions[at];
      // Extend the validity of the cached result only if nothing has invalidated it during the call. Another
      // catalog read may have found a newer result meanwhile, and set `untilMs` to 0.
      const isValid = lease.untilMs !== 0 && version !== undefined && isSameVersion(lease, version);
      if (isValid) this.#confirm(lease, sentMs, version);
      else lease.untilMs = 0;
    }
    clock.after(renewMs, () => void this.#renew());
  }
}

function isSameVersion(
  lease: Lease,
  { epoch, index, rights }: Pick<Lease, 'epoch' | 'index' | 'rights'>,
): boolean {
  return lease.index === index && lease.epoch === epoch && lease.rights === rights;
}
