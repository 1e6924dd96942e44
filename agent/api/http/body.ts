/**
 * Reads and parses request bodies. As in Consul, the content type is ignored, and error messages use Consul's
 * wording.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import type { z } from 'zod';
import { countJson, valueLimitsText } from '../../../proto/encoding/count-values.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { inputLimits } from '../../../proto/rpc/input-limits.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import type { BudgetedConnection } from '../../../proto/runtime/listeners/connection-budget.ts';
import { freeBuffer } from '../../../proto/runtime/listeners/free-buffer.ts';
import type { ParsedDefinition } from '../../../proto/schema/definitions.ts';
import { refuseForeignBody } from './consul/foreign-data.ts';
import { type ApiRequest, noBody } from './request.ts';

/** Maximum size of a request body. Larger bodies are rejected with status 413. */
export const bodyBytesMax = 1024 * 1024;
/**
 * Maximum length of a list in a body, such as the checks or tags of one service. Each check costs a catalog
 * row and a timer.
 */
const listLengthMax = 2_000;
/**
 * Estimated memory that each received chunk of a body needs in addition to its bytes. This overhead is
 * counted because a client could send a body in chunks of one byte.
 */
const chunkOverheadBytes = 256;

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined;
}

/** Returns the body length that the headers announce: 0 without a body, and infinity for a chunked body. */
export function announcedBytes(request: IncomingMessage): number {
  return hasBody(request) ? Number(request.headers['content-length'] ?? Number.POSITIVE_INFINITY) : 0;
}

/** Throws TOO_LARGE if the headers announce more than `bytesMax`. */
export function checkAnnouncedBytes(request: IncomingMessage, bytesMax: number): void {
  const announced = request.headers['content-length'];
  if (Number(announced) > bytesMax) throw tooLarge(announced!, bytesMax);
}

/**
 * Reads the whole request body. While the body arrives, its bytes count toward the memory budget of the
 * connection, if `budgeted` is given. Rejects with TOO_LARGE or CONNECTION_LOST.
 */
export function readBody(
  request: IncomingMessage,
  bytesMax: number,
  budgeted?: BudgetedConnection,
): Promise<Buffer> | Buffer {
  if (!hasBody(request)) return noBody;
  // A closed request emits no more events, so the promise below would never settle.
  if (request.destroyed) throw new ExpectedError('CONNECTION_LOST');
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const finish = (error?: ExpectedError) => {
      request.off('data', onData).off('end', finish).off('error', onError);
      budgeted?.hold(-length - chunks.length * chunkOverheadBytes);
      if (error === undefined && chunks.length === 1) return resolve(chunks[0]!);
      if (error === undefined) resolve(Buffer.concat(chunks));
      else reject(error);
      for (const chunk of chunks) freeBuffer(chunk);
    };
    const onData = paced(request, (chunk) => {
      // Ignore data that arrives after the agent has closed the connection for exceeding the memory budget.
      // The HTTP parser still delivers the chunks that it had buffered.
      if (budgeted?.isEvicted) return onError();
      length += chunk.length;
      chunks.push(chunk);
      budgeted?.hold(chunk.length + chunkOverheadBytes);
      if (length > bytesMax)
        finish(tooLarge(request.headers['content-length'] ?? `at least ${length}`, bytesMax));
    });
    const onError = () => finish(new ExpectedError('CONNECTION_LOST'));
    request.on('data', onData).on('end', finish).on('error', onError);
  });
}

/**
 * Reads and discards the rest of an unneeded request body. Many clients read the response only after they
 * have sent the whole body, and closing the connection earlier would give them a connection reset instead of
 * the response.
 */
export function discardBody(request: IncomingMessage, response: ServerResponse): void {
  if (request.readableEnded || !hasBody(request)) return;
  // Free the chunks only if no handler reads the body as a stream, because such a handler may still use them.
  if (request.listenerCount('data') + request.listenerCount('readable') === 0)
    request.on('data', paced(request, freeBuffer));
  // Without the call of `read`, Node.js would discard the body itself. The chunks would then stay in memory
  // until the next garbage collection instead of being freed at once.
  request.resume().read(0);
  if (request.complete || response.shouldKeepAlive) return;
  // After the last response of a connection, Node.js closes the socket with `destroySoon`, which would reset
  // the connection of a client that is still sending. Until the body has arrived, close only the agent's
  // sending side instead.
  const { socket } = request;
  socket.destroySoon = () => socket.end();
  request.once('end', () => {
    Reflect.deleteProperty(socket, 'destroySoon');
    if (socket.writableEnded) socket.destroySoon();
  });
}

/** Number of chunks of a body after which other work runs. */
const chunksPerTurn = 256;

/**
 * Wraps a listener for the chunks of a body, so that the request pauses for one turn of the event loop after
 * every `chunksPerTurn` chunks. Otherwise a body in very small chunks would delay all other work.
 */
export function paced(request: Readable, onChunk: (chunk: Buffer) => void): (chunk: Buffer) => void {
  let chunks = 0;
  return (chunk) => {
    onChunk(chunk);
    if (++chunks % chunksPerTurn !== 0) return;
    request.pause();
    setImmediate(() => request.resume());
  };
}

function tooLarge(size: string, bytesMax: number): ExpectedError {
  return new ExpectedError('TOO_LARGE', `Request body(${size} bytes) too large, max size: ${bytesMax} bytes`);
}

const decoder = lazyImport(() => import('./decode-body.ts'));

/**
 * Parses the JSON body and converts it with `schema`. Keys may have any spelling that Consul accepts. Rejects
 * with BAD_REQUEST.
 */
export async function parseBody<Schema extends z.ZodType>(
  request: ApiRequest,
  schema: Schema,
): Promise<z.output<Schema>> {
  return (await decoder()).decodeBody(schema, parseJsonBody(request));
}

/** Parses the body as a check or service definition. Throws BAD_REQUEST. */
export function parseDefinition<Definition>(
  request: ApiRequest,
  parse: (body: Record<string, unknown>, options: { abortEarly: true }) => ParsedDefinition<Definition>,
): Definition {
  const body = parseJsonBody(request);
  refuseForeignBody(body);
  const parsed = parse(body, { abortEarly: true });
  if (parsed.ok) return parsed.definition;
  throw new ExpectedError('BAD_REQUEST', parsed.errors[0]!.consul);
}

/**
 * Parses the body as a JSON object. Throws BAD_REQUEST if it is not one, or if a top-level list is longer
 * than `listLengthMax`.
 */
export function parseJsonBody({ body }: ApiRequest): Record<string, unknown> {
  const value = decodeJsonBody(body);
  for (const key in value) {
    const list = value[key];
    if (!Array.isArray(list) || list.length <= listLengthMax) continue;
    throw decodeError(
      `${JSON.stringify(key.slice(0, 40))} has ${list.length} items, the maximum is ${listLengthMax}`,
    );
  }
  return value;
}

/** Throws TOO_LARGE if a JSON body has too many values or levels. Call it before the body is parsed. */
export function checkJsonValues(body: Buffer, valuesMax: number = inputLimits.usual.valuesMax): void {
  if (countJson(body, valuesMax) <= valuesMax) return;
  throw new ExpectedError('TOO_LARGE', `Request body too large, max size: ${valueLimitsText(valuesMax)}`);
}

/**
 * Parses a body as a JSON object. `null` counts as an empty object. Throws BAD_REQUEST for anything else, and
 * TOO_LARGE like `checkJsonValues`.
 */
export function decodeJsonBody(body: Buffer, valuesMax?: number): Record<string, unknown> {
  checkJsonValues(body, valuesMax);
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
