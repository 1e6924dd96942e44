/**
 * Writes rows of services and emits their events. Removing a service also removes its checks, with one event.
 */

import { type OwnService, ownService } from '../../../../proto/schema/catalog.ts';
import type { Change } from '../change.ts';
import { isSameData } from '../plain-data.ts';
import type { EventMeta } from './checks.ts';

const ownKeys = ownService.keyof().options;

/** Whether the catalog already has exactly this service on the node. */
export function hasService({ catalog }: Pick<Change, 'catalog'>, node: string, service: OwnService): boolean {
  const row = catalog.service(node, service.id);
  if (row === undefined) return false;
  for (const key of ownKeys) if (!isSameData(row[key], service[key])) return false;
  return true;
}

/** Writes a service to the catalog without emitting an event. Returns true if the row changed. */
export function writeService(change: Change, node: string, service: OwnService): boolean {
  if (hasService(change, node, service)) return false;
  const before = change.catalog.service(node, service.id);
  change.catalog.putService({
    ...service,
    node,
    createIndex: before?.createIndex ?? change.index,
    modifyIndex: change.index,
  });
  for (const check of change.catalog.checksOfService(node, service.id)) {
    const copy = { ...check, serviceName: service.name, serviceTags: service.tags };
    if (!isSameData(check, copy)) change.catalog.putCheck({ ...copy, modifyIndex: change.index });
  }
  return true;
}

/** Writes a service, and emits an event if the service is new. Returns true if the row changed. */
export function putService(change: Change, node: string, service: OwnService, meta: EventMeta): boolean {
  const isNew = change.catalog.service(node, service.id) === undefined;
  const isDifferent = writeService(change, node, service);
  if (isNew) tell(change, 'service.registered', node, service, meta);
  return isDifferent;
}

/** Removes a service with its checks. Returns true when it existed. */
export function removeService(change: Change, node: string, id: string, meta: EventMeta): boolean {
  const service = change.catalog.service(node, id);
  if (service === undefined) return false;
  deleteService(change, node, id);
  tell(change, 'service.deregistered', node, service, meta);
  return true;
}

/** Removes a service and its checks without emitting an event. */
export function deleteService(change: Change, node: string, id: string): void {
  for (const check of change.catalog.checksOfService(node, id)) {
    change.catalog.removeCheck(node, check.id, change.index);
  }
  change.catalog.removeService(node, id, change.index);
}

function tell(
  change: Change,
  kind: 'service.registered' | 'service.deregistered',
  node: string,
  { id, name }: OwnService,
  meta: EventMeta,
): void {
  const life = change.catalog.node(node)?.life ?? 0;
  change.emit({ Kind: kind, Node: node, Service: id, ServiceName: name, Life: life, ...meta });
}
