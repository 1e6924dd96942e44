/**
 * Reads the catalog, keys and sessions with Consul's consistency modes and blocking queries (`?stale`,
 * `?consistent`, `?index=`, `?wait=`). Every response also carries the offset of the last event that its rows
 * reflect, so a client that follows the event log from that offset misses nothing.
 */

import { anonymousId } from '../../../../proto/acl/access.ts';
import { allRows, type ReadTable, wholeService } from '../../../../proto/acl/read-rights.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type {
  CatalogAnswer,
  CatalogQuery,
  CatalogRows,
  ReadMetadata,
  ReadMode,
  ReadOptions,
} from '../../../../proto/rpc/rpc.ts';
import type { Random } from '../../../../proto/runtime/host.ts';
import { Admission } from '../../../../proto/runtime/slices/admission.ts';
import { runStep } from '../../../../proto/runtime/slices/scheduler.ts';
import { catalogRows } from '../../../link/reads/catalog-rows.ts';
import { type Answer, type Blocking, type Query, TableReader } from '../../../link/reads/table-reader.ts';
import type { HttpContext } from '../context.ts';
import { encodeJson } from '../json/encode-json.ts';
import type { JsonBody } from '../json/json-body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, type Headers, json } from '../response.ts';
import { ResponseCache } from './response-cache.ts';

/**
 * A response with at least this many rows counts as large. Only `largeBodiesMax` large responses are encoded
 * at a time, because encoding more at once would use more memory and delay every one of them.
 */
const manyRows = 2_000;
const largeBodiesMax = 4;
const largeBodiesWaitingMax = 1_024;

export class CatalogReader {
  readonly #context: HttpContext;
  readonly #table: TableReader<'catalog'>;
  readonly #responses: ResponseCache;
  readonly #largeBodies: Admission;
  /**
   * The Raft index at which each rows object was first seen. The response cache uses this index as the
   * version of a body. When the index of a query rises but its rows do not change, the rows object stays the
   * same, and so the cached body stays valid.
   */
  readonly #firstIndexes = new WeakMap<CatalogRows, number>();

  constructor(context: HttpContext) {
    this.#context = context;
    this.#table = new TableReader('catalog', context);
    this.#responses = new ResponseCache(context.clock);
    this.#largeBodies = new Admission(context.clock, largeBodiesMax, largeBodiesWaitingMax);
  }

