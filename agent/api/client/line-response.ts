/** A response that is read line by line while it arrives. */
import { ConnectionError, RequestError, reasonOf, requestErrorOf } from './errors.ts';
import { readLines } from './lines.ts';

/** How long to wait for the response headers. An agent may need about 7 s while there is no leader. */
const headersTimeoutMs = 30_000;
/** How long a stream may be silent before it counts as lost. An idle stream sends its position every 15 s. */
const idleTimeoutMs = 45_000;
const bufferingHint = 'the agent may hang, or a proxy in front of it may be buffering the response';

export interface RequestOptions {
  readonly fetch: typeof fetch;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal | undefined;
}

export interface LineResponse {
  readonly headers: Headers;
  /** The lines of the response body. Read them to the end, or call `return()` to close the connection. */
  readonly lines: AsyncGenerator<string, void, undefined>;
}

/**
 * Sends a GET request and returns the response as lines. Rejects with `RequestError` for an error status, and
 * with `ConnectionError` if there is no response.
 */
export async function requestLines(
  url: string,
  { fetch, headers, signal }: RequestOptions,
): Promise<LineResponse> {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), headersTimeoutMs);
  try {
    const response = await fetch(url, {
      headers: { ...headers, accept: 'application/x-ndjson' },
      signal: signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal,
    });
    if (!response.ok || response.body === null) throw requestErrorOf(response, await response.text());
    clearTimeout(timer);
    return { headers: response.headers, lines: readLines(response.body, idleTimeoutMs) };
  } catch (error) {
    clearTimeout(timer);
    if (error instanceof RequestError) throw error;
    // The timeout has no `cause`, because callers would report that instead: "This operation was aborted".
    if (timeout.signal.aborted && !signal?.aborted)
      throw new ConnectionError(`no response within ${headersTimeoutMs / 1000} s; ${bufferingHint}`);
    throw new ConnectionError(reasonOf(error), { cause: error });
  }
}
