import type { Resource } from '../../../proto/acl/permission.ts';
import { withToken } from '../../acl/with-token.ts';
import type { HttpContext } from '../context.ts';
import { ApiRequest, type RequestParts } from '../request.ts';
import type { RouteAccess, RouteContext } from '../route.ts';

/** In Consul's order. `Authorization: Basic` is not a token: Prometheus always sends one. */
export function secretOf({ query, headers }: Pick<ApiRequest, 'query' | 'headers'>): string {
  const header = headers['x-consul-token'];
  const [, bearer = ''] = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '') ?? [];
  return query.get('token') || (typeof header === 'string' ? header.trim() : '') || bearer;
}

/** Rejects with TOKEN_UNKNOWN for an unknown token, also if the route needs none of its rights. */
export async function authenticate(
  { acl }: Pick<HttpContext, 'acl'>,
  parts: RequestParts,
): Promise<ApiRequest> {
  if (acl === null) return new ApiRequest(parts);
  const token = acl.secretFor(secretOf(parts));
  const findAccess = async () => acl.accessOf(token);
  return new ApiRequest({ ...parts, token, access: await findAccess(), findAccess });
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
export function forClient(context: RouteContext, { token }: ApiRequest): RouteContext {
  return { ...context, rpc: withToken(context.rpc, token) };
}
