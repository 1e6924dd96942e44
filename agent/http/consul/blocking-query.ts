/**
 * Reads the catalog with Consul's consistency modes and blocking queries (`?stale`, `?consistent`, `?index=`, `?wait=`). Every response also
 * has the offset of the last event that its rows include: a client that follows the event log from there misses nothing.
 */
import { anonymousId } from '../../../proto/acl/access.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Clock, Random } from '../../../proto/host.ts';
import { sleep } from '../../../proto/notifier.ts';
import type { CatalogQuery, CatalogRows, ReadMetadata, ReadMode } from '../../../proto/rpc.ts';
import { parseDuration } from '../../../proto/text/duration.ts';
import { filterRows } from '../../acl/filter-rows.ts';
import { error500 } from '../consul-errors.ts';
import type { HttpContext } from '../context.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, type Headers, json } from '../response.ts';
import { BlockingQueryWaiters, type CatalogAnswer } from './blocking-query-waiters.ts';
import { ResponseCache } from './response-cache.ts';

/** Delay after a repeated query whose result has not changed. */
const repeatMs = 100;

export interface ReadOptions {
  readonly mode: ReadMode;
  readonly maxStaleMs: number | null;
}

/** Returns a text that is equal for answers with equal responses, or undefined if each new index counts as a change. */
type DigestOf = (answer: CatalogAnswer) => Promise<string> | string | undefined;

export class CatalogReader {
  readonly #context: HttpContext;
  readonly #waiters: BlockingQueryWaiters;
  readonly #responses: ResponseCache;
  /** Queries of this turn of the event loop; they are sent at its end. */
  #turn: { readonly end: Promise<void>; readonly answers: Map<string, Promise<CatalogAnswer>> } | null = null;

  constructor(context: HttpContext) {
    this.#context = context;
    this.#waiters = new BlockingQueryWaiters(context);
    this.#responses = new ResponseCache(context.clock);
  }

  get clock(): Clock {
    return this.#context.clock;
  }

  /** Blocks while the index is not higher than `?index=`, and while `digestOf` returns the same as at that index. */
  async read(
    request: ApiRequest,
    query: CatalogQuery,
    digestOf?: DigestOf,
  ): Promise<CatalogAnswer & { headers: Headers }> {
    const options = readOptions(request);
    this.checkDatacenter(request);
    const index = blockingIndex(request);
    const answer =
      index === 0n
        ? await this.#query(query, options)
        : await this.#block(request, query, options, index, digestOf);
    if (index !== 0n) await request.renewAccess();
    const rows = filterRows(request.access, query, answer.rows);
    const headers = readHeaders(answer, options.mode, request);
    if (rows === answer.rows || request.access.accessorId === anonymousId)
      return { headers, ...answer, rows };
    return { ...answer, rows, headers: { ...headers, 'X-Consul-Results-Filtered-By-ACLs': 'true' } };
  }

