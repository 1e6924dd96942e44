/** `/v1/kv/…` and `/v1/txn`: the key/value store. A write of one key is a transaction of one operation. */

import { ExpectedError } from '../../../../proto/errors.ts';
import { unquoteFlags } from '../../../../proto/parse/flags-json.ts';
import type { KeyOperation, KeyQuery, KeyRow } from '../../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../../proto/runtime/host.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { mapSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import { isWrite, kvBytesMax, operationsMax } from '../../../../proto/schema/kv.ts';
import { error500 } from '../consul-errors.ts';
import { encodeJson } from '../json/encode-json.ts';
import { EncodedJson } from '../json/json-body.ts';
import { blocking, consistency } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, type Headers, json, stream } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { readOptions, readTable } from './blocking-query.ts';

/**
 * The request schemas. They are imported only when the first transaction arrives, so that the agent does not
 * load zod earlier than needed.
 */
const schemas = lazyImport(() => import('./kv-schemas.ts'));

const cas = 'Change the key only if it has this `ModifyIndex`.';

export const kvRoutes = defineRoutes(schemas, {
  'GET /v1/kv/{key}': {
    summary: 'Returns one key, or all keys with a prefix. The status is 404 if there is no such key.',
    access: { filtered: ['key:read'] },
    query: {
      ...blocking,
      recurse: 'All keys that begin with the path.',
      keys: 'Only the names of all keys that begin with the path.',
      separator:
        'With `keys`: list each name only up to this separator, such as `/`, so that a folder appears once.',
      raw: 'Only the value of one key, without JSON.',
    },
    answer: 'pairsOrKeys',
    handler: read,
    cleansPath: true,
  },
  'PUT /v1/kv/{key}': {
    summary:
      'Stores the request body, of at most 512 KiB, as the value of a key. The response is `false` if the condition of `cas`, `acquire` or `release` does not hold. The status is 507 if the store is full.',
    access: 'key:write',
    query: {
      flags: 'An unsigned 64-bit number that is stored with the value. Default: 0.',
      cas: `${cas} With 0, the key is written only if it does not exist.`,
      acquire:
        'Id of a session. Write and lock the key for this session, unless another session holds the lock.',
      release: 'Id of a session. Write and unlock the key, but only if this session holds the lock.',
    },
    body: 'application/octet-stream',
    answer: 'boolean',
    handler: put,
    cleansPath: true,
    bodyBytesMax: kvBytesMax,
    queuesUploads: true,
  },
  'DELETE /v1/kv/{key}': {
    summary:
      'Deletes a key, even if the key is locked. The response is `false` if the condition of `cas` does not hold.',
    access: { inHandler: ['key:write'] },
    query: { recurse: 'All keys that begin with the path.', cas },
    answer: 'boolean',
    handler: remove,
    cleansPath: true,
  },
  'PUT /v1/txn': {
    summary: `Runs up to ${operationsMax} operations on keys as one transaction. If an operation fails, nothing is changed, the status is 409, and \`Errors\` in the response gives the reason.`,
    access: { inHandler: ['key:read', 'key:write'] },
    rights:
      'the token needs `key:write` for each key that the transaction sets, deletes, locks or unlocks, and `key:read` for each key that a `check-*` operation tests. A `delete-tree` operation needs `key:write` for the whole prefix. A `get` operation is never denied, but the results contain only the keys for which the token has `key:read`.',
    query: consistency,
    body: 'transactionInput',
    answer: 'transactionAnswer',
    handler: transact,
    bodyBytesMax: kvBytesMax,
    queuesUploads: true,
  },
});

/**
 * Headers for `?raw` responses. They keep a browser from running a stored value as a web page with the
 * agent's origin.
 */
const rawHeaders = {
  'Content-Type': 'text/plain',
  'X-Content-Type-Options': 'nosniff',
  'Content-Security-Policy': 'sandbox',
};

async function read(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const of = request.has('keys') ? 'names' : request.has('recurse') ? 'tree' : 'key';
  const key = of === 'key' ? request.required('Missing key name') : request.param;
  // Consul also accepts the misspelling `seperator` from its first releases.
  const separator = of === 'names' ? request.get('separator') || request.get('seperator') : '';
  const query: KeyQuery = { of, key, separator };
  // The digest keeps the query blocking until the visible keys really change. The index is not enough for
  // that: it also rises when a key changes that the token may not read, and when the servers drop the
  // tombstones of deleted keys.
  const { rows, headers } = await readTable(context.readers.kv, request, context, query, ({ rows }) =>
    of === 'key' ? `${rows.entries[0]?.modifyIndex}` : rows.digest,
  );
  const { entries, names } = rows;
  if (names !== undefined && (names.length > 0 || key === ''))
    return jsonWithFlags(request, context.clock, names, headers);
  const [first] = entries;
  if (first === undefined) return { status: 404, headers };
  if (of === 'key' && request.has('raw')) {
    const bytes = Buffer.from(first.value, 'base64');
    const all = { ...headers, ...rawHeaders, 'Content-Length': String(bytes.length) };
    return stream(all, async (response) => void response.end(bytes));
  }
  const pairs = of === 'key' ? [pairOf(first)] : await runSliced(context.clock, mapSliced(entries, pairOf));
  return jsonWithFlags(request, context.clock, pairs, headers);
}

