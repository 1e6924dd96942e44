/** Requests to the agent that served the page. */
import { signal } from '@preact/signals';
import { root } from './root.ts';

/** One proxy may serve several clusters. */
const tokenKey = `rollcall-token${root}`;

/** Token of the access rules; '' without one. Kept until the tab is closed. */
export const token = signal(sessionStorage.getItem(tokenKey) ?? '');

export function setToken(value: string): void {
  sessionStorage.setItem(tokenKey, value);
  token.value = value;
}

export function tokenHeaders(): Record<string, string> {
  return token.peek() === '' ? {} : { 'X-Consul-Token': token.peek() };
}

/** The agent has refused a request because of the token, or because there is none. */
export const needsToken = signal(false);
/** Access control hides what the token may not read. */
export const deniesByDefault = signal(false);
/** This address of the agent accepts no changes (`ports.read_only`). */
export const isReadOnly = signal(false);

/** An error status. `message` is what the agent says. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message || `HTTP status ${status}`);
    this.status = status;
  }
}

const timeoutMsDefault = 20_000;

/** Rejects with `ApiError` for an error status, and with another error if the agent does not respond. */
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

/** Browsers open six connections to an agent. One waits for events, and one must be free for the state of the cluster. */
const readsMax = 4;
let reads = 0;
const waiting: Array<() => void> = [];

/** As `request`, for reads that can wait. Many of them take long while there is no leader. */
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

/** Leaves out empty values. */
export function withParams(path: string, params: Params): string {
  const pairs = Object.entries(params).flatMap(([name, values]) =>
    [values ?? ''].flat().flatMap((value) => (value === '' ? [] : [[name, String(value)]])),
  );
  return `${path}?${new URLSearchParams(pairs)}`;
}
