/** Request bodies. Their content type is ignored, as in Consul, and errors have Consul's words. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { z } from 'zod';
import { ExpectedError } from '../../proto/errors.ts';
import { lazyImport } from '../../proto/lazy-import.ts';
import type { BudgetedConnection } from '../../proto/listeners/connection-budget.ts';
import { freeBuffer } from '../../proto/listeners/free-buffer.ts';
import type { ParsedDefinition } from '../../proto/schema/definitions.ts';
import { type ApiRequest, noBody } from './request.ts';

/** Larger bodies are rejected with status 413. */
export const bodyBytesMax = 1024 * 1024;
/** Checks or tags of one service. Each check is a row in the catalog and has its own timer. */
const listLengthMax = 2_000;
/** Memory of a chunk besides its bytes. A client can send chunks of one byte. */
const chunkOverheadBytes = 256;

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined;
}

/** The length in the headers: 0 without a body, and infinite for a chunked one. */
export function announcedBytes(request: IncomingMessage): number {
  return hasBody(request) ? Number(request.headers['content-length'] ?? Number.POSITIVE_INFINITY) : 0;
}

/** Throws TOO_LARGE if the headers announce more than `bytesMax`. */
export function checkAnnouncedBytes(request: IncomingMessage, bytesMax: number): void {
  const announced = request.headers['content-length'];
  if (Number(announced) > bytesMax) throw tooLarge(announced!, bytesMax);
}

/** Rejects with TOO_LARGE or CONNECTION_LOST. The bytes count in the budget of `budgeted` while they arrive. */
export function readBody(
  request: IncomingMessage,
  bytesMax: number,
  budgeted?: BudgetedConnection,
): Promise<Buffer> | Buffer {
  if (!hasBody(request)) return noBody;
  // A closed request emits no more events.
  if (request.destroyed) throw new ExpectedError('CONNECTION_LOST');
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const finish = (error?: ExpectedError) => {
      request.off('data', onData).off('end', finish).off('error', onError);
      if (error === undefined) resolve(Buffer.concat(chunks));
      else reject(error);
      budgeted?.hold(-length - chunks.length * chunkOverheadBytes);
      for (const chunk of chunks) freeBuffer(chunk);
    };
    const onData = (chunk: Buffer) => {
      // The parser delivers what it has already read, also after the budget has closed the connection.
      if (budgeted?.isEvicted) return onError();
      length += chunk.length;
      chunks.push(chunk);
      budgeted?.hold(chunk.length + chunkOverheadBytes);
      if (length > bytesMax)
        finish(tooLarge(request.headers['content-length'] ?? `at least ${length}`, bytesMax));
    };
    const onError = () => finish(new ExpectedError('CONNECTION_LOST'));
    request.on('data', onData).on('end', finish).on('error', onError);
  });
}

/**
 * Drops the rest of a body that nobody needs, as it arrives. Many clients read the response only after they have sent everything, and
 * closing the connection before that would reset it.
 */
export function discardBody(request: IncomingMessage, response: ServerResponse): void {
  if (!hasBody(request) || request.readableEnded) return;
  // A handler that has read the body as a stream may still use its chunks.
  if (request.listenerCount('data') + request.listenerCount('readable') === 0) request.on('data', freeBuffer);
  // `read` keeps Node.js from dropping the body itself, which would leave the chunks to the garbage collector.
  request.resume().read(0);
  if (request.complete || response.shouldKeepAlive) return;
  // Node.js calls this method after the last response of a connection.
  const { socket } = request;
  socket.destroySoon = () => socket.end();
  request.once('end', () => {
    Reflect.deleteProperty(socket, 'destroySoon');
    if (socket.writableEnded) socket.destroySoon();
  });
}

function tooLarge(size: string, bytesMax: number): ExpectedError {
  return new ExpectedError('TOO_LARGE', `Request body(${size} bytes) too large, max size: ${bytesMax} bytes`);
}

const decoder = lazyImport(() => import('./decode-body.ts'));

/** The JSON body as `schema` converts it. Keys may have any of Consul's spellings. Rejects with BAD_REQUEST. */
export async function parseBody<Schema extends z.ZodType>(
  request: ApiRequest,
  schema: Schema,
): Promise<z.output<Schema>> {
  return (await decoder()).decodeBody(schema, parseJsonBody(request));
}

/** The definition of a check or service in the body. Throws BAD_REQUEST. */
export function parseDefinition<Definition>(
  request: ApiRequest,
  parse: (body: Record<string, unknown>) => ParsedDefinition<Definition>,
): Definition {
  const parsed = parse(parseJsonBody(request));
  if (parsed.ok) return parsed.definition;
  throw new ExpectedError('BAD_REQUEST', parsed.errors[0]!.consul);
}

/** As `decodeJsonBody`, and also throws for a very long list. */
export function parseJsonBody({ body }: ApiRequest): Record<string, unknown> {
  const value = decodeJsonBody(body);
  for (const [key, list] of Object.entries(value)) {
    if (!Array.isArray(list) || list.length <= listLengthMax) continue;
    throw decodeError(
      `${JSON.stringify(key.slice(0, 40))} has ${list.length} items, the maximum is ${listLengthMax}`,
    );
  }
  return value;
}

/** The JSON object in a body; `null` counts as an empty one. Throws BAD_REQUEST for everything else. */
export function decodeJsonBody(body: Buffer): Record<string, unknown> {
  const text = body.toString('utf8');
  if (text.trim() === '') throw decodeError('EOF');
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw decodeError(`invalid JSON: ${JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text)}`);
  }
  if (value === null) return {};
  if (typeof value !== 'object' || Array.isArray(value)) {
    const type = Array.isArray(value) ? 'array' : typeof value;
    throw decodeError(`json: cannot unmarshal ${type === 'boolean' ? 'bool' : type} into an object`);
  }
  return value as Record<string, unknown>;
}

function decodeError(reason: string): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `Request decode failed: ${reason}`);
}
