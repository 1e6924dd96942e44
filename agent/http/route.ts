/** Which function handles which method and path. */

import type { Permission } from '../../proto/acl/permission.ts';
import { loadSafely } from '../../proto/open-files.ts';
import type { TableReader } from '../reads/table-reader.ts';
import type { CatalogReader } from './consul/blocking-query.ts';
import type { HttpContext } from './context.ts';
import type { EventFanOut } from './events/event-fan-out.ts';
import type { AnswerOf, Operation, Operations } from './openapi/operation.ts';
import type { ApiRequest } from './request.ts';
import type { ApiResponse } from './response.ts';

/** What handlers work with: the agent, and what all requests share. */
export interface RouteContext extends HttpContext {
  readonly catalog: CatalogReader;
  readonly readers: { readonly kv: TableReader<'kv'>; readonly session: TableReader<'session'> };
  /** The feed of events that the subscribers with this token share. */
  fanOutOf(token: string | undefined): EventFanOut;
  /** Has the rights of this agent, whereas `rpc` has those of the client. */
  readonly agentRpc: HttpContext['rpc'];
}

export type Handler<Body = never> = (
  request: ApiRequest,
  context: RouteContext,
) => Promise<ApiResponse<Body>> | ApiResponse<Body>;

/**
 * What a token must allow (`acl:` in the configuration).
 *
 * - a permission: checked before the handler runs, for the path parameter (`event`, `key`) or this host (`agent`, `node`);
 * - `inHandler`: it depends on the body or on the catalog, so the handler checks it;
 * - `filtered`: the answer contains only what the token may read;
 * - `anyone`: nothing. A route that changes something needs a secret of its own.
 */
export type RouteAccess =
  | Permission
  | { readonly inHandler: readonly Permission[] }
  | { readonly filtered: readonly Permission[] }
  | 'anyone';

export interface Route<Body = unknown> {
  readonly access: RouteAccess;
  readonly handler: Handler<Body>;
  /** The handler reads the body itself (`ApiRequest.stream`), of any size. */
  readonly streams?: boolean;
  /** A larger body is refused with status 413. Default: 1 MiB. */
  readonly bodyBytesMax?: number;
  /** A path with `//` is redirected, as Consul does. Default: the parameter may have it. */
  readonly cleansPath?: boolean;
  /** The handler verifies a signature, which other sites cannot make, so the origin of the request is not checked. */
  readonly signed?: boolean;
  /** Served under every host name: it is public, or its path has a secret. */
  readonly anyHost?: boolean;
  /** Changes something also if its method is `GET` or `HEAD`. */
  readonly writes?: boolean;
}

type Method = 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';

/**
 * `'GET /v1/agent/service/{id}': { access, handler }`. A parameter is the rest of the path (`ApiRequest.param`): it may contain slashes, and
 * it may be empty, which the handler rejects in Consul's words.
 */
export type Routes = Readonly<Record<`${Method} /${string}`, Route>>;

export interface DescribedRoute<Body = unknown> extends Route<Body> {
  /** Loads the schemas of the route. */
  describe(): Promise<Operation>;
}

/**
 * The routes of one subject. `loadSchemas` imports the neighbor file `NAME-schemas.ts`, on demand: zod takes 12 MiB, and most agents never
 * need it. It does not compile if the two files have different routes, or if the JSON of a handler does not fit its schema.
 */
export function defineRoutes<Described extends Operations>(
  loadSchemas: () => Promise<{ readonly operations: Described }> | { readonly operations: Described },
  routes: NoInfer<{ readonly [Key in keyof Described]: Route<AnswerOf<Described[Key]>> }>,
): { readonly [Key in keyof Described]: DescribedRoute<AnswerOf<Described[Key]>> } {
  const entries = Object.entries<Route>(routes).map(([key, route]) => {
    const describe = async () => (await loadSafely(async () => loadSchemas())).operations[key];
    return [key, { ...route, describe }];
  });
  return Object.fromEntries(entries);
}

type Methods = ReadonlyMap<string, Route>;

export class Router {
  readonly #fixed = new Map<string, Map<string, Route>>();
  /** Routes with a parameter, by the part of their path before it. */
  readonly #withParam = new Map<string, Map<string, Route>>();

  constructor(routes: Routes) {
    for (const [key, route] of Object.entries(routes)) {
      const [method = '', path = ''] = key.split(' ');
      const prefix = path.replace(/\{\w+\}$/, '');
      const paths = prefix === path ? this.#fixed : this.#withParam;
      const methods = paths.get(prefix) ?? new Map<string, Route>();
      paths.set(prefix, methods.set(method, route));
    }
  }

  /** The routes of a decoded path, by method; undefined if there are none. The longest path wins. */
  find(path: string): { readonly methods: Methods; readonly param: string } | undefined {
    let methods = this.#fixed.get(path);
    if (methods !== undefined) return { methods, param: '' };
    for (let end = path.lastIndexOf('/') + 1; end > 1; end = path.lastIndexOf('/', end - 2) + 1) {
      methods = this.#withParam.get(path.slice(0, end));
      if (methods !== undefined) return { methods, param: path.slice(end) };
    }
    return undefined;
  }
}
