/** Decides whether a request may use a route. Handlers check rights that depend on names with the same `request.access`. */
import { type Access, fullAccess } from '../../../proto/acl/access.ts';
import type { Resource } from '../../../proto/acl/permission.ts';
import type { Rpc } from '../../../proto/rpc.ts';
import type { HttpContext } from '../context.ts';
import type { ApiRequest } from '../request.ts';
import type { RouteAccess, RouteContext } from '../route.ts';

/** In Consul's order. `Authorization: Basic` is not a token: Prometheus always sends one. */
export function secretOf({ query, headers }: Pick<ApiRequest, 'query' | 'headers'>): string {
  const header = headers['x-consul-token'];
  const [, bearer = ''] = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '') ?? [];
  return query.get('token') || (typeof header === 'string' ? header.trim() : '') || bearer;
}

/** Rejects with TOKEN_UNKNOWN for an unknown token, also if the route needs none of its rights. */
export async function accessOf({ acl }: Pick<HttpContext, 'acl'>, secret: string): Promise<Access> {
  return acl === null ? fullAccess : acl.accessOf(secret);
}

/** Throws PERMISSION_DENIED. */
export function authorize(
  needed: RouteAccess,
  request: ApiRequest,
  { facts }: Pick<HttpContext, 'facts'>,
): void {
  if (typeof needed !== 'string' || needed === 'anyone') return;
  const resource = needed.slice(0, needed.indexOf(':')) as Resource;
  const names: Partial<Record<Resource, string>> = {
    agent: facts.node,
    node: facts.node,
    event: request.param,
    key: request.param,
  };
  request.access.require(needed, names[resource]);
}

/** The servers check the rights of the client too: an agent cannot give it more than it has. */
export function forClient(context: RouteContext, secret: string): RouteContext {
  const { rpc, acl } = context;
  if (acl === null) return context;
  const token = acl.secretFor(secret);
  const clientRpc: Rpc = {
    call: (method, params, options) => rpc.call(method, params, { ...options, token }),
    stream: (method, params, options) => rpc.stream(method, params, { ...options, token }),
    send: (method, params) => rpc.send(method, params),
  };
  return { ...context, rpc: clientRpc };
}
