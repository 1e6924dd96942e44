/**
 * Restricts what writes through Consul's catalog API may do to built-in checks and to the servers' `consul`
 * service.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import {
  checkRowError,
  isReservedCheckId,
  isReservedServiceId,
  mayWriteCheckId,
  reservedIdText,
} from '../../../proto/schema/built-in-checks.ts';
import type { CatalogCommand } from '../../../proto/schema/command.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { Catalog } from './catalog.ts';

type Write = Extract<CatalogCommand, { kind: 'catalog.register' | 'catalog.deregister' }>;

/**
 * Whether the write names a reserved check id or service id. Such a write needs `node:write`, whichever
 * service it names.
 */
export function hasReservedId(body: Write): boolean {
  const { serviceId, checkIds } = idsOf(body);
  return isReservedServiceId(serviceId) || checkIds.some(isReservedCheckId);
}

/** Throws BAD_REQUEST for a registration or deregistration that no token may make. */
export function refuseReservedWrite(body: CatalogCommand, catalog: Catalog): void {
  if (body.kind !== 'catalog.register' && body.kind !== 'catalog.deregister') return;
  const error = writeError(body, catalog);
  if (error !== null) throw new ExpectedError('BAD_REQUEST', error);
}

function writeError(body: Write, catalog: Catalog): string | null {
  const { node, serviceId, checkIds } = idsOf(body);
  // Protect the `consul` service and `serfHealth` on a node with an agent. They reflect Raft and gossip, and
  // anti-entropy would not repair them.
  if (catalog.node(node)?.external === false) {
    if (isReservedServiceId(serviceId)) return reservedIdText('service', serviceId);
    if (checkIds.includes(serfHealth)) return reservedIdText('check', serfHealth);
  }
  if (body.kind === 'catalog.deregister') {
    return mayWriteCheckId('catalog', body.checkId) ? null : reservedIdText('check', body.checkId);
  }
  return body.checks.map((check) => checkRowError('catalog', check)).find((error) => error !== null) ?? null;
}

function idsOf(body: Write): { node: string; serviceId: string; checkIds: readonly string[] } {
  return body.kind === 'catalog.register'
    ? { node: body.node.name, serviceId: body.service?.id ?? '', checkIds: body.checks.map(({ id }) => id) }
    : { node: body.node, serviceId: body.serviceId, checkIds: [body.checkId] };
}
