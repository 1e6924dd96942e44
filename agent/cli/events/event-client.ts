/**
 * Uses `rollcall/client` in commands: connection problems are printed to standard error, errors become an
 * `Exit`.
 */
import { Readable } from 'node:stream';
import { plainMessage } from '../../../proto/wording/plain-words.ts';
import {
  type Client,
  ConnectionError,
  type ConnectOptions,
  connect,
  type EventSelection,
  type LocalEvent,
  RequestError,
} from '../../api/client/index.ts';
import type { ApiFoundEvents } from '../../api/http/events/event-routes-schemas.ts';
import { type Api, HttpError, unreachable } from '../http-api.ts';
import { type Io, stripControlChars } from '../terminal.ts';

export function makeClient(api: Api, options: ConnectOptions = {}): Client {
  return connect(api.base, {
    fetch: (url, request) => fetchAnyPort(api, String(url), request),
    headers: api.headers,
    // A command that does not follow the log exits with the error.
    onError: () => {},
    ...options,
  });
}

/**
 * A `fetch` for the client library that sends through `api`. Node's own `fetch` refuses some ports, as
 * browsers do, but an agent may use those ports.
 */
async function fetchAnyPort(
  api: Api,
  url: string,
  { method = 'GET', headers, body, signal }: RequestInit = {},
): Promise<Response> {
  const response = await api.send(url, {
    method,
    headers: headers as Record<string, string>,
    body: (body as string | undefined) ?? null,
    signal: signal ?? undefined,
    // Turn off the timeouts, because the client library has its own.
    headersTimeoutMs: 0,
    bodyTimeoutMs: 0,
  });
  const web = Readable.toWeb(response.body) as ReadableStream<Uint8Array>;
  return new Response(web, {
    status: response.statusCode,
    headers: response.headers as Record<string, string>,
  });
}

/** A client for `--follow`, which prints lost connections to standard error. */
export function makeFollowingClient(api: Api, io: Io): Client {
  let problem = '';
  return makeClient(api, {
    onError: (message) => {
      // Print a connection error only once, although each reconnect attempt reports it again.
      if (message !== problem)
        void io.printError(`rollcall: ${stripControlChars(plainMessage(message))}; retrying\n`);
      problem = message;
    },
    onOpen: () => {
      if (problem !== '') void io.printError('rollcall: reconnected\n');
      problem = '';
    },
  });
}

/** Returns the id of the servers' event log. */
export async function readLogId(api: Api): Promise<string> {
  const client = makeClient(api);
  await withExitErrors(api, client.read({ last: 1 })).next();
  return client.log;
}

/** Yields the same items and converts errors of the client to `Exit`. */
export async function* withExitErrors<Item>({ base }: Api, items: AsyncIterable<Item>): AsyncGenerator<Item> {
  try {
    yield* items;
  } catch (error) {
    if (error instanceof RequestError) throw new HttpError(error.status, error.message);
    if (error instanceof ConnectionError) throw unreachable(base, error);
    throw error;
  }
}

/**
 * Searches the whole event log, by default from the newest event back. Each answer has at most `limit` events, and may
 * have none.
 */
export async function* searchLog(
  api: Api,
  { kind, node, site, service, check, status, tag, label, filter }: SelectionOptions,
  limit: number,
  { before = 0, since, until, timeline }: Period & { before?: number; timeline?: 'newest' | 'oldest' } = {},
): AsyncGenerator<ApiFoundEvents> {
  const timeOf = (wallMs?: number) =>
    wallMs === undefined ? undefined : new Date(Math.max(0, wallMs)).toISOString();
  const period = { since: timeOf(since), until: timeOf(until), timeline };
  const query = {
    kind,
    node,
    site,
    service,
    check,
    status,
    tag,
    label,
    filter,
    ...period,
    limit: String(limit),
  };
  do {
    const found = await api.json('/v1/events/search', { ...query, before: String(before) });
    yield found;
    before = found.Before;
  } while (before !== 0);
}

/** The newest `last` events that the agent received by gossip, oldest first. */
export function readLocal(
  api: Api,
  { kind, node, service, check, status, filter }: SelectionOptions,
  last: number,
): Promise<readonly LocalEvent[]> {
  const query = { kind, node, service, check, status, filter, limit: String(last) };
  return api.json('/v1/events/local', query);
}

/** The start and the end in Unix milliseconds. The start belongs to the period, and the end does not. */
export interface Period {
  readonly since?: number;
  readonly until?: number;
}

/** Options that select events. They have the names of the HTTP API's parameters. */
export interface SelectionOptions {
  readonly kind?: readonly string[];
  readonly node?: readonly string[];
  readonly site?: readonly string[];
  readonly service?: readonly string[];
  readonly check?: readonly string[];
  readonly status?: readonly string[];
  readonly tag?: readonly string[];
  readonly label?: readonly string[];
  readonly filter?: string;
}

export function selectionOf(options: SelectionOptions): EventSelection {
  const { kind, node, site, service, check, status, tag, label, filter } = options;
  const given = {
    kinds: kind,
    nodes: node,
    sites: site,
    services: service,
    checks: check,
    statuses: status,
    tags: tag,
    labels: label,
    filter,
  };
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}
