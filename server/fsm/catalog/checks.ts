/**
 * Writes rows of checks and emits their events. `From` is always the status of the row before, so the events of a check form a
 * chain. Maintenance checks emit maintenance events, and serfHealth emits none.
 */

import { isMaintenanceId } from '../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { EventDraft } from '../../../proto/schema/event.ts';
import { withKeys } from '../../../proto/with-keys.ts';
import type { Change } from '../change.ts';
import { isSameData } from '../plain-data.ts';

/** A check without the time and the indexes, which the state machine adds. */
export type CheckInput = Omit<CheckRow, 'lastChange' | 'createIndex' | 'modifyIndex'>;

/** Fields of the event that do not depend on the change. */
export type EventMeta = Pick<EventDraft, 'Cause'> &
  Partial<Pick<EventDraft, 'ObservedAt' | 'Revision' | 'Evidence'>>;

/**
 * Which output to store when the status does not change. Agents keep their newest output themselves; external checks have no
 * agent.
 */
export type OutputPolicy = 'ofStatus' | 'newest';

/** Writes the row without an event. Returns true when it differed. */
export function writeCheck(change: Change, input: CheckInput, output: OutputPolicy = 'newest'): boolean {
  const before = change.catalog.check(input.node, input.id);
  const hasTurned = before?.status !== input.status;
  const kept = before !== undefined && !hasTurned && output === 'ofStatus' ? before.output : input.output;
  // Written out key by key: objects with the same key order are several times faster to create and read than copies.
  const row: CheckRow = {
    node: input.node,
    id: input.id,
    name: input.name,
    notes: input.notes,
    status: input.status,
    output: kept,
    lastChange: before === undefined || hasTurned ? change.time : before.lastChange,
    serviceId: input.serviceId,
    serviceName: input.serviceName,
    serviceTags: input.serviceTags,
    type: input.type,
    definition: input.definition,
    createIndex: before?.createIndex ?? change.index,
    modifyIndex: change.index,
  };
  if (before !== undefined && isSame(before, row)) return false;
  change.catalog.putCheck(row);
  return true;
}

/** Ignores the modify index. Compares first what differs most often. */
function isSame(before: CheckRow, row: CheckRow): boolean {
  if (before.output !== row.output || before.status !== row.status) return false;
  return isSameData({ ...before, modifyIndex: row.modifyIndex }, row);
}

/** Writes a check and emits an event when it is new or its status changed. Returns true when the row differed. */
export function putCheck(change: Change, input: CheckInput, meta: EventMeta, output: OutputPolicy): boolean {
  const before = change.catalog.check(input.node, input.id);
  const isDifferent = writeCheck(change, input, output);
  if (before === undefined || before.status !== input.status) {
    emitCheckEvent(
      change,
      input,
      before === undefined ? 'added' : 'changed',
      before?.status ?? '',
      input.status,
      meta,
    );
  }
  return isDifferent;
}

/** Removes a check. Returns true when it existed. */
export function removeCheck(change: Change, node: string, id: string, meta: EventMeta): boolean {
  const before = change.catalog.check(node, id);
  if (before === undefined) return false;
  change.catalog.removeCheck(node, id, change.index);
  emitCheckEvent(change, { ...before, output: '' }, 'removed', before.status, '', meta);
  return true;
}

/** Emits the event for a check whose row has changed or is not kept. */
export function emitCheckEvent(
  change: Change,
  check: Pick<CheckRow, 'node' | 'id' | 'output' | 'notes' | 'serviceId' | 'serviceName'>,
  move: 'added' | 'changed' | 'removed',
  from: string,
  to: string,
  meta: EventMeta,
): void {
  if (check.id === serfHealth) return;
  const common = {
    Node: check.node,
    Service: check.serviceId,
    ServiceName: check.serviceName,
    Check: check.id,
    Life: change.catalog.node(check.node)?.life ?? 0,
    ...meta,
  };
  if (!isMaintenanceId(check.id)) {
    change.emit({ Kind: `check.${move}`, From: from, To: to, Output: check.output, ...common });
    return;
  }
  const cause = { ...common, Cause: 'maintenance' as const };
  if (move === 'added') {
    change.emit({ Kind: 'maintenance.started', To: 'maintenance', Output: check.notes, ...cause });
  } else if (move === 'removed') {
    change.emit({ Kind: 'maintenance.ended', From: 'maintenance', ...cause });
  }
}

/** Adds the name and tags of the service from the catalog to an agent's check. */
export function checkInput(
  change: Change,
  node: string,
  check: Omit<CheckInput, 'node' | 'serviceName' | 'serviceTags'>,
): CheckInput {
  const service = check.serviceId === '' ? undefined : change.catalog.service(node, check.serviceId);
  return withKeys(check, { node, serviceName: service?.name ?? '', serviceTags: service?.tags ?? [] });
}
