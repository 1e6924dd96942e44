/**
 * Reads the catalog, keys and sessions with Consul's consistency modes and blocking queries (`?stale`, `?consistent`, `?index=`, `?wait=`). Every response also
 * has the offset of the last event that its rows include: a client that follows the event log from there misses nothing.
 */

import { anonymousId } from '../../../proto/acl/access.ts';
import { allRows, type ReadTable, wholeService } from '../../../proto/acl/read-rights.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { Clock, Random } from '../../../proto/host.ts';
import type {
  CatalogAnswer,
  CatalogQuery,
  CatalogRows,
  ReadMetadata,
  ReadMode,
  ReadOptions,
} from '../../../proto/rpc.ts';
import { Admission } from '../../../proto/slices/admission.ts';
import { runStep } from '../../../proto/slices/scheduler.ts';
import { parseDuration } from '../../../proto/text/duration.ts';
import { catalogRows } from '../../reads/catalog-rows.ts';
import { type Answer, type Blocking, type Query, TableReader } from '../../reads/table-reader.ts';
import { error500 } from '../consul-errors.ts';
import type { HttpContext } from '../context.ts';
import { encodeJson } from '../json/encode-json.ts';
import type { JsonBody } from '../json/json-body.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, type Headers, json } from '../response.ts';
import { ResponseCache } from './response-cache.ts';

/** Few bodies with this many rows are made at a time: more would need more memory and all finish later. */
const manyRows = 2_000;
const largeBodiesMax = 4;
const largeBodiesWaitingMax = 1_024;

export class CatalogReader {
  readonly #context: HttpContext;
  readonly #table: TableReader<'catalog'>;
  readonly #responses: ResponseCache;
  readonly #largeBodies: Admission;
  /** A view keeps its rows while only its index rises. */
  readonly #firstIndexes = new WeakMap<CatalogRows, number>();

  constructor(context: HttpContext) {
    this.#context = context;
    this.#table = new TableReader('catalog', context);
    this.#responses = new ResponseCache(context.clock);
    this.#largeBodies = new Admission(context.clock, largeBodiesMax, largeBodiesWaitingMax);
  }

  get clock(): Clock {
    return this.#context.clock;
  }

  /** See `readTable`. */
  read(request: ApiRequest, query: CatalogQuery, digestOf?: Blocking<CatalogAnswer>['digestOf']) {
    return readTable(this.#table, request, this.#context, query, digestOf);
  }

  /**
   * Like `read`, with `toJson(rows)` as the body. Equal requests with equal rights share the encoded body, so `toJson` may use only the rows,
   * the parameters of the request, and `pending_status`. The order of `near` may be some seconds old.
   */
  async respond<Body>(
    request: ApiRequest,
    query: CatalogQuery,
    toJson: (rows: CatalogRows) => Body | Promise<Body>,
  ): Promise<ApiResponse<Body>> {
    const isCached = isCacheable(request);
    const answer = await this.read(request, query, (found) => {
      // An empty list of checks gets a new index when its node or service is removed.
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
    const isHit = request.has('cached') && this.#responses.has(key, version);
    const body = await this.#responses.get(key, version, () => this.encode(request, rows, toJson));
    return json<Body>(body, isHit ? { ...headers, 'X-Cache': 'HIT', Age: '0' } : headers);
  }

  /** Additional rows for the same response. Never blocks. */
  readMore(request: ApiRequest, query: CatalogQuery): Promise<CatalogAnswer> {
    return this.#table.query(request, query, readOptions(request));
  }

  /** `?dc=` */
  checkDatacenter(request: ApiRequest): void {
    this.rejectOtherDatacenter(request.get('dc'));
  }

  rejectOtherDatacenter(name: string): void {
    checkDatacenter(name, this.#context);
  }

  /** Makes a body in slices. With many rows it may wait, or reject with TOO_MANY_READS. */
  encode(request: ApiRequest, rows: CatalogRows, toJson: (rows: CatalogRows) => unknown): Promise<JsonBody> {
    const { clock } = this.#context;
    const encode = async () =>
      encodeJson(clock, await runStep(clock, () => toJson(rows)), request.has('pretty'));
    return catalogRows.count(rows) < manyRows ? encode() : this.#largeBodies.run(1, encode);
  }

  #versionOf({ epoch, index, rows }: CatalogAnswer): string {
    if (!this.#firstIndexes.has(rows)) this.#firstIndexes.set(rows, index);
    return `${epoch} ${this.#firstIndexes.get(rows)} ${this.#context.config().pendingStatus}`;
  }
}

/** Blocks while the index is not higher than `?index=`, and while `digestOf` returns the same as at that index. */
export async function readTable<Table extends ReadTable>(
  table: TableReader<Table>,
  request: ApiRequest,
  context: Pick<HttpContext, 'facts' | 'random'>,
  query: Query<Table>,
  digestOf?: Blocking<Answer<Table>>['digestOf'],
): Promise<Answer<Table> & { headers: Headers }> {
  const options = readOptions(request);
  checkDatacenter(request.get('dc'), context);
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

/** Throws unless the name is '' or that of this datacenter. */
export function checkDatacenter(name: string, { facts }: Pick<HttpContext, 'facts'>): void {
  if (name !== '' && name !== facts.datacenter) throw error500('No path to datacenter', 'NOT_FOUND');
}

/** Parameters that do not change the body for the same index. */
const readParams: ReadonlySet<string> = new Set([
  ...['index', 'wait', 'token', 'stale', 'consistent', 'leader', 'cached', 'max_stale', 'dc'],
]);

/** Parameters that select a part of the rows. */
const selectionParams = ['passing', 'tag', 'filter', 'node-meta'];
const cachedParams: ReadonlySet<string> = new Set([...readParams, ...selectionParams, 'near']);

/** Whether the response can stay the same although the rows of its query change. */
function showsPart(request: ApiRequest, query: CatalogQuery, { rights }: CatalogAnswer): boolean {
  if (selectionParams.some((name) => request.has(name))) return true;
  // Some clients take a new index of `catalog/services` as the sign that any instance has changed.
  return query.of !== 'serviceNames' && rights !== allRows && rights !== wholeService;
}

/** With other parameters, the response may depend on more than the rows of its query. */
function isCacheable({ query }: ApiRequest): boolean {
  return [...query.keys()].every((name) => cachedParams.has(name));
}

/** With the rights that the server has applied: those that this agent knows of the token may be older. */
function cacheKey({ path, query }: ApiRequest, { rights }: CatalogAnswer): string {
  // The decoded path can contain `?`.
  let key = `${rights} ${encodeURIComponent(path)}`;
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
