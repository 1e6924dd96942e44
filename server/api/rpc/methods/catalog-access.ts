/** The rights that `catalog.write` needs. */
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import type { CheckRow, NodeRow } from '../../../../proto/schema/catalog.ts';
import type { CatalogCommand, WireBody } from '../../../../proto/schema/command.ts';
import { hasReservedId } from '../../../state/catalog/reserved-writes.ts';
import { sameTexts } from '../../../state/fsm/catalog/host-fields.ts';
import type { MethodRequest } from '../method.ts';

/**
 * Throws PERMISSION_DENIED unless the caller may make this catalog write. A registration also needs
 * permission for any service or check that it replaces.
 */
export function requireWrite({ body }: ParamsOf<'catalog.write'>, request: MethodRequest): void {
  const access = request.caller.access();
  if (access.isUnrestricted) return;
  const { catalog } = request.consensus.fsm.state;
  const serviceName = (node: string, id: string) => catalog.service(node, id)?.name;
  const requireOwner = (node: string, name: string | undefined) =>
    name === undefined || name === ''
      ? access.require('node:write', node)
      : access.require('service:write', name);
  // A check that was distributed with `rollcall apply` needs `node:write`, even if it checks a service.
  const requireCheck = (check: CheckRow) =>
    requireOwner(check.node, check.definition.FleetCheck ? undefined : check.serviceName);
  switch (body.kind) {
    case 'catalog.register': {
      const { node, service, checks } = body;
      if (hasReservedId(body)) access.require('node:write', node.name);
      const row = catalog.node(node.name);
      // A registration that leaves the node unchanged needs no `node:write`. The caller must then have
      // `node:read`, though. Otherwise it could guess the node's address or metadata, and a successful
      // registration would confirm the guess.
      const keepsNode =
        row !== undefined &&
        (node.skipUpdate || (access.allows('node:read', node.name) && isUnchanged(row, node)));
      // Every write needs some right, also one that changes nothing. Otherwise anybody could fill the Raft
      // log.
      const needsNoOtherRight = service === null && checks.length === 0 && !access.allowsAny('service:write');
      if (!keepsNode || needsNoOtherRight) access.require('node:write', node.name);
      const renamed = node.id === '' ? undefined : catalog.nodeById(node.id);
      if (renamed !== undefined && renamed.name !== node.name) access.require('node:write', renamed.name);
      if (service !== null) {
        access.require('service:write', service.name);
        requireOwner(node.name, serviceName(node.name, service.id) ?? service.name);
      }
      for (const { id, serviceId, definition } of checks) {
        if (definition.FleetCheck) access.require('node:write', node.name);
        const replaced = catalog.check(node.name, id);
        if (replaced !== undefined) requireCheck(replaced);
        requireOwner(node.name, serviceId === service?.id ? service.name : serviceName(node.name, serviceId));
      }
      return;
    }
    case 'catalog.deregister': {
      const { node, serviceId, checkId } = body;
      if (hasReservedId(body)) access.require('node:write', node);
      const check = catalog.check(node, checkId);
      // As in Consul, `node:write` is enough to deregister anything on the node.
      if (access.allows('node:write', node)) return;
      requireOwner(node, serviceName(node, serviceId) ?? check?.serviceName);
      const isRemoved = (row: CheckRow) => (serviceId === '' ? row === check : row.serviceId === serviceId);
      for (const row of catalog.checksOf(node).filter(isRemoved)) requireCheck(row);
      return;
    }
    default:
      access.require('operator:write');
  }
}

/**
 * Sets `skipUpdate` on a registration by a caller without `node:write`. Otherwise the registration could undo
 * a change of the node that is committed between the permission check and the registration itself.
 *
 * Also sets `skipUpdate` for an enrolled host. The state machine then refuses the registration if the host is
 * revoked before it is applied.
 */
export function limitedToRights(
  body: CatalogCommand,
  { caller, consensus }: Pick<MethodRequest, 'caller' | 'consensus'>,
): CatalogCommand {
  if (body.kind !== 'catalog.register') return body;
  const isEnrolled = consensus.fsm.state.enrolledNodes.has(body.node.name);
  if (!isEnrolled && caller.access().allows('node:write', body.node.name)) return body;
  return { ...body, node: { ...body.node, skipUpdate: true } };
}

function isUnchanged(row: NodeRow, node: WireBody<'catalog.register'>['node']): boolean {
  return (
    (node.id === '' || node.id === row.id) &&
    node.address === row.address &&
    sameTexts(node.taggedAddresses ?? {}, row.taggedAddresses ?? {}) &&
    sameTexts(node.meta ?? {}, row.meta ?? {})
  );
}