function put(request: ApiRequest, context: RouteContext): Promise<ApiResponse<boolean>> {
  const key = request.required('Missing key name');
  const [condition = '', other] = ['cas', 'acquire', 'release'].filter((name) => request.has(name));
  if (other !== undefined) throw conflictingFlags(request);
  const isLock = condition === 'acquire' || condition === 'release';
  return write(context, {
    verb: { cas: 'cas', acquire: 'lock', release: 'unlock' }[condition] ?? 'set',
    key,
    value: request.body.toString('base64'),
    flags: uint64(request, 'flags'),
    index: Number(uint64(request, 'cas')),
    session: isLock ? request.get(condition) : '',
  });
}

function remove(request: ApiRequest, context: RouteContext): Promise<ApiResponse<boolean>> {
  if (request.has('recurse') && request.has('cas')) throw conflictingFlags(request);
  const verb = request.has('recurse') ? 'delete-tree' : request.has('cas') ? 'delete-cas' : 'delete';
  const key = verb === 'delete-tree' ? request.param : request.required('Missing key name');
  const index = Number(uint64(request, 'cas'));
  return write(context, { verb, key, value: '', flags: '0', index, session: '' });
}

const yes = new EncodedJson('true');
const no = new EncodedJson('false');

async function write(context: RouteContext, operation: KeyOperation): Promise<ApiResponse<boolean>> {
  const [error] = (await sendWrite(context, [operation])).errors;
  if (error?.kind === 'denied') throw new ExpectedError('PERMISSION_DENIED', error.what);
  // Leave out Consul's prefix `rpc error making call`, because Patroni (a Consul client for PostgreSQL
  // failover) matches the beginning of the message.
  if (error?.kind === 'invalid') throw error500(error.what);
  return json<boolean>(error === undefined ? yes : no);
}

function sendWrite({ rpc, keyWrites }: RouteContext, operations: KeyOperation[]) {
  return keyWrites.run(operations, () => rpc.call('kv.write', { operations }));
}

async function transact(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const { rpc, clock } = context;
  const operations = (await schemas()).parseOperations(request.body);
  const read = operations.some(isWrite)
    ? null
    : await rpc.call('kv.read', { operations, ...readOptions(request) });
  const { results, errors } = read ?? (await sendWrite(context, operations));
  const isDone = errors.length === 0;
  const body = {
    Results: isDone
      ? await runSliced(
          clock,
          mapSliced(results, (row) => ({ KV: pairOf(row) })),
        )
      : null,
    Errors: isDone ? null : errors.map(({ at, what }) => ({ OpIndex: at, What: what })),
    ...(read && {
      Index: 0,
      LastContact: read.lastContactMs * 1e6,
      KnownLeader: read.knownLeader,
      ConsistencyLevel: '',
    }),
  };
  const headers = read && {
    'X-Consul-KnownLeader': `${read.knownLeader}`,
    'X-Consul-LastContact': `${read.lastContactMs}`,
  };
  return { ...(await jsonWithFlags(request, clock, body, headers ?? {})), status: isDone ? 200 : 409 };
}

/** Converts a key to Consul's JSON. `Flags` is still a string here; `jsonWithFlags` writes it as a number. */
function pairOf({ lockIndex, key, flags, value, session, createIndex, modifyIndex }: KeyRow) {
  return {
    LockIndex: lockIndex,
    Key: key,
    Flags: flags,
    Value: value === '' ? null : value,
    Session: session === '' ? undefined : session,
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
}

async function jsonWithFlags(
  request: ApiRequest,
  clock: Clock,
  body: object,
  headers: Headers,
): Promise<ApiResponse> {
  return json<never>(await encodeJson(clock, body, request.has('pretty'), unquoteFlags), headers);
}

/**
 * Parses a query parameter as an unsigned 64-bit number and returns its digits, or '0' if the parameter is
 * missing.
 */
function uint64(request: ApiRequest, name: string): string {
  return String(request.uint64(name, (reason) => reason, 500) ?? 0);
}

function conflictingFlags({ query }: ApiRequest): ExpectedError {
  const shown = new URLSearchParams([...query].filter(([name]) => name !== 'token'));
  shown.sort();
  return new ExpectedError('BAD_REQUEST', `Conflicting flags: ${shown}`);
}
