/**
 * Requests to the key/value API for the commands. They treat the 64-bit `Flags` as a string, because a
 * JavaScript number would lose digits.
 */

import { quoteFlags, unquoteFlags } from '../../../proto/parse/flags-json.ts';
import { fitsUrl, urlRule } from '../../../proto/schema/kv.ts';
import { type Api, HttpError, parseJson, pathSegment, type Query } from '../http-api.ts';
import { Exit, exitUsage } from '../terminal.ts';

export type KeyApi = Pick<Api, 'base' | 'get' | 'put'>;

/** A key as the API returns it. */
export interface Pair {
  readonly Key: string;
  /** The key's 64-bit flags, as decimal digits. */
  readonly Flags: string;
  /** The value in base64, or null if it is empty. */
  readonly Value: string | null;
  readonly Session?: string;
  readonly LockIndex: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface Operation extends Partial<Pick<Pair, 'Flags' | 'Value' | 'Session'>> {
  readonly Verb: string;
  readonly Key: string;
  readonly Index?: number;
}

/** Returns the API path of a key. Throws `Exit` if the key cannot be expressed in a URL. */
export function keyPath(key: string): string {
  if (!fitsUrl(key)) throw new Exit(exitUsage, `${key}: ${urlRule}`);
  return `/v1/kv/${pathSegment(key)}`;
}

/** Reads one key, or the keys with a prefix, depending on `query`. Resolves with [] if no key matches. */
export async function readKeys<Row = Pair>(api: KeyApi, key: string, query: Query): Promise<Row[]> {
  try {
    return parseJson(quoteFlags(await api.get(keyPath(key), query)), api.base);
  } catch (error) {
    if (error instanceof HttpError && error.status === 404) return [];
    throw error;
  }
}

/**
 * Runs a transaction. If an operation fails, nothing is changed and `refusal` is the first error message. On
 * success `refusal` is ''.
 */
export async function transact(
  api: KeyApi,
  operations: readonly Operation[],
  query: Query = {},
): Promise<{ readonly pairs: readonly Pair[]; readonly refusal: string }> {
  const body = unquoteFlags(JSON.stringify(operations.map((KV) => ({ KV }))));
  const text = await api.put('/v1/txn', query, body).catch((error) => {
    if (error instanceof HttpError && error.status === 409) return error.message;
    throw error;
  });
  type Answer = { Results: Array<{ KV: Pair }> | null; Errors: Array<{ What: string }> | null };
  const { Results, Errors } = parseJson<Answer>(quoteFlags(text), api.base);
  return { pairs: (Results ?? []).map(({ KV }) => KV), refusal: Errors?.[0]?.What ?? '' };
}

/**
 * Decodes base64 that may contain line breaks. Returns null for invalid text, whereas `Buffer.from` would
 * silently skip the invalid parts.
 */
export function decodeBase64(text: string): Buffer | null {
  const joined = text.replace(/[\r\n]/g, '');
  const bytes = Buffer.from(joined, 'base64');
  return bytes.toString('base64') === joined ? bytes : null;
}
