/** A GET request whose response is read while it arrives. */
import { ConnectionError, RequestError, reasonOf, requestErrorOf } from './errors.ts';
import type { Body } from './response-body.ts';

/** How long to wait for the response headers. An agent may need about 7 s while there is no leader. */
const headersTimeoutMs = 30_000;
const bufferingHint = 'the agent may hang, or a proxy in front of it may be buffering the response';

export interface RequestOptions {
  readonly fetch: typeof fetch;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal | undefined;
}

export interface OpenResponse {
  readonly headers: Headers;
  readonly body: Body;
}

/**
 * Sends a GET request and resolves when the response begins. Rejects with `RequestError` for an error status, and
 * with `ConnectionError` if there is no response.
 */
export async function openRequest(
  url: string,
  { fetch, headers, signal }: RequestOptions,
): Promise<OpenResponse> {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), headersTimeoutMs);
  try {
    const response = await fetch(url, {
      headers: { ...headers, accept: 'application/x-ndjson' },
      signal: signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal,
    });
    if (!response.ok || response.body === null) throw requestErrorOf(response, await response.text());
    clearTimeout(timer);
    return { headers: response.headers, body: response.body };
  } catch (error) {
    clearTimeout(timer);
    if (error instanceof RequestError) throw error;
    // The timeout has no `cause`, because callers would report that instead: "This operation was aborted".
    if (timeout.signal.aborted && !signal?.aborted)
      throw new ConnectionError(`no response within ${headersTimeoutMs / 1000} s; ${bufferingHint}`);
    throw new ConnectionError(reasonOf(error), { cause: error });
  }
}
