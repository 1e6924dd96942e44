/** Repeats a blocking query and returns the responses that differ from the one before. */
import { messageOf } from '../../../proto/errors.ts';
import { quoteFlags, unquoteFlags } from '../../../proto/parse/flags-json.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import type { WatchConfig } from '../../config/agent-config.ts';
import { connectOptions, type OwnApi } from './own-api.ts';

export interface WatchResponse {
  /** `X-Consul-Index`: an unsigned 64-bit number. */
  readonly index: string;
  /** JSON with a newline at its end. */
  readonly body: string;
}

export interface WatchQueryOptions {
  readonly signal: AbortSignal;
  readonly onError: (message: string) => void;
  /** Called with the error if the API refuses the query, and with null if it answers. An outage is neither. */
  readonly onAnswer?: (refusal: string | null) => void;
  readonly pause: (delayMs: number, value: undefined, options: { signal: AbortSignal }) => Promise<unknown>;
}

class RefusedQuery extends Error {}

export const loadUndici = lazyImport(() => import('undici'));
/** Base of the retry delay. As in Consul, it is multiplied by the square of the number of failures. */
const retryMs = 5_000;
const retryMsMax = 180_000;

/**
 * Yields the first response of the query and every response that differs from the previous response, until
 * the AbortSignal fires.
 */
export async function* changedResponses(
  { type, path, token }: Pick<WatchConfig, 'type' | 'path' | 'token'>,
  api: OwnApi,
  { signal, onError, onAnswer, pause }: WatchQueryOptions,
): AsyncGenerator<WatchResponse> {
  let index = '';
  let before: string | null = null;
  let lastEvent = '';
  let failures = 0;
  while (!signal.aborted) {
    let response: WatchResponse;
    try {
      response = await query(api, `${path}&index=${index}`, token, signal);
      failures = 0;
      onAnswer?.(null);
    } catch (error) {
      if (signal.aborted) return;
      failures++;
      onError(messageOf(error));
      if (error instanceof RefusedQuery) onAnswer?.(error.message);
      await pause(Math.min(retryMsMax, retryMs * failures ** 2), undefined, { signal }).catch(() => {});
      continue;
    }
    if (response.index === index) continue;
    // Start over if the index went down, which means that the servers' state was reset. Event watches are
    // exempt, because their index is a hash.
    const isLower = type !== 'event' && index !== '' && BigInt(response.index) < BigInt(index);
    index = isLower ? '' : response.index;
    let { body } = response;
    if (type === 'event') {
      const events = JSON.parse(body) as ReadonlyArray<{ readonly ID: string }>;
      const known = events.findIndex(({ ID }) => ID === lastEvent);
      body = `${JSON.stringify(events.slice(known + 1))}\n`;
      lastEvent = events.at(-1)?.ID ?? '';
    }
    if (type === 'key' || type === 'keyprefix') body = keysAsInConsul(type, body);
    if (body === before) continue;
    before = body;
    yield { index: response.index, body };
  }
}

/**
 * Converts a KV response to what Consul passes to its handlers: a single key without a list, null if there is
 * no key, and a `Session` field even if it is empty.
 */
function keysAsInConsul(type: 'key' | 'keyprefix', body: string): string {
  const pairs = (JSON.parse(quoteFlags(body)) as ReadonlyArray<{ readonly Session?: string }>).map(
    (pair) => ({
      ...pair,
      Session: pair.Session ?? '',
    }),
  );
  const result = pairs.length === 0 ? null : type === 'key' ? pairs[0] : pairs;
  return `${unquoteFlags(JSON.stringify(result))}\n`;
}

/** Sends one blocking query to the agent's own API. Rejects if the API returns an error. */
async function query(
  { origin, certificates }: OwnApi,
  path: string,
  token: string,
  signal: AbortSignal,
): Promise<WatchResponse> {
  const { Agent, request } = await loadUndici();
  const own = certificates();
  const dispatcher = own === null ? undefined : new Agent({ connect: connectOptions(own) });
  try {
    const { statusCode, headers, body } = await request(`${origin}${path}`, {
      signal,
      headers: token === '' ? {} : { 'X-Consul-Token': token },
      // No timeout is needed, because the API ends a blocking query itself.
      headersTimeout: 0,
      ...(dispatcher === undefined ? {} : { dispatcher }),
    });
    const text = await body.text();
    const index = String(headers['x-consul-index'] ?? '');
    // A 404 with an index means that no key matches, which is a valid empty result.
    if (statusCode === 404 && index !== '') return { index, body: '[]\n' };
    const Failure = statusCode === 400 || statusCode === 403 ? RefusedQuery : Error;
    if (statusCode !== 200) throw new Failure(`status ${statusCode}: ${text.slice(0, 200).trim()}`);
    return { index, body: `${text.trimEnd()}\n` };
  } finally {
    await dispatcher?.destroy();
  }
}
