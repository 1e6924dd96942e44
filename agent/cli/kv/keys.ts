/** Requests for keys, with exact 64-bit flags. */
import { fitsUrl, urlRule } from '../../../proto/schema/kv.ts';
import { quoteFlags, unquoteFlags } from '../../../proto/text/flags-json.ts';
import { type Api, HttpError, parseJson, pathSegment, type Query } from '../http-api.ts';
import { Exit, exitUsage } from '../terminal.ts';

export type KeyApi = Pick<Api, 'base' | 'get' | 'put'>;

/** A key as the API returns it. */
export interface Pair {
  readonly Key: string;
  /** Decimal digits. */
  readonly Flags: string;
  /** Base64; null if it is empty. */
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

/** Throws `Exit` for a key that a URL cannot name. */
export function keyPath(key: string): string {
  if (!fitsUrl(key)) throw new Exit(exitUsage, `${key}: ${urlRule}`);
  return `/v1/kv/${pathSegment(key)}`;
}

/** Resolves with [] if no key matches. */
export async function readKeys<Row = Pair>(api: KeyApi, key: string, query: Query): Promise<Row[]> {
  try {
    return parseJson(quoteFlags(await api.get(keyPath(key), query)), api.base);
  } catch (error) {
    if (error instanceof HttpError && error.status === 404) return [];
    throw error;
  }
}

/** `refusal` is the text of the first operation that failed, and then nothing was changed; otherwise it is ''. */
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

/** Null if the text is not base64, which `Buffer.from` would partly skip. Line breaks are allowed. */
export function decodeBase64(text: string): Buffer | null {
  const joined = text.replace(/[\r\n]/g, '');
  const bytes = Buffer.from(joined, 'base64');
  return bytes.toString('base64') === joined ? bytes : null;
}
