import type { KeyWrites } from '../../../proto/runtime/slices/key-writes.ts';
import type {
  ContentType,
  JsonNamed,
  Operation,
  RouteAccess,
  SchemaName,
} from '../../../proto/schema/api/operation.ts';
import type { TableReader } from '../../link/reads/table-reader.ts';
import type { CatalogReader } from './consul/blocking-query.ts';
import type { HttpContext } from './context.ts';
import type { EventFanOut } from './events/event-fan-out.ts';
import type { Repeats } from './repeated-requests.ts';
import type { ApiRequest } from './request.ts';
import type { ApiResponse } from './response.ts';

/**
 * The context that route handlers receive: access to the agent, plus the readers and caches that all requests
 * share.
 */
export interface RouteContext extends HttpContext {
  readonly catalog: CatalogReader;
  readonly readers: { readonly kv: TableReader<'kv'>; readonly session: TableReader<'session'> };
  readonly keyWrites: KeyWrites;
  readonly repeats: Repeats;
  /** Returns the event feed that all subscribers with this token share. */
  fanOutOf(token: string | undefined): EventFanOut;
  /** Sends RPC calls with this agent's own rights. `rpc` uses the rights of the API client. */
  readonly agentRpc: HttpContext['rpc'];
}

export type Handler<Body = never> = (
  request: ApiRequest,
  context: RouteContext,
) => Promise<ApiResponse<Body>> | ApiResponse<Body>;

export interface Route<Body = unknown> {
  readonly access: RouteAccess;
  readonly handler: Handler<Body>;
  /**
   * If true, the handler reads the body itself from `ApiRequest.stream`, and no size limit applies. A handler
   * that changes something must then also handle `Idempotency-Key`, for example with `RouteContext.repeats`.
   */
  readonly streams?: boolean;
  /** If true, the handler passes `Idempotency-Key` to the servers, so the agent need not remember it. */
  readonly handlesRepeats?: boolean;
  /** Maximum size of the request body. A larger body is refused with status 413. Default: 1 MiB. */
  readonly bodyBytesMax?: number;
  /** If true, a request with a large body waits in a queue before its body is read. See `uploads.ts`. */
  readonly queuesUploads?: boolean;
  /**
   * If true, a path that contains `//` is redirected to the cleaned path, as in Consul. By default the path
   * parameter may contain `//`.
   */
  readonly cleansPath?: boolean;
  /**
   * If true, the request's `Origin` is not checked. That is safe because the handler verifies a signature or
   * secret in the URL, which a page of another site cannot produce.
   */
  readonly signed?: boolean;
  /**
   * If true, the `Host` header is not checked. That is safe for a route that is public or has a secret in its
   * path.
   */
  readonly anyHost?: boolean;
  /** True if the route changes state even when its method is `GET` or `HEAD`. */
  readonly writes?: boolean;
}

type Method = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';

/**
 * A route table, with entries such as `'GET /v1/agent/service/{id}': { access, handler }`. A parameter in
 * braces matches the rest of the path (`ApiRequest.param`). It may contain slashes. It may also be empty, so
 * that the handler can reject it with Consul's message.
 */
export type Routes = Readonly<Record<`${Method} /${string}`, Route>>;

export interface DescribedRoute<Body = unknown> extends Route<Body>, Operation {
  loadSchemas(): Promise<object> | object;
}

/** A route whose handler returns what its `answer` says. */
type Declaration<Schemas> = Operation<Schemas> &
  (
    | {
        [Name in SchemaName<Schemas>]: { answer: Name } & Route<JsonNamed<Schemas, Name>>;
      }[SchemaName<Schemas>]
    | ({ answer?: ContentType } & Route<never>)
  );

/**
 * Declares a group of routes. `loadSchemas` imports the module whose schemas the routes name in `body` and
 * `answer`. TypeScript reports an error if the module lacks such a name, or if a handler's JSON does not
 * match its schema.
 */
export function defineRoutes<Schemas extends object, Declared extends Record<string, Declaration<Schemas>>>(
  loadSchemas: () => Promise<Schemas> | Schemas,
  routes: Declared,
): { readonly [Key in keyof Declared]: DescribedRoute<JsonNamed<Schemas, AnswerOf<Declared[Key]>>> } {
  const entries = Object.entries(routes).map(([key, route]) => [key, { ...route, loadSchemas }]);
  return Object.fromEntries(entries);
}

type AnswerOf<Declared> = Declared extends { answer: infer Name } ? Name : never;

/** The `loadSchemas` of routes that have no schemas of their own. */
export const noSchemas = () => ({});

type Methods = ReadonlyMap<string, Route>;

export class Router {
  readonly #fixed = new Map<string, Map<string, Route>>();
  /** Routes with a path parameter, keyed by the part of the path before the parameter. */
  readonly #withParam = new Map<string, Map<string, Route>>();
  /** Length of the longest key of `#withParam`. The search begins there, however many slashes a path has. */
  readonly #prefixLengthMax: number;

  constructor(routes: Routes) {
    for (const [key, route] of Object.entries(routes)) {
      const [method = '', path = ''] = key.split(' ');
      const prefix = path.replace(/\{\w+\}$/, '');
      const paths = prefix === path ? this.#fixed : this.#withParam;
      paths.getOrInsertComputed(prefix, () => new Map()).set(method, route);
    }
    this.#prefixLengthMax = Math.max(0, ...[...this.#withParam.keys()].map(({ length }) => length));
  }

  /**
   * Finds the routes for a decoded path, keyed by method. Returns undefined if there are none. The longest
   * matching prefix wins.
   */
  find(path: string): { readonly methods: Methods; readonly param: string } | undefined {
    let methods = this.#fixed.get(path);
    if (methods !== undefined) return { methods, param: '' };
    const longest = path.lastIndexOf('/', this.#prefixLengthMax) + 1;
    for (let end = longest; end > 1; end = path.lastIndexOf('/', end - 2) + 1) {
      methods = this.#withParam.get(path.slice(0, end));
      if (methods !== undefined) return { methods, param: path.slice(end) };
    }
    return undefined;
  }
}