  /**
   * Like `read`, with `toJson(rows)` as the body. Equal requests with equal rights share the encoded body, so `toJson` may use only the rows,
   * the parameters of the request, its `access`, and `pending_status`. The order of `near` may be some seconds old.
   */
  async respond<Body>(
    request: ApiRequest,
    query: CatalogQuery,
    toJson: (rows: CatalogRows) => Body | Promise<Body>,
  ): Promise<ApiResponse<Body>> {
    const isCached = isCacheable(request);
    const answer = await this.read(request, query, (found) => {
      // An empty list of checks gets a new index when its node or service is removed.
      if (!isCached || !showsPart(request, query)) return isEmpty(found.rows) ? '' : undefined;
      const makeValue = () => toJson(filterRows(request.access, query, found.rows));
      return this.#responses
        .get(cacheKey(request), this.#versionOf(found), makeValue)
        .then((body) => body.digest());
    });
    const { rows, headers } = answer;
    if (!isCached) return json(await toJson(rows), headers);
    const key = cacheKey(request);
    const version = this.#versionOf(answer);
    const isHit = request.has('cached') && this.#responses.has(key, version);
    const body = await this.#responses.get(key, version, () => toJson(rows));
    return json<Body>(body, isHit ? { ...headers, 'X-Cache': 'HIT', Age: '0' } : headers);
  }

  /** Additional rows for the same response. Never blocks. */
  async readMore(request: ApiRequest, query: CatalogQuery): Promise<CatalogAnswer> {
    const answer = await this.#query(query, readOptions(request));
    return { ...answer, rows: filterRows(request.access, query, answer.rows) };
  }

  /** `?dc=` */
  checkDatacenter(request: ApiRequest): void {
    this.rejectOtherDatacenter(request.get('dc'));
  }

  rejectOtherDatacenter(name: string): void {
    if (name === '' || name === this.#context.facts.datacenter) return;
    throw error500('No path to datacenter', 'NOT_FOUND');
  }

  #versionOf({ logId, index }: CatalogAnswer): string {
    return `${logId} ${index} ${this.#context.config().pendingStatus}`;
  }

  /** Equal queries of one turn of the event loop share one call. A later query needs its own, or it could miss a change before it. */
  #query(query: CatalogQuery, { mode, maxStaleMs }: ReadOptions): Promise<CatalogAnswer> {
    const turn = this.#turn ?? this.#startTurn();
    const key = JSON.stringify([query, mode, maxStaleMs]);
    const shared = turn.answers.get(key);
    if (shared !== undefined) return shared;
    const answer = turn.end.then(() => this.#context.rpc.call('catalog.query', { query, mode, maxStaleMs }));
    turn.answers.set(key, answer);
    return answer;
  }

  #startTurn() {
    const end = new Promise<void>((resolve) => {
      setImmediate(() => {
        this.#turn = null;
        resolve();
      });
    });
    this.#turn = { end, answers: new Map() };
    return this.#turn;
  }

  async #block(
    request: ApiRequest,
    query: CatalogQuery,
    options: ReadOptions,
    index: bigint,
    digestOf: DigestOf | undefined,
  ): Promise<CatalogAnswer> {
    const { clock, random } = this.#context;
    const endMs = clock.nowMs() + blockingWaitMs(request, random);
    let indexBefore = 0;
    let clientDigest: string | undefined;
    let answer = await this.#query(query, options);
    for (;;) {
      const leftMs = endMs - clock.nowMs();
      if (leftMs <= 0 || request.signal.aborted) return answer;
      if (BigInt(answer.index) === index) clientDigest ??= await digestOf?.(answer);
      if (BigInt(answer.index) > index) {
        if (clientDigest === undefined) return answer;
        // The token may have got the right to read the changed rows.
        await request.renewAccess();
        if (clientDigest !== (await digestOf?.(answer))) return answer;
      }
      // A stale read can be older than the last reported change: without a delay, it would be repeated all the time.
      if (answer.index === indexBefore) await sleep(clock, Math.min(leftMs, repeatMs), request.signal);
      indexBefore = answer.index;
      const sent = await this.#waiters.waitForChange(query, answer.index, leftMs, request.signal);
      // A change with a higher index than the leader's answer was committed during this request, so it may come from a follower.
      const isUsable = sent?.knownLeader && options.mode !== 'consistent' && options.maxStaleMs === null;
      answer = isUsable ? sent : await this.#query(query, options);
    }
  }
}

/** Parameters that do not change the body for the same index. */
const readParams: ReadonlySet<string> = new Set([
  ...['index', 'wait', 'token', 'stale', 'consistent', 'leader', 'cached', 'max_stale', 'dc'],
]);

/** Parameters that select a part of the rows. */
const selectionParams = ['passing', 'tag', 'filter', 'node-meta'];
const cachedParams: ReadonlySet<string> = new Set([...readParams, ...selectionParams, 'near']);