  /** Reads catalog rows, as a blocking query if the request asks for that. See `readTable`. */
  read(request: ApiRequest, query: CatalogQuery, digestOf?: Blocking<CatalogAnswer>['digestOf']) {
    return readTable(this.#table, request, this.#context, query, digestOf);
  }

  /**
   * Reads catalog rows and responds with `toJson(rows)` as the body. Equal requests with equal rights share
   * one cached body, so `toJson` may depend only on the rows, the request's parameters and `pending_status`.
   * With `?near`, the cached order may be a few seconds old.
   */
  async respond<Body>(
    request: ApiRequest,
    query: CatalogQuery,
    toJson: (rows: CatalogRows) => Body | Promise<Body>,
  ): Promise<ApiResponse<Body>> {
    const isCached = isCacheable(request);
    const answer = await this.read(request, query, (found) => {
      // The blocking query returns only when this digest changes. An empty list of checks gets a new index
      // when its
      // node or service is removed, so give empty results a constant digest to keep the query blocking.
      if (!isCached || !showsPart(request, query, found))
        return catalogRows.count(found.rows) === 0 ? '' : undefined;
      return this.#responses
        .get(cacheKey(request, found), this.#versionOf(found), () => this.encode(request, found.rows, toJson))
        .then((body) => body.digest());
    });
    const { rows, headers } = answer;
    if (!isCached) return json<Body>(await this.encode(request, rows, toJson), headers);
    const key = cacheKey(request, answer);
    const version = this.#versionOf(answer);
    const isHit = request.sharedFlag('cached') && this.#responses.has(key, version);
    const body = await this.#responses.get(key, version, () => this.encode(request, rows, toJson));
    return json<Body>(body, isHit ? { ...headers, 'X-Cache': 'HIT', Age: '0' } : headers);
  }

  /** Reads additional rows for the same response. Never blocks. */
  readMore(request: ApiRequest, query: CatalogQuery): Promise<CatalogAnswer> {
    return this.#table.query(request, query, readOptions(request));
  }

  /**
   * Encodes a response body in time slices. A large response may have to wait for its turn, or is rejected
   * with TOO_MANY_READS.
   */
  encode(request: ApiRequest, rows: CatalogRows, toJson: (rows: CatalogRows) => unknown): Promise<JsonBody> {
    const { clock } = this.#context;
    const encode = async () =>
      encodeJson(clock, await runStep(clock, () => toJson(rows)), request.sharedFlag('pretty'));
    return catalogRows.count(rows) < manyRows ? encode() : this.#largeBodies.run(1, encode);
  }

  #versionOf({ epoch, index, rows }: CatalogAnswer): string {
    if (!this.#firstIndexes.has(rows)) this.#firstIndexes.set(rows, index);
    return `${epoch} ${this.#firstIndexes.get(rows)} ${this.#context.config().pendingStatus}`;
  }
}

/**
 * Runs a read with the request's consistency mode, and adds Consul's response headers. With `?index=`, the
 * read blocks until the result has a higher index and, if `digestOf` is given, also a different digest than
 * at that index.
 */
export async function readTable<Table extends ReadTable>(
  table: TableReader<Table>,
  request: ApiRequest,
  context: Pick<HttpContext, 'facts' | 'random'>,
  query: Query<Table>,
  digestOf?: Blocking<Answer<Table>>['digestOf'],
): Promise<Answer<Table> & { headers: Headers }> {
  const options = readOptions(request);
  const index = blockingIndex(request);
  const answer =
    index === 0n
      ? await table.query(request, query, options)
      : await table.block(request, query, options, {
          index,
          waitMs: blockingWaitMs(request, context.random),
          digestOf,
        });
  const headers = readHeaders(answer, options.mode, request);
  if (!answer.isFiltered || request.access.accessorId === anonymousId) return { headers, ...answer };
  return { ...answer, headers: { ...headers, 'X-Consul-Results-Filtered-By-ACLs': 'true' } };
}

/**
 * Query parameters that only control how the rows are read. They do not change the response body for a given
 * index.
 */
const readParams: ReadonlySet<string> = new Set([
  ...['index', 'wait', 'token', 'stale', 'consistent', 'leader', 'cached', 'max_stale', 'dc'],
]);

/** Parameters that select a part of the rows. */
const selectionParams = ['passing', 'tag', 'filter', 'node-meta'];
const cachedParams: ReadonlySet<string> = new Set([...readParams, ...selectionParams, 'near']);

/**
 * Whether the response shows only part of the query's rows, because of filter parameters or ACLs. Such a
 * response can stay the same although the rows change.
 */
function showsPart(request: ApiRequest, query: CatalogQuery, { rights }: CatalogAnswer): boolean {
  if (selectionParams.some((name) => request.has(name))) return true;
  // A blocking query on `/v1/catalog/services` must return at every change, even if its body stays the same:
  // some clients take a new index there as the sign that a service instance has changed.
  return query.of !== 'serviceNames' && rights !== allRows && rights !== wholeService;
}

/**
 * Whether the response may be cached. A request with a parameter outside `cachedParams` is not cached,
 * because its response may depend on more than the catalog rows that it reads.
 */
function isCacheable({ query }: ApiRequest): boolean {
  return [...query.keys()].every((name) => cachedParams.has(name));
}

/**
 * Builds the key for the response cache. The key contains the ACL rights with which the server filtered the
 * rows, and not this agent's cached copy of the token's rights, which may be outdated.
 */
function cacheKey({ path, query, access, isReadOnly }: ApiRequest, { rights }: CatalogAnswer): string {
  // Who may write a node also sees the secrets in the definitions of its checks.
  const writer = !isReadOnly && access.allowsAny('node:write') ? `writer:${access.accessorId}` : '';
  // Encode the path, because a decoded path can contain `?` and could then collide with another key.
  let key = `${rights} ${writer} ${encodeURIComponent(path)}`;
  for (const [name, value] of query) {
    if (readParams.has(name)) continue;
    key += `?${name}=${encodeURIComponent(value)}`;
  }
  return key;
}

export function readOptions(request: ApiRequest): ReadOptions {
  const maxStaleMs = request.sharedDurationMs('max_stale', (value) => `Invalid max_stale value "${value}"`);
  const stale = request.sharedFlag('stale') || maxStaleMs !== null;
  const consistent = request.sharedFlag('consistent');
  const conflict = stale ? 'stale' : request.sharedFlag('cached') ? 'cached' : '';
  if (consistent && conflict !== '') {
    const message = `Cannot specify ?${conflict} with ?consistent, conflicting semantics.`;
    throw new ExpectedError('BAD_REQUEST', message);
  }
  const mode = consistent ? 'consistent' : stale ? 'stale' : 'default';
  return { mode, maxStaleMs };
}

/** Parses `?index=`, an unsigned 64-bit number. Returns 0 if the query does not block. */
export function blockingIndex(request: ApiRequest): bigint {
  if (request.get('index') === '') return 0n;
  const index = request.uint64('index', () => 'Invalid index')!;
  // Called only to validate `?wait=`.
  request.waitMs();
  return index;
}

const effectiveConsistency: Readonly<Record<ReadMode, string>> = {
  default: 'leader',
  consistent: 'consistent',
  stale: 'stale',
};

/**
 * Returns how long a blocking query waits. As in Consul, it adds a random jitter of up to 1/16, so that many
 * queries do not end at once.
 */
export function blockingWaitMs(request: ApiRequest, random: Random): number {
  return request.waitMs() * (1 + random.unit() / 16);
}

export function readHeaders(metadata: ReadMetadata, mode: ReadMode, request: ApiRequest): Headers {
  return {
    'X-Consul-Index': String(Math.max(1, metadata.index)),
    'X-Consul-KnownLeader': String(metadata.knownLeader),
    'X-Consul-LastContact': mode === 'stale' ? String(Math.round(metadata.lastContactMs)) : '0',
    'X-Consul-Effective-Consistency': effectiveConsistency[mode],
    // The answer may come from a cache that callers with a token share.
    'X-Rollcall-Offset': String(request.access.hasCredentials ? metadata.offset : 0),
    'X-Rollcall-Log': metadata.logId,
    ...(request.sharedFlag('cached') ? { 'X-Cache': 'MISS' } : {}),
  };
}
