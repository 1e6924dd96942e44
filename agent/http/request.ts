/** A request as route handlers get it. The methods that parse parameters throw BAD_REQUEST with Consul's texts. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { type Access, fullAccess } from '../../proto/acl/access.ts';
import { ExpectedError } from '../../proto/errors.ts';
import { parseDuration } from '../../proto/text/duration.ts';

/** Consul accepts exactly these values for a boolean. */
const trueValues = new Set(['1', 't', 'T', 'TRUE', 'true', 'True']);
const falseValues = new Set(['0', 'f', 'F', 'FALSE', 'false', 'False']);

/** For blocking queries. */
export const waitMsMax = 600_000;
export const waitMsDefault = 300_000;

const noQuery = new URLSearchParams();

export interface RequestTarget {
  /** `host:port` of a whole address; '' for a path. */
  readonly authority: string;
  readonly rawPath: string;
  /** With its `?`, or ''. */
  readonly search: string;
  readonly query: URLSearchParams;
}

/** Splits the target of a request: a path with a query, or from a proxy a whole address (`http://host/path?query`). */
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
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body?: Buffer;
  readonly stream?: Readable | null;
  readonly makeSignal: () => AbortSignal;
  /** What the token of the request allows; read again after a long wait. Default: everything. */
  readonly findAccess?: () => Promise<Access>;
  readonly access?: Access;
  readonly token?: string | undefined;
}

/** Of requests without a body. */
export const noBody = Buffer.alloc(0);

export class ApiRequest {
  /** Decoded, without the query. */
  readonly path: string;
  /** The rest of the path after that of the route, decoded; '' for a route without a parameter. */
  readonly param: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  /** Empty until access was granted, because it is read only then. */
  body: Buffer;
  /** The body of a route with `streams`; `body` is empty then. */
  readonly stream: Readable | null;
  /** Secret of the client's token or of the default token; '' for the anonymous one, undefined while access control is off. */
  readonly token: string | undefined;
  readonly #makeSignal: () => AbortSignal;
  readonly #findAccess: (() => Promise<Access>) | undefined;
  #access: Access;
  #signal: AbortSignal | undefined;

  constructor({
    path = '',
    param = '',
    query,
    headers,
    body = noBody,
    stream = null,
    makeSignal,
    access = fullAccess,
    findAccess,
    token,
  }: RequestParts) {
    this.path = path;
    this.param = param;
    this.query = query;
    this.headers = headers;
    this.body = body;
    this.stream = stream;
    this.token = token;
    this.#makeSignal = makeSignal;
    this.#access = access;
    this.#findAccess = findAccess;
  }

  /** Aborts when the client disconnects, or when the agent stops. */
  get signal(): AbortSignal {
    this.#signal ??= this.#makeSignal();
    return this.#signal;
  }

  /** What the client may do. */
  get access(): Access {
    return this.#access;
  }

  /** After a long wait: the token may have been changed or deleted. */
  async renewAccess(): Promise<void> {
    if (this.#findAccess !== undefined) this.#access = await this.#findAccess();
  }

  /** True if the parameter is present, whatever its value: `?stale`, `?stale=`, `?stale=0`. */
  has(flag: string): boolean {
    return this.query.has(flag);
  }

  get(name: string): string {
    return this.query.get(name) ?? '';
  }

  all(name: string): readonly string[] {
    return this.query.getAll(name);
  }

  header(name: string): string {
    const value = this.headers[name];
    return Array.isArray(value) ? value.join(', ') : (value ?? '');
  }

  /** Undefined if the parameter is missing or empty. `message` makes the error for a value that is not a boolean. */
  boolean(name: string, message: (value: string) => string): boolean | undefined {
    const value = this.get(name);
    if (value === '') return undefined;
    if (trueValues.has(value)) return true;
    if (falseValues.has(value)) return false;
    throw new ExpectedError('BAD_REQUEST', message(value));
  }

  /** The path parameter. Throws `message` if it is empty. */
  required(message: string, status = 400): string {
    if (this.param === '') throw new ExpectedError('BAD_REQUEST', message, { status });
    return this.param;
  }

  /** A whole number of at least `min`; null when the parameter is missing or empty. */
  count(name: string, min: number): number | null {
    const value = this.get(name);
    if (value === '') return null;
    if (/^\d{1,9}$/.test(value) && Number(value) >= min) return Number(value);
    throw new ExpectedError('BAD_REQUEST', `Invalid ${name}: it must be a whole number, at least ${min}`);
  }

  /** `wait=` in milliseconds, at most `waitMsMax`. As in Consul, `0s` means the default. */
  waitMs(defaultMs = waitMsDefault): number {
    const value = this.get('wait');
    if (value === '') return defaultMs;
    const parsed = parseDuration(value);
    if (!parsed.ok || parsed.ms < 0) throw new ExpectedError('BAD_REQUEST', 'Invalid wait time');
    return Math.min(waitMsMax, parsed.ms || defaultMs);
  }
}
