import { anonymousId } from '../../../../proto/acl/access.ts';
import type { Permission, Resource } from '../../../../proto/acl/permission.ts';
import type { RouteAccess } from '../../../../proto/schema/api/operation.ts';
import { withToken } from '../../../link/servers/with-token.ts';
import type { HttpContext } from '../context.ts';
import { ApiRequest, type RequestParts } from '../request.ts';
import type { RouteContext } from '../route.ts';
import { secretOf } from './secret.ts';

/**
 * Looks up the rights of the request's ACL token. Rejects with TOKEN_UNKNOWN for an unknown token, even if
 * the route needs no rights.
 */
export async function authenticate(
  { acl }: Pick<HttpContext, 'acl'>,
  parts: RequestParts,
): Promise<ApiRequest> {
  if (acl === null) return new ApiRequest(parts);
  const token = acl.secretFor(secretOf(parts));
  const findAccess = async (isFresh = false) => acl.accessOf(token, isFresh);
  return new ApiRequest({ ...parts, token, access: await findAccess(), findAccess });
}

/**
 * Throws PERMISSION_DENIED if the request lacks the permission that its route declares. Does nothing for
 * routes that filter their results by permission or that check permissions in their handler.
 */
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
    cursor: request.param,
    event: request.param,
    key: request.param,
  };
  request.access.require(needed, names[resource]);
}

/**
 * Whether the request's connection is exempt from the limits for unauthenticated connections. It is exempt if
 * the request has a valid token, or if anonymous clients have a permission that the route needs (as they do
 * when ACLs are off).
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

/**
 * Checks permissions before the body is read, for routes whose handler finds the resource name (such as a
 * service name) in the body. Throws PERMISSION_DENIED if the token lacks the permission for every possible
 * name.
 */
export function authorizeForAnyName(needed: RouteAccess, { access }: ApiRequest): void {
  if (typeof needed === 'string' || !('inHandler' in needed)) return;
  const [first] = needed.inHandler;
  if (first !== undefined && !needed.inHandler.some((permission) => access.allowsAny(permission)))
    throw access.denied(first, '');
}

/** Lists the permissions that a route declares. A request needs at least one of them. */
export function permissionsOf(needed: RouteAccess): readonly Permission[] {
  if (needed === 'anyone') return [];
  if (typeof needed === 'string') return [needed];
  return 'filtered' in needed ? needed.filtered : needed.inHandler;
}

/**
 * Returns a context whose RPC calls carry the API client's token. The servers then check the client's rights
 * too, so an agent cannot give a client more rights than its token has.
 */
export function forClient(context: RouteContext, { token }: ApiRequest): RouteContext {
  return { ...context, rpc: withToken(context.rpc, token) };
}
