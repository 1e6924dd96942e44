/**
 * A request as route handlers receive it. The methods that parse parameters throw BAD_REQUEST with Consul's
 * error messages.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { type Access, fullAccess } from '../../../proto/acl/access.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import { QueryParameters } from '../../../proto/parse/query-parameters.ts';

/** The maximum and the default of `?wait` in a blocking query. */
export const waitMsMax = 600_000;
export const waitMsDefault = 300_000;

const noQuery = new URLSearchParams();

export interface RequestTarget {
  /** The `host:port` if the HTTP request line has an absolute URL, or '' if it has only a path. */
  readonly authority: string;
  readonly rawPath: string;
  /** The query string including its `?`, or '' if there is none. */
  readonly search: string;
  readonly query: URLSearchParams;
}

/**
 * Splits the URL of an HTTP request line into its parts. That URL is a path with a query, or an absolute URL
 * (`http://host/path?query`) as proxies send it.
 */
export function parseTarget(target: string): RequestTarget {
  const [origin = '', authority = ''] = /^https?:\/\/([^/?]*)/i.exec(target) ?? [];
  const url = target.slice(origin.length);
  const at = url.indexOf('?');
  if (at === -1) return { authority, rawPath: url, search: '', query: noQuery };
  const search = url.slice(at);
  return { authority, rawPath: url.slice(0, at), search, query: new URLSearchParams(search) };
}

export function decodePath(rawPath: string): string {
  if (!rawPath.includes('%')) return rawPath;
  try {
    return decodeURIComponent(rawPath);
  } catch {
    const message = `Bad request: "${rawPath.slice(0, 100)}" is not percent-encoded correctly`;
    throw new ExpectedError('BAD_REQUEST', message);
  }
}

export interface RequestParts {
  readonly path?: string;
  readonly param?: string;
  readonly address?: string | undefined;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body?: Buffer;
  readonly stream?: Readable | null;
  readonly makeSignal: () => AbortSignal;
  /**
   * Looks up the current rights of the request's token. It is called again after a long wait. By default a
   * request has all rights.
   */
  readonly findAccess?: (isFresh: boolean) => Promise<Access>;
  readonly access?: Access;
  readonly token?: string | undefined;
  readonly isReadOnly?: boolean;
}

/** The shared empty body of requests that have none. */
export const noBody = Buffer.alloc(0);

export class ApiRequest extends QueryParameters {
  /**
   * The path parameter: the decoded rest of the path after the route's prefix. It is '' for a route without a
   * parameter.
   */
  readonly param: string;
  /** The IP address from which the request came, or '' if it is unknown. */
  readonly address: string;
  readonly headers: IncomingHttpHeaders;
  /** The request body. It stays empty until access is granted, because it is read only then. */
  body: Buffer;
  /**
   * The body as a stream, for a route that sets `streams`. `body` is empty in that case. Null for other
   * routes.
   */
  readonly stream: Readable | null;
  /**
   * The secret of the client's token, or of the default token if the client sent none. It is '' for the
   * anonymous token, and undefined if ACLs are off.
   */
  readonly token: string | undefined;
  /** Whether the request came to the read-only port. */
  readonly isReadOnly: boolean;
  readonly #makeSignal: () => AbortSignal;
  readonly #findAccess: RequestParts['findAccess'];
  #access: Access;
  #signal: AbortSignal | undefined;

  constructor({
    path = '',
    param = '',
    address = '',
    query,
    headers,
    body = noBody,
    stream = null,
    makeSignal,
    access = fullAccess,
    findAccess,
    token,
    isReadOnly = false,
  }: RequestParts) {
    super(query, path);
    this.isReadOnly = isReadOnly;
    this.param = param;
    this.address = address;
    this.headers = headers;
    this.body = body;
    this.stream = stream;
    this.token = token;
    this.#makeSignal = makeSignal;
    this.#access = access;
    this.#findAccess = findAccess;
  }

  /** An AbortSignal that aborts when the client disconnects or the agent stops. */
  get signal(): AbortSignal {
    this.#signal ??= this.#makeSignal();
    return this.#signal;
  }

  /** The ACL rights of the request's token. */
  get access(): Access {
    return this.#access;
  }

  /**
   * Looks up the token's rights again. Call this after a long wait, because the token may have been changed
   * or deleted. With `isFresh`, a client agent asks the servers, and not its cache.
   */
  async renewAccess({ isFresh = false } = {}): Promise<void> {
    if (this.#findAccess !== undefined) this.#access = await this.#findAccess(isFresh);
  }

  header(name: string): string {
    const value = this.headers[name];
    return Array.isArray(value) ? value.join(', ') : (value ?? '');
  }

  /**
   * Returns the path parameter. If it is empty, throws an error with `message` and the HTTP status `status`.
   */
  required(message: string, status = 400): string {
    if (this.param === '') throw new ExpectedError('BAD_REQUEST', message, { status });
    return this.param;
  }

  /** Returns `?wait=` in milliseconds, capped at `waitMsMax`. As in Consul, `0s` means the default. */
  waitMs(defaultMs = waitMsDefault): number {
    const message = 'Invalid wait time';
    const ms = this.sharedDurationMs('wait', () => message) ?? 0;
    if (ms < 0) throw new ExpectedError('BAD_REQUEST', message);
    return Math.min(waitMsMax, ms || defaultMs);
  }
}
