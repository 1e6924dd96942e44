/** Requests to the agent that served the page. */

import { signal } from '@preact/signals';
import { createTokenCommand, tokenOptionsFor } from '../../../proto/acl/refusal-advice.ts';
import { errorCodeHeader } from '../../../proto/errors.ts';
import { plainMessage } from '../../../proto/wording/plain-words.ts';
import { root } from './root.ts';

/** Storage key of the token. It includes the path prefix, because one proxy may serve several clusters. */
const tokenKey = `rollcall-token${root}`;

/** Storage key that exists if the token comes from single sign-on. */
export const ssoKey = `rollcall-sso${root}`;

/** Storage key of the user's name. The page behind the link in a notification reads it too. */
export const userKey = 'rollcall-user';
export const author = () => localStorage.getItem(userKey) ?? '';

export const isToken = (text: string) => /^[!-~]+$/.test(text) && !/^["'`]/.test(text);

/** The ACL token that the user entered, or '' if there is none. All tabs share it until the user logs out. */
export const token = localStorage.getItem(tokenKey) ?? '';

/**
 * Logs in with a token, or logs out with ''. The page is loaded again, so that it keeps no data of the old
 * token.
 */
export function setToken(value: string, { isFromSignIn = false } = {}): void {
  if (isFromSignIn) localStorage.setItem(ssoKey, 'true');
  else localStorage.removeItem(ssoKey);
  localStorage.removeItem(userKey);
  if (value === '') localStorage.removeItem(tokenKey);
  else localStorage.setItem(tokenKey, value);
  location.reload();
}

// Follow a login or logout in another tab. `pageshow` covers a page that the Back button restores from
// memory.
for (const event of ['storage', 'pageshow']) {
  addEventListener(event, () => {
    if ((localStorage.getItem(tokenKey) ?? '') !== token) location.reload();
  });
}

/** True while the agent does not know the token, for example because the token was deleted or has expired. */
export const isTokenUnknown = signal(false);
/** True while a login proxy in front of the agent, such as oauth2-proxy, refuses the requests. */
export const isProxySessionOver = signal(false);
/** True after the agent has refused a request because the ACL token is missing or insufficient. */
export const needsToken = signal(false);
/** Whether the agent's default ACL policy is `deny`, so that responses omit what the token may not read. */
export const deniesByDefault = signal(false);
/**
 * True if the page was loaded from the agent's read-only port (`ports.read_only`), which accepts no changes.
 */
export const isReadOnly = signal(false);

/**
 * A response with an error status. `message` is the agent's error text, followed by advice if a right is
 * missing.
 */
export class ApiError extends Error {
  readonly status: number;
  /** Such as `TOKEN_UNKNOWN`, or null if the response names no code. */
  readonly code: string | null;
  /** The response as the agent has sent it. */
  readonly body: string;

  constructor(status: number, body: string, code: string | null) {
    const message = plainMessage(body);
    const options = tokenOptionsFor(message);
    const advice = `. Log in with another token. This creates one on a server: ${createTokenCommand} ${options}`;
    super(options === '' ? message || `HTTP status ${status}` : message.trim().replace(/\.$/, '') + advice);
    this.status = status;
    this.code = code;
    this.body = body;
  }
}

/** A read has got no answer. */
class NoAnswer extends Error {}

/** Whether the error only says that the agent or the servers are not available at the moment. */
export function isOutage(error: unknown): boolean {
  if (error instanceof ApiError) return error.code === 'NO_LEADER' || error.code === 'NO_SERVERS';
  return error instanceof NoAnswer;
}

const timeoutMsDefault = 20_000;

export const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

export const randomId = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join(
    '',
  );

interface RequestOptions {
  readonly method?: string;
  readonly body?: unknown;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Sends a request to the agent and returns the parsed JSON. Rejects with `ApiError` for an error status, and
 * with another error if the agent does not respond.
 */
export async function request<T>(
  path: string,
  { method = 'GET', body, timeoutMs = timeoutMsDefault, signal: stop, headers }: RequestOptions = {},
): Promise<T> {
  const response = await fetch(root + path, {
    method,
    // With this `Accept`, a login proxy answers 401 instead of beginning a new login for each request.
    headers: { Accept: 'application/json', ...(token !== '' && { 'X-Consul-Token': token }), ...headers },
    signal: AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(stop ? [stop] : [])]),
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  }).catch(() => Promise.reject(new NoAnswer('the agent does not respond')));
  isProxySessionOver.value = response.status === 401 && !response.headers.has(errorCodeHeader);
  if (isProxySessionOver.value) throw new ApiError(401, 'Your session has expired. Reload the page.', null);
  isReadOnly.value = response.headers.has('X-Rollcall-Read-Only');
  deniesByDefault.value = response.headers.get('X-Consul-Default-ACL-Policy') === 'deny';
  const text = await response.text();
  const code = response.headers.get(errorCodeHeader);
  if (code === 'TOKEN_UNKNOWN' || code === 'PERMISSION_DENIED') needsToken.value = true;
  if (!response.ok) throw new ApiError(response.status, text, code);
  return (text === '' ? undefined : JSON.parse(text)) as T;
}

const repeatAfterMs = [0, 200, 1_500];
/** The agent forgets a key after five minutes, and a phone may sleep for longer between two attempts. */
const repeatsMsMax = 240_000;
let changes = 0;
export const changesSent = () => changes;

/** Sends a change, and repeats it if no answer arrives. The agent knows a repetition by its key. */
export async function change<T = void>(path: string, options: RequestOptions = {}): Promise<T> {
  const headers = { 'Idempotency-Key': randomId() };
  const untilMs = Date.now() + repeatsMsMax;
  changes += 1;
  for (const waitMs of repeatAfterMs) {
    if (waitMs > 0) await pause(waitMs);
    if (Date.now() > untilMs) break;
    try {
      return await request<T>(path, { method: 'PUT', ...options, headers });
    } catch (error) {
      // An error of the agent has a code, unlike that of a proxy which has lost the answer.
      if (error instanceof ApiError && (error.status < 502 || error.code !== null)) throw error;
    }
  }
  throw new Error('no answer has arrived, so it may have been done.');
}

/**
 * Maximum number of concurrent reads. Browsers open at most six connections to an agent. One of them waits
 * for events, and another must stay free for polling the cluster's status.
 */
const readsMax = 4;
let reads = 0;
const waiting: Array<() => void> = [];

/**
 * Sends a GET request as soon as fewer than `readsMax` reads are running. Use it for reads that can wait.
 * While there is no leader, many reads hang for a long time, and they would otherwise occupy all of the
 * browser's connections.
 */
export async function requestInTurn<T>(path: string, signal: AbortSignal): Promise<T> {
  if (reads < readsMax) reads += 1;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    return await request<T>(path, { signal });
  } finally {
    const next = waiting.shift();
    if (next === undefined) reads -= 1;
    else next();
  }
}

export type Params = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** Appends query parameters to a path, leaving out empty values. */
export function withParams(path: string, params: Params): string {
  const pairs = Object.entries(params).flatMap(([name, values]) =>
    [values ?? ''].flat().flatMap((value) => (value === '' ? [] : [[name, String(value)]])),
  );
  return `${path}?${new URLSearchParams(pairs)}`;
}
