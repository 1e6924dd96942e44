/** The rights that `catalog.write` needs. */
import type { ParamsOf } from '../../../proto/rpc.ts';
import { hasReservedId } from '../../catalog/reserved-writes.ts';
import type { MethodRequest } from '../method.ts';

/** What a registration replaces needs the right too. Throws PERMISSION_DENIED. */
export function requireWrite({ body }: ParamsOf<'catalog.write'>, request: MethodRequest): void {
  const access = request.caller.access();
  if (access.isUnrestricted) return;
  const { catalog } = request.consensus.fsm.state;
  const serviceName = (node: string, id: string) => catalog.service(node, id)?.name;
  const requireOwner = (node: string, name: string | undefined) =>
    name === undefined || name === ''
      ? access.require('node:write', node)
      : access.require('service:write', name);
  switch (body.kind) {
    case 'catalog.register': {
      const { node, service, checks } = body;
      if (hasReservedId(body)) access.require('node:write', node.name);
      if (!node.skipUpdate || catalog.node(node.name) === undefined) access.require('node:write', node.name);
      const renamed = node.id === '' ? undefined : catalog.nodeById(node.id);
      if (renamed !== undefined && renamed.name !== node.name) access.require('node:write', renamed.name);
      if (service !== null) {
        access.require('service:write', service.name);
        requireOwner(node.name, serviceName(node.name, service.id) ?? service.name);
      }
      for (const { id, serviceId } of checks) {
        const replaced = catalog.check(node.name, id);
        if (replaced !== undefined) requireOwner(node.name, replaced.serviceName);
        requireOwner(node.name, serviceId === service?.id ? service.name : serviceName(node.name, serviceId));
      }
      return;
    }
    case 'catalog.deregister': {
      const { node, serviceId, checkId } = body;
      if (hasReservedId(body)) access.require('node:write', node);
      const check = catalog.check(node, checkId);
      // As in Consul, the right to the node is enough.
      if (access.allows('node:write', node)) return;
      requireOwner(node, serviceName(node, serviceId) ?? check?.serviceName);
      return;
    }
    default:
      access.require('operator:write');
  }
}
