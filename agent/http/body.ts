/** Request bodies. Their content type is ignored, as in Consul, and errors have Consul's words. */
import type { IncomingMessage } from 'node:http';
import type { z } from 'zod';
import { ExpectedError } from '../../proto/errors.ts';
import { lazyImport } from '../../proto/lazy-import.ts';
import type { ParsedDefinition } from '../../proto/schema/definitions.ts';
import { type ApiRequest, noBody } from './request.ts';

/** Larger bodies are rejected with status 413. */
export const bodyBytesMax = 1024 * 1024;
/** Checks or tags of one service. Each check is a row in the catalog and has its own timer. */
const listLengthMax = 2_000;

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined;
}

/**
 * Rejects with TOO_LARGE, and still reads the rest, so that a client that is sending gets the response. `closes`: the connection is closed
 * after the response, which would reset it; then it rejects only at the end of the body.
 */
export function readBody(
  request: IncomingMessage,
  bytesMax = bodyBytesMax,
  closes = false,
): Promise<Buffer> | Buffer {
  if (!hasBody(request)) return noBody;
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const refuse = () => {
      const size = request.headers['content-length'] ?? `at least ${length}`;
      reject(
        new ExpectedError('TOO_LARGE', `Request body(${size} bytes) too large, max size: ${bytesMax} bytes`),
      );
    };
    request.on('data', (chunk: Buffer) => {
      length += chunk.length;
      if (length <= bytesMax) chunks.push(chunk);
      else if (!closes && length - chunk.length <= bytesMax) refuse();
    });
    request.once('end', () => (length <= bytesMax ? resolve(Buffer.concat(chunks)) : refuse()));
    request.once('error', () => reject(new ExpectedError('CONNECTION_LOST')));
  });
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
