/** Writes rows of services and emits their events. Removing a service also removes its checks. */

import { isMaintenanceId } from '../../../../proto/schema/built-in-checks.ts';
import { type OwnService, ownService } from '../../../../proto/schema/catalog.ts';
import type { Change, EventFields } from '../change.ts';
import { isSameData } from '../plain-data.ts';
import type { EventMeta } from './checks.ts';
import {
  cascadeOf,
  scopeWith,
  serviceEvent,
  tell,
  tellChecksGo,
  tellNewScope,
  tellRewrittenCheck,
} from './listed-rows.ts';

const ownKeys = ownService.keyof().options;

/** Whether the catalog already has exactly this service on the node. */
export function hasService({ catalog }: Pick<Change, 'catalog'>, node: string, service: OwnService): boolean {
  const row = catalog.service(node, service.id);
  if (row === undefined) return false;
  for (const key of ownKeys) if (!isSameData(row[key], service[key])) return false;
  return true;
}

/** Writes a service, and emits an event if the service is new. Returns true if the row changed. */
export function putService(change: Change, node: string, service: OwnService, meta: EventMeta): boolean {
  if (hasService(change, node, service)) return false;
  const { catalog, index } = change;
  const before = catalog.service(node, service.id);
  const cascade = cascadeOf(meta);
  // With another name, it is another service to filters and tokens, so it goes and comes.
  const isRenamed = before !== undefined && before.name !== service.name;
  if (isRenamed) {
    tellChecksGo(change, node, service.id, cascade);
    tell(change, serviceEvent('deregistered', before), meta);
  }
  const row = { ...service, node, createIndex: before?.createIndex ?? index, modifyIndex: index };
  catalog.putService(row);
  const checks = catalog
    .checksOfService(node, service.id)
    .map((check) => [check, { ...check, serviceName: service.name, serviceTags: service.tags }] as const);
  for (const [check, copy] of checks)
    if (!isSameData(check, copy)) catalog.putCheck({ ...copy, modifyIndex: index });
  if (before === undefined) emit(change, serviceEvent('registered', row), meta);
  else if (isRenamed) tell(change, serviceEvent('registered', row), meta);
  else tellNewScope(change, serviceEvent('updated', row), scopeWith(before.tags), meta);
  for (const [check, copy] of checks) {
    const wasListed = !isRenamed && (before?.name === check.serviceName || isMaintenanceId(check.id));
    tellRewrittenCheck(change, wasListed ? check : undefined, copy, cascade);
  }
  return true;
}

/** Removes a service with its checks. Returns true when it existed. */
export function removeService(change: Change, node: string, id: string, meta: EventMeta): boolean {
  const { catalog, index } = change;
  const service = catalog.service(node, id);
  if (service === undefined) return false;
  tellChecksGo(change, node, id, cascadeOf(meta));
  for (const check of catalog.checksOfService(node, id)) catalog.removeCheck(node, check.id, index);
  catalog.removeService(node, id, index);
  emit(change, serviceEvent('deregistered', service), meta);
  return true;
}

function emit(change: Change, event: EventFields, meta: EventMeta): void {
  // The service `consul` only stands for a server, of which the tables learn by `server.*`.
  if (meta.Cause === 'raft') tell(change, event, meta);
  else change.emit({ ...event, Life: change.catalog.node(event.Node!)?.life ?? 0, ...meta });
}