/** Whether the response can stay the same although the rows of its query change. */
function showsPart(request: ApiRequest, query: CatalogQuery): boolean {
  if (selectionParams.some((name) => request.has(name))) return true;
  // Some clients take a new index of `catalog/services` as the sign that any instance has changed.
  return query.of !== 'services' && !request.access.readsAll;
}

function isEmpty({ nodes, services, checks }: CatalogRows): boolean {
  return nodes.length + services.length + checks.length === 0;
}

/** With other parameters, the response may depend on more than the rows of its query. */
function isCacheable({ query }: ApiRequest): boolean {
  return [...query.keys()].every((name) => cachedParams.has(name));
}

function cacheKey({ path, query, access }: ApiRequest): string {
  // The decoded path can contain `?`.
  let key = `${access.rightsKey} ${encodeURIComponent(path)}`;
  for (const [name, value] of query) {
    if (readParams.has(name)) continue;
    key += `?${name}=${encodeURIComponent(value)}`;
  }
  return key;
}

export function readOptions(request: ApiRequest): ReadOptions {
  const maxStale = request.get('max_stale');
  const stale = request.has('stale') || maxStale !== '';
  const consistent = request.has('consistent');
  const conflict = stale ? 'stale' : request.has('cached') ? 'cached' : '';
  if (consistent && conflict !== '') {
    const message = `Cannot specify ?${conflict} with ?consistent, conflicting semantics.`;
    throw new ExpectedError('BAD_REQUEST', message);
  }
  const parsed = maxStale === '' ? null : parseDuration(maxStale);
  if (parsed?.ok === false) throw new ExpectedError('BAD_REQUEST', `Invalid max_stale value "${maxStale}"`);
  const mode = consistent ? 'consistent' : stale ? 'stale' : 'default';
  return { mode, maxStaleMs: parsed?.ok ? parsed.ms : null };
}

/** `?index=`, an unsigned 64-bit number. 0: the query does not block. */
export function blockingIndex(request: ApiRequest): bigint {
  const value = request.get('index');
  if (value === '') return 0n;
  if (!/^\d{1,20}$/.test(value)) throw new ExpectedError('BAD_REQUEST', 'Invalid index');
  // Throws if `wait` is wrong.
  request.waitMs();
  return BigInt(value);
}

const effectiveConsistency: Readonly<Record<ReadMode, string>> = {
  default: 'leader',
  consistent: 'consistent',
  stale: 'stale',
};

/** As in Consul, up to a sixteenth of the wait is added, so that many queries do not end at once. */
export function blockingWaitMs(request: ApiRequest, random: Random): number {
  return request.waitMs() * (1 + random.unit() / 16);
}

export function readHeaders(metadata: ReadMetadata, mode: ReadMode, request: ApiRequest): Headers {
  return {
    'X-Consul-Index': String(Math.max(1, metadata.index)),
    'X-Consul-KnownLeader': String(metadata.knownLeader),
    'X-Consul-LastContact': mode === 'stale' ? String(Math.round(metadata.lastContactMs)) : '0',
    'X-Consul-Effective-Consistency': effectiveConsistency[mode],
    'X-Rollcall-Offset': String(metadata.offset),
    'X-Rollcall-Log': metadata.logId,
    ...(request.has('cached') ? { 'X-Cache': 'MISS' } : {}),
  };
}

/** Returns a test for the metadata of a node: every `node-meta=key:value` has to match. Null without `node-meta`. */
export function nodeMetaFilter(
  request: ApiRequest,
): ((row: { readonly meta: Readonly<Record<string, string>> | null }) => boolean) | null {
  const pairs = request.all('node-meta').map((pair) => {
    const [key = ''] = pair.split(':', 1);
    return [key, pair.slice(key.length + 1)] as const;
  });
  if (pairs.length === 0) return null;
  return ({ meta }) =>
    pairs.every(([key, value]) => meta !== null && Object.hasOwn(meta, key) && meta[key] === value);
}
