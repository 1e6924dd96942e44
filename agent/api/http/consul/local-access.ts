/**
 * Permission checks for the services and checks of this host. As in Consul, a service's check needs the
 * rights for that service, and every other check needs the rights for the node.
 */
import { type Access, anonymousId, anonymousSecret } from '../../../../proto/acl/access.ts';
import type { CheckDefinition } from '../../../../proto/schema/definitions.ts';
import type { ApiRequest } from '../request.ts';
import type { RouteContext } from '../route.ts';

type Context = Pick<RouteContext, 'facts' | 'local'>;

/** Throws PERMISSION_DENIED unless the request may change the local service with this id. */
export function requireServiceWrite({ access }: ApiRequest, { local }: Context, id: string): void {
  if (access.isUnrestricted) return;
  const service = local.services().find((own) => own.id === id);
  if (service === undefined) refuseAnonymous(access, id);
  else access.require('service:write', service.name);
}

/** Throws PERMISSION_DENIED unless the request may change the local check with this id. */
export function requireCheckWrite({ access }: ApiRequest, context: Context, id: string): void {
  if (access.isUnrestricted) return;
  const check = context.local.checks().find((own) => own.id === id);
  if (check === undefined) refuseAnonymous(access, id);
  else requireOwnerWrite(access, context, check.serviceId);
}

/**
 * Throws PERMISSION_DENIED unless the request may run the check or report its result. Either `check:write`
 * for this check id or the right to change the check is enough.
 */
export function requireCheckUpdate(request: ApiRequest, context: Context, id: string): void {
  if (!request.access.allows('check:write', id)) requireCheckWrite(request, context, id);
}

/**
 * Throws PERMISSION_DENIED unless the token may change the existing checks that `added` would replace. A new
 * check replaces the check with the same id, which may belong to another service. Replacing a fleet check (a
 * check that `rollcall apply` has stored for many hosts) needs `node:write`, even if the check belongs to a
 * service.
 */
export function requireReplacedChecks(
  access: Access,
  context: Context,
  added: readonly Pick<CheckDefinition, 'id' | 'serviceId'>[],
): void {
  if (access.isUnrestricted) return;
  if (added.some(({ id, serviceId }) => context.local.shared.hasFleetCheck(id, serviceId)))
    access.require('node:write', context.facts.node);
  const ids = new Set(added.map(({ id }) => id));
  const replaced = context.local.checks().filter(({ id }) => ids.has(id));
  for (const owner of new Set(replaced.map(({ serviceId }) => serviceId)))
    requireOwnerWrite(access, context, owner);
}

/**
 * Throws PERMISSION_DENIED unless the token may change the checks of this service, or the checks of the node
 * if `serviceId` is ''.
 */
export function requireOwnerWrite(access: Access, { facts, local }: Context, serviceId: string): void {
  if (access.isUnrestricted) return;
  const service = local.services().find(({ id }) => id === serviceId);
  if (service === undefined) access.require('node:write', facts.node);
  else access.require('service:write', service.name);
}

/**
 * Checks the permission for a service or check id that the agent does not know. Only the anonymous token is
 * checked, and every real token passes. A client may deregister something twice, and the second time the
 * agent cannot look up the service name that the permission depends on.
 */
function refuseAnonymous(access: Access, id: string): void {
  if (access.accessorId === anonymousId) access.require('service:write', id);
}

/**
 * Stores the request's token in an alias check, which needs it to read other checks. Other check types are
 * returned unchanged.
 */
export function withAliasToken({ token }: ApiRequest, check: CheckDefinition): CheckDefinition {
  if (token === undefined || check.spec.type !== 'alias') return check;
  return { ...check, token: token || anonymousSecret };
}
