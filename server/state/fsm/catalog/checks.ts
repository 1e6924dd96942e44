/**
 * Writes checks to the catalog and emits their events. An event's `From` is always the check's previous
 * status in the catalog, so the events of a check form an unbroken chain. Maintenance checks emit maintenance
 * events, and `serfHealth` emits no events.
 */

import { isMaintenanceId } from '../../../../proto/schema/built-in-checks.ts';
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import type { EventDraft } from '../../../../proto/schema/event.ts';
import { causeFields } from '../cause-fields.ts';
import type { Change, EventFields } from '../change.ts';
import { ruleOf } from '../former-rules.ts';
import { isSameData } from '../plain-data.ts';
import { isListed, type ListedCheck, scopeOfCheck, tellRewrittenCheck } from './listed-rows.ts';

/** A check without the time and the indexes, which the state machine adds. */
export type CheckInput = Omit<CheckRow, 'lastChange' | 'createIndex' | 'modifyIndex'>;

/** The event fields that the caller supplies, because they cannot be derived from the changed row. */
export type EventMeta = Pick<EventDraft, 'Cause'> &
  Partial<Pick<EventDraft, 'ObservedAt' | 'Revision' | 'Evidence' | 'Output'>>;

/**
 * Which output to store when a check's status does not change. `ofStatus` keeps the output of the last status
 * change. That is enough for an agent's checks, because the agent keeps the newest output itself. `newest`
 * stores the new output, and is meant for external checks, which have no agent.
 */
export type OutputPolicy = 'ofStatus' | 'newest';

/**
 * Writes a check to the catalog without emitting an event. A new status begins at `time`, by default that of
 * the command. Returns true if the row changed.
 */
export function writeCheck(
  change: Change,
  input: CheckInput,
  output: OutputPolicy = 'newest',
  time = '',
): boolean {
  const before = change.catalog.check(input.node, input.id);
  const hasTurned = before?.status !== input.status;
  const kept = before !== undefined && !hasTurned && output === 'ofStatus' ? before : input;
  // List every key explicitly instead of spreading `input`. Objects with the same key order are several times
  // faster to create and read.
  const row: CheckRow = {
    node: input.node,
    id: input.id,
    name: input.name,
    notes: input.notes,
    status: input.status,
    output: kept.output,
    lastChange: before === undefined || hasTurned ? time || change.time : before.lastChange,
    serviceId: input.serviceId,
    serviceName: input.serviceName,
    serviceTags: input.serviceTags,
    type: input.type,
    definition: input.definition,
    createIndex: before?.createIndex ?? change.index,
    modifyIndex: change.index,
  };
  if (input.hasAnswered !== undefined) row.hasAnswered = input.hasAnswered;
  if (input.isPrediction) row.isPrediction = true;
  if (kept.votes || kept.resultCause) Object.assign(row, ruleOf(change.state, causeFields)(kept));
  if (before !== undefined && isSame(before, row)) return false;
  change.catalog.putCheck(row);
  return true;
}

/** Compares two check rows, ignoring `modifyIndex`. The fields that differ most often are compared first. */
function isSame(before: CheckRow, row: CheckRow): boolean {
  if (before.output !== row.output || before.status !== row.status) return false;
  return isSameData({ ...before, modifyIndex: row.modifyIndex }, row);
}

/**
 * Writes a check, and emits an event if the check is new or its status changed. Returns true if the row
 * changed.
 */
export function putCheck(change: Change, input: CheckInput, meta: EventMeta, output: OutputPolicy): boolean {
  const before = change.catalog.check(input.node, input.id);
  const observedAt = ruleOf(change.state, changeTimeOf)(change, input.node, meta);
  const isRedefined = before !== undefined && !hasSameScope(before, input);
  const wasListed = isRedefined && isListed(change, before);
  const isDifferent = writeCheck(change, input, output, observedAt);
  if (isRedefined && isDifferent) {
    // A new status follows in an event of its own, with its output.
    const after = before.status === input.status ? input : { ...input, status: before.status, output: '' };
    tellRewrittenCheck(
      change,
      wasListed ? before : undefined,
      isListed(change, after) ? after : undefined,
      meta,
    );
  }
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

/** Returns the `lastChange` of a new status, or '' for the time of the command. A change may be reported late. */
export function changeTimeOf(_change: Change, _node: string, { ObservedAt = '' }: EventMeta): string {
  return ObservedAt;
}

/** A quick test that may answer false for equal values. A new result of an agent keeps the very same objects. */
function hasSameScope(before: CheckRow, input: CheckInput): boolean {
  return (
    before.serviceId === input.serviceId &&
    before.serviceName === input.serviceName &&
    (before.serviceTags === input.serviceTags ||
      before.serviceTags.length + input.serviceTags.length === 0) &&
    before.definition.Labels === input.definition.Labels
  );
}

/** Removes a check. Returns true when it existed. */
export function removeCheck(change: Change, node: string, id: string, meta: EventMeta): boolean {
  const before = change.catalog.check(node, id);
  if (before === undefined) return false;
  change.catalog.removeCheck(node, id, change.index);
  emitCheckEvent(change, { ...before, output: '' }, 'removed', before.status, '', meta);
  return true;
}

/**
 * Emits the event for a check that was added, changed or removed. Also used for checks that the catalog does
 * not store, such as those of a node that has left.
 */
export function emitCheckEvent(
  change: Change,
  check: Omit<ListedCheck, 'status'>,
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
    Scope: scopeOfCheck(check),
    ...meta,
  };
  if (!isMaintenanceId(check.id)) {
    // Subscribers miss no result, but a check that they cannot list is not added for them.
    const isUnlisted = move !== 'removed' && !ruleOf(change.state, isListed)(change, check);
    const fields: EventFields = {
      Kind: `check.${move}`,
      From: from,
      To: to,
      Output: check.output,
      ...common,
    };
    change.emit(fields, isUnlisted ? { Kind: 'check.changed', Unlisted: true } : undefined);
    return;
  }
  const cause = { ...common, Cause: 'maintenance' as const };
  if (move === 'added') {
    change.emit({ Kind: 'maintenance.started', To: 'maintenance', Output: check.notes, ...cause });
  } else if (move === 'removed') {
    change.emit({ Kind: 'maintenance.ended', From: 'maintenance', ...cause });
  }
}

/** Completes an agent's check with the name and tags of its service, taken from the catalog. */
export function checkInput(
  change: Change,
  node: string,
  check: Omit<CheckInput, 'node' | 'serviceName' | 'serviceTags'>,
): CheckInput {
  const service = check.serviceId === '' ? undefined : change.catalog.service(node, check.serviceId);
  return { ...check, node, serviceName: service?.name ?? '', serviceTags: service?.tags ?? [] };
}
