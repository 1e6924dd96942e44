import { anonymousId } from '../../../proto/acl/access.ts';
import type { Permission, Resource } from '../../../proto/acl/permission.ts';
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

/**
 * Whether the connection of a request may leave the budget for callers without credentials: the request has a valid token, or
 * everybody has a right that its route needs, as without access control.
 */
export function isTrusted(needed: RouteAccess, request: ApiRequest): boolean {
  return (
    hasToken(request) || permissionsOf(needed).some((permission) => request.access.allowsAny(permission))
  );
}

/** Whether the request has a valid token other than the anonymous one. */
export function hasToken({ access }: ApiRequest): boolean {
  return !access.isUnrestricted && access.accessorId !== anonymousId;
}

/** For a route whose handler finds the name to check in the body. Throws PERMISSION_DENIED if no name would be allowed. */
export function authorizeForAnyName(needed: RouteAccess, { access }: ApiRequest): void {
  if (typeof needed === 'string' || !('inHandler' in needed)) return;
  const [first] = needed.inHandler;
  if (first !== undefined && !needed.inHandler.some((permission) => access.allowsAny(permission)))
    throw access.denied(first, '');
}

/** The permissions of which a route needs at least one. */
export function permissionsOf(needed: RouteAccess): readonly Permission[] {
  if (needed === 'anyone') return [];
  if (typeof needed === 'string') return [needed];
  return 'filtered' in needed ? needed.filtered : needed.inHandler;
}

/** The servers check the rights of the client too: an agent cannot give it more than it has. */
export function forClient(context: RouteContext, { token }: ApiRequest): RouteContext {
  return { ...context, rpc: withToken(context.rpc, token) };
}
