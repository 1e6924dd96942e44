/** Rights for the services and checks of this host, as in Consul: a check of a service belongs to the service, all others to the node. */
import { type Access, anonymousId, anonymousSecret } from '../../../proto/acl/access.ts';
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';
import type { ApiRequest } from '../request.ts';
import type { RouteContext } from '../route.ts';

type Context = Pick<RouteContext, 'facts' | 'local'>;

/** Throws PERMISSION_DENIED. */
export function requireServiceWrite({ access }: ApiRequest, { local }: Context, id: string): void {
  if (access.isUnrestricted) return;
  const service = local.services().find((own) => own.id === id);
  if (service === undefined) refuseAnonymous(access, id);
  else access.require('service:write', service.name);
}

/** Throws PERMISSION_DENIED. */
export function requireCheckWrite({ access }: ApiRequest, context: Context, id: string): void {
  if (access.isUnrestricted) return;
  const check = context.local.checks().find((own) => own.id === id);
  if (check === undefined) refuseAnonymous(access, id);
  else requireOwnerWrite(access, context, check.serviceId);
}

/** The right to report a result or to run the check, for which a `check` rule is enough. Throws PERMISSION_DENIED. */
export function requireCheckUpdate(request: ApiRequest, context: Context, id: string): void {
  if (!request.access.allows('check:write', id)) requireCheckWrite(request, context, id);
}

/**
 * New checks replace those with the same ids, which may have other owners. A fleet check belongs to the node, also if it checks a
 * service. Throws PERMISSION_DENIED.
 */
export function requireReplacedChecks(
  access: Access,
  context: Context,
  added: readonly Pick<CheckDefinition, 'id' | 'serviceId'>[],
): void {
  if (access.isUnrestricted) return;
  if (added.some(({ id, serviceId }) => context.local.hasFleetCheck(id, serviceId)))
    access.require('node:write', context.facts.node);
  const ids = new Set(added.map(({ id }) => id));
  const replaced = context.local.checks().filter(({ id }) => ids.has(id));
  for (const owner of new Set(replaced.map(({ serviceId }) => serviceId)))
    requireOwnerWrite(access, context, owner);
}

/** The right to add a check to this service, or to the node if `serviceId` is ''. */
export function requireOwnerWrite(access: Access, { facts, local }: Context, serviceId: string): void {
  if (access.isUnrestricted) return;
  const service = local.services().find(({ id }) => id === serviceId);
  if (service === undefined) access.require('node:write', facts.node);
  else access.require('service:write', service.name);
}

/** A client with a token may remove something twice; the second time, its name is not known any more. */
function refuseAnonymous(access: Access, id: string): void {
  if (access.accessorId === anonymousId) access.require('service:write', id);
}

/** An alias check reads other checks, so it keeps the token that registers it. No other check needs one. */
export function withAliasToken({ token }: ApiRequest, check: CheckDefinition): CheckDefinition {
  if (token === undefined || check.spec.type !== 'alias') return check;
  return { ...check, token: token || anonymousSecret };
}
