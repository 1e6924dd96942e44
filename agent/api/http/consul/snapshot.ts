/** `/v1/snapshot`: saves the state of the servers as an archive, and restores it. */
import { pipeline } from 'node:stream/promises';
import { type ErrorCode, ExpectedError, isExpected, messageOf } from '../../../../proto/errors.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import type { RpcCalls, RpcStreams } from '../../../../proto/rpc/rpc.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import type { ArchiveHandler } from '../../../../proto/runtime/store/snapshot-archive.ts';
import { rethrowAs500 } from '../consul-errors.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, empty, stream } from '../response.ts';
import { defineRoutes, noSchemas, type RouteContext } from '../route.ts';
import { readHeaders } from './blocking-query.ts';

/**
 * Errors after which a restore step is retried. They occur during an election, a server restart or a burst of
 * writes.
 */
const temporaryErrors: readonly ErrorCode[] = [
  'NO_LEADER',
  'NOT_LEADER',
  'NO_SERVERS',
  'OUTCOME_UNKNOWN',
  'CONNECTION_LOST',
  'TIMEOUT',
  'STOPPING',
  'BUSY',
];
const attemptsMax = 10;
const retryMs = 500;

const archives = lazyImport(() => import('../../../../proto/runtime/store/snapshot-archive.ts'));

export const snapshotRoutes = defineRoutes(noSchemas, {
  'GET /v1/snapshot': {
    summary: 'Returns a snapshot of the state of the servers.',
    access: 'acl:write',
    answer: 'application/x-gzip',
    handler: save,
  },
  'GET /v1/snapshot/events': {
    summary:
      'Returns a range of the event log as JSON lines in gzip, for a backup. The status is 404 if the server lacks one of these events, or if they take more than 4 MiB. `/v1/events` can still have them then.',
    access: 'acl:write',
    query: { after: 'The offset before the first event.', until: 'The offset of the last event.' },
    answer: 'application/x-gzip',
    handler: events,
  },
  'PUT /v1/snapshot': {
    summary: 'Replaces the state of the servers with the snapshot in the request body.',
    access: 'acl:write',
    body: 'application/x-gzip',
    handler: restore,
    streams: true,
  },
});

async function save(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  const { writeArchive } = await archives();
  const stale = request.has('stale');
  const items = rpc.stream('snapshot.save', { stale }, { signal: request.signal })[Symbol.asyncIterator]();
  const first = await items.next();
  if (first.done || !('meta' in first.value)) throw new ExpectedError('CONNECTION_LOST');
  const { meta, size, sha256, isCompressed = false, ...metadata } = first.value;
  const { 'X-Consul-Effective-Consistency': _, ...headers } = readHeaders(
    metadata,
    stale ? 'stale' : 'default',
    request,
  );
  return stream({ ...headers, 'Content-Type': 'application/x-gzip' }, async (response) => {
    const archive = writeArchive({ meta, size, sha256, isCompressed, bytes: bytesOf(items) });
    // After an error, destroy the response instead of ending it, so that the client notices that the archive
    // is incomplete.
    await pipeline(archive, response).catch(() => response.destroy());
  });
}

async function events(request: ApiRequest, { rpc }: RouteContext): Promise<ApiResponse> {
  const [after, until] = [request.count('after', 0) ?? 0, request.count('until', 1) ?? 0];
  if (until <= after) throw new ExpectedError('BAD_REQUEST', 'Invalid until: it must be higher than after');
  const { bytes } = await rpc.call('snapshot.events', { after, until });
  if (bytes === null) throw new ExpectedError('NOT_FOUND', 'this server cannot return these events at once');
  return stream({ 'Content-Type': 'application/x-gzip' }, async (response) => void response.end(bytes));
}

async function* bytesOf(
  items: AsyncIterator<RpcStreams['snapshot.save']['item']>,
): AsyncGenerator<Uint8Array, void, undefined> {
  for (let next = await items.next(); !next.done; next = await items.next()) {
    if ('bytes' in next.value) yield next.value.bytes;
  }
}

/**
 * Restores a snapshot. The archive is written to the Raft log in chunks while it is uploaded. If the archive
 * turns out to be intact, a last Raft entry replaces the catalog. With an `Idempotency-Key` header, a client
 * may repeat the request without restoring twice.
 */
async function restore(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const id = request.header('idempotency-key') || makeUuid(context.random);
  let pieces = 0;
  const handler = {
    header: () => runStep(context, { step: 'begin', id }, request.signal),
    piece: (records: Uint8Array) => {
      pieces += 1;
      return runStep(context, { step: 'piece', id, number: pieces, records }, request.signal);
    },
  };
  try {
    await readUploadedArchive(request, handler);
    await runStep(context, { step: 'finish', id, pieces }, request.signal);
  } catch (error) {
    rethrowAs500(error);
  }
  return empty();
}

/**
 * Sends one restore step to the servers, and retries after temporary errors. Retrying is safe because the
 * steps are idempotent.
 */
async function runStep(
  { rpc, clock }: RouteContext,
  params: RpcCalls['snapshot.restore']['params'],
  signal: AbortSignal,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await rpc.call('snapshot.restore', params);
      return;
    } catch (error) {
      const isTemporary = isExpected(error) && temporaryErrors.includes(error.code);
      if (!isTemporary || attempt === attemptsMax || signal.aborted) throw error;
    }
    await new Promise<void>((resolve) => clock.after(retryMs, resolve));
  }
}

/** Passes the archive in the body of a request to `handler`; see `readArchive`. */
export async function readUploadedArchive(request: ApiRequest, handler: ArchiveHandler): Promise<void> {
  const { readArchive } = await archives();
  await readArchive(uploadOf(request), handler);
}

async function* uploadOf({ stream }: ApiRequest): AsyncGenerator<Uint8Array, void, undefined> {
  if (stream === null) return;
  try {
    // A destroyed request could not be answered, and a damaged archive is not read to its end.
    yield* stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw new ExpectedError('BAD_REQUEST', `the upload was interrupted: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
