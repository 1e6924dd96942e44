/** Requests to the agent that served the page. */
import { signal } from '@preact/signals';
import { root } from './root.ts';

/** Storage key of the token. It includes the path prefix, because one proxy may serve several clusters. */
const tokenKey = `rollcall-token${root}`;

/** The ACL token that the user entered, or '' if there is none. It is kept until the tab is closed. */
export const token = signal(sessionStorage.getItem(tokenKey) ?? '');

export function setToken(value: string): void {
  sessionStorage.setItem(tokenKey, value);
  token.value = value;
}

export function tokenHeaders(): Record<string, string> {
  return token.peek() === '' ? {} : { 'X-Consul-Token': token.peek() };
}

/** True after the agent has refused a request because the ACL token is missing or insufficient. */
export const needsToken = signal(false);
/** Whether the agent's default ACL policy is `deny`, so that responses omit what the token may not read. */
export const deniesByDefault = signal(false);
/** True if the page was loaded from the agent's read-only port (`ports.read_only`), which accepts no changes. */
export const isReadOnly = signal(false);

/** A response with an error status. `message` is the agent's error text. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message || `HTTP status ${status}`);
    this.status = status;
  }
}

const timeoutMsDefault = 20_000;

/**
 * Sends a request to the agent and returns the parsed JSON. Rejects with `ApiError` for an error status, and with
 * another error if the agent does not respond.
 */
export async function request<T>(
  path: string,
  {
    method = 'GET',
    body,
    timeoutMs = timeoutMsDefault,
    signal: stop,
  }: { method?: string; body?: unknown; timeoutMs?: number; signal?: AbortSignal } = {},
): Promise<T> {
  const response = await fetch(root + path, {
    method,
    headers: tokenHeaders(),
    signal: AbortSignal.any([AbortSignal.timeout(timeoutMs), ...(stop ? [stop] : [])]),
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  isReadOnly.value = response.headers.has('X-Rollcall-Read-Only');
  deniesByDefault.value = response.headers.get('X-Consul-Default-ACL-Policy') === 'deny';
  const text = await response.text();
  if (response.status === 403 && /acl|token|permission/i.test(text)) needsToken.value = true;
  if (!response.ok) throw new ApiError(response.status, text);
  return (text === '' ? undefined : JSON.parse(text)) as T;
}

/**
 * Maximum number of concurrent reads. Browsers open at most six connections to an agent. One of them waits for events,
 * and another must stay free for polling the cluster's status.
 */
const readsMax = 4;
let reads = 0;
const waiting: Array<() => void> = [];

/**
 * Sends a GET request as soon as fewer than `readsMax` reads are running. Use it for reads that can wait. While there
 * is no leader, many reads hang for a long time, and they would otherwise occupy all of the browser's connections.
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
