/**
 * The results of catalog queries for DNS. Each query asks a server, unless queries are frequent: then one call confirms all results
 * in use. A result that was not confirmed recently is not current, whatever the reason, so no failure can go unnoticed.
 */

import { LRUCache } from 'lru-cache';
import { isExpected } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { CatalogAnswer, CatalogQuery, CatalogRows, ReadOptions, Rpc } from '../../proto/rpc.ts';
import { Admission } from '../../proto/slices/admission.ts';
import { catalogRows } from '../reads/catalog-rows.ts';
import { currentVersions } from '../reads/versions.ts';
import { Views } from '../reads/views.ts';
import { QueryRate } from './query-rate.ts';

export interface ResultCacheOptions {
  readonly clock: Clock;
  readonly rpc: Rpc;
  /** The settings of the current configuration. */
  settings(): { readonly allowStale: boolean; readonly maxStaleMs: number };
}

export interface Read<Item> {
  readonly items: readonly Item[];
  /** False if the server has no leader, or if none answered and the items are from an earlier read. */
  readonly current: boolean;
  /** No server answered, so what the items lack may exist. */
  readonly isUnconfirmed?: boolean;
  /** For `reuse`. Present while queries are frequent. */
  readonly lease?: Lease;
}

/** Permission to use one version of a result without asking a server. */
export interface Lease extends Pick<CatalogAnswer, 'epoch' | 'index' | 'rights'> {
  readonly query: CatalogQuery;
  untilMs: number;
  usedMs: number;
  /** When the last call was sent that returned this version. */
  confirmedMs: number;
}

interface Entry<Item = unknown> extends Read<Item>, Pick<CatalogAnswer, 'logId' | 'offset'> {
  readonly lease: Lease;
}

/** Resolvers wait for 1 to 5 s. */
const callTimeoutMs = 2_000;
/** If the cache has an answer, it is used when no server has answered within this time. */
const cachedAfterMs = 250;
/** Queries that this agent has at the servers at one time. A server handles all that arrive together in one turn. */
const callsMax = 64;
/** A proxy that starts asks for hundreds of names at once. Further queries are answered from the cache, or fail. */
const waitingMax = 512;
/** Limit for cached nodes and instances, of some hundred bytes each. */
export const itemsMax = 50_000;
const emptyResultsMax = 2_000;
/** Leases are renewed at this interval while they were used within `inUseMs`. Fifty renewals cost about as much as one read. */
const renewMs = 200;
const inUseMs = 10_000;
const renewedMax = 10_000;
/** Counted from sending the call, so that a delayed answer cannot extend it. */
const leaseMs = 500;

export class ResultCache {
  readonly #options: ResultCacheOptions;
  readonly #views: Views<CatalogRows>;
  readonly #rate: QueryRate;
  readonly #admission: Admission;
  readonly #calls = new Map<string, Promise<Read<unknown>>>();
  readonly #results = new LRUCache<string, Entry>({
    maxSize: itemsMax,
    // A larger answer replaces all others: it is the most expensive one to read again.
    sizeCalculation: ({ items }) => Math.min(itemsMax, items.length),
  });
  /** Separate, so that queries for random names do not displace what the agent needs without servers. */
  readonly #emptyResults = new LRUCache<string, Entry>({ max: emptyResultsMax });
  readonly #inUse = new Set<Lease>();
  #isRenewing = false;

  constructor(options: ResultCacheOptions) {
    this.#options = options;
    this.#views = new Views(options.clock, catalogRows);
    this.#admission = new Admission(options.clock, callsMax, waitingMax, callTimeoutMs);
    this.#rate = new QueryRate(options.clock);
  }

  /** `key` is equal for equal `query` and `select`. Rejects with TOO_MANY_READS or the error of the servers if no earlier result may be used. */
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
      // The cache is for unreachable servers, not for a token that they have rejected.
      const onError = (error: unknown) =>
        isExpected(error, 'TOKEN_UNKNOWN') ? reject(error) : resolve(cached);
      call.then(resolve, onError).finally(() => timer.cancel());
    });
  }

  /** Counts a query, and returns whether the result of this lease may answer it. */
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

  /** Equal queries at the same time are sent once. */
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
    // A server that is cut off may know less than the one that this agent used before.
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
    // Among thousands of names, the next query for this one may come after its lease has ended. Random names do not come again.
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
      // A read in the meantime may have ended the lease.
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
