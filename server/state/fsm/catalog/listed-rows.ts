/**
 * Tells subscribers of the changes of services and checks that no other event tells, so that a snapshot and the
 * later events give the next snapshot. Each row that comes, goes or gets another `Scope` has an event of its
 * own, because a filter may select that row alone. A service comes before its checks, and goes after them.
 */

import { isMaintenanceId } from '../../../../proto/schema/built-in-checks.ts';
import type { CheckRow, ServiceRow } from '../../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import type { EventDraft, Scope } from '../../../../proto/schema/event.ts';
import { setIn } from '../../catalog/by-node.ts';
import type { Change, EventFields } from '../change.ts';
import type { CoreState, ListedNodesState } from '../core-state.ts';
import { ruleOf } from '../former-rules.ts';
import { isSameData } from '../plain-data.ts';

export type ListedCheck = Pick<
  CheckRow,
  'node' | 'id' | 'status' | 'output' | 'notes' | 'serviceId' | 'serviceName' | 'serviceTags' | 'definition'
>;
export type ListedService = Pick<ServiceRow, 'node' | 'id' | 'name' | 'tags'>;
type Reason = Pick<EventDraft, 'Cause'> & Partial<Pick<EventDraft, 'ObservedAt'>>;

/** Returns the reason of the events that follow from an event of a node or service. */
export function cascadeOf({ ObservedAt = '' }: Partial<Reason> = {}): Reason {
  return { Cause: 'cascade', ObservedAt };
}

/**
 * Whether subscribers know of this check. An agent can report a result before it has registered the service of
 * the check, as after a boot, and the check is then listed when the service is.
 */
export function isListed(
  { catalog }: Pick<CoreState, 'catalog'>,
  { node, id, serviceId, serviceName }: Pick<CheckRow, 'node' | 'id' | 'serviceId' | 'serviceName'>,
): boolean {
  if (catalog.check(node, id) === undefined) return false;
  return serviceId === '' || catalog.service(node, serviceId)?.name === serviceName || isMaintenanceId(id);
}

/** Returns the checks of a node that a snapshot lists. */
export function listedChecksOf(state: Readonly<CoreState>, node: string): CheckRow[] {
  const kept = [...(state.keptMaintenance.get(node)?.values() ?? [])];
  return [
    ...state.catalog.checksOf(node).filter((row) => ruleOf(state, isListed)(state, row)),
    ...kept
      .filter(({ id }) => state.catalog.check(node, id) === undefined)
      .sort((a, b) => (a.id < b.id ? -1 : 1)),
  ];
}

const noScope: Scope = {};

/** Leaves out what is empty, to keep events small. */
export function scopeWith(tags: readonly string[], labels?: Readonly<Record<string, string>>): Scope {
  if (labels === undefined) return tags.length === 0 ? noScope : { Tags: tags };
  return tags.length === 0 ? { Labels: labels } : { Tags: tags, Labels: labels };
}

export function scopeOfCheck(check: Pick<CheckRow, 'serviceTags' | 'definition'>): Scope {
  return scopeWith(check.serviceTags, check.definition.Labels);
}

export function withSite(scope: Scope, Site: string): Scope {
  return Site === '' ? scope : { Site, ...scope };
}

/** Returns the fields of an event about a service, without the site. */
export function serviceEvent(
  step: 'registered' | 'updated' | 'deregistered',
  row: ListedService,
): EventFields {
  const { node: Node, id: Service, name: ServiceName, tags } = row;
  return { Kind: `service.${step}`, Node, Service, ServiceName, Scope: scopeWith(tags) };
}

/** Returns the fields of an event about a check, without the site. */
export function checkEvent(step: 'added' | 'updated' | 'removed', row: ListedCheck): EventFields {
  const isMaintenance = isMaintenanceId(row.id);
  const status = isMaintenance ? 'maintenance' : row.status;
  const isRemoved = step === 'removed';
  return {
    Kind: isMaintenance ? `maintenance.${isRemoved ? 'ended' : 'started'}` : `check.${step}`,
    Node: row.node,
    Service: row.serviceId,
    ServiceName: row.serviceName,
    Check: row.id,
    From: step === 'added' ? '' : status,
    To: isRemoved ? '' : status,
    Output: isRemoved ? '' : isMaintenance ? row.notes : row.output,
    Scope: scopeOfCheck(row),
  };
}

export function tell(change: Change, event: EventFields, reason: Reason): void {
  if (event.Check === serfHealth) return;
  const { Cause, ObservedAt = '' } = reason;
  change.emitForSubscribers({
    ...event,
    Life: change.catalog.node(event.Node!)?.life ?? 0,
    Cause,
    ObservedAt,
  });
}

/** Tells that the row of `event` has had other tags or labels, if it has. */
export function tellNewScope(change: Change, event: EventFields, before: Scope, reason: Reason): void {
  if (isSameData(before, event.Scope)) return;
  const ScopeBefore = withSite(before, change.state.listedSites.get(event.Node!) ?? '');
  tell(change, { ...event, ScopeBefore }, reason);
}

/**
 * Tells of a check that was written again with the same status. An argument is undefined if the check is not
 * listed in that form. With another service, it is another check to filters and tokens, so it goes and comes.
 */
export function tellRewrittenCheck(
  change: Change,
  before: ListedCheck | undefined,
  after: ListedCheck | undefined,
  reason: Reason,
): void {
  if (before && after && before.serviceId === after.serviceId && before.serviceName === after.serviceName) {
    tellNewScope(change, checkEvent('updated', after), scopeOfCheck(before), reason);
    return;
  }
  if (before) tell(change, checkEvent('removed', before), reason);
  if (after) tell(change, checkEvent('added', after), reason);
}

/** Tells that the checks of a service go. Call it before they are removed. */
export function tellChecksGo(change: Change, node: string, serviceId: string, reason: Reason): void {
  for (const row of change.catalog.checksOfService(node, serviceId))
    tell(change, checkEvent('removed', row), reason);
}

/**
 * Tells that the services and checks of a node go. Call it before they are removed. With `mayReturn`,
 * `listed-nodes.ts` decides later whether maintenance has ended, because a reboot does not end it.
 */
export function tellRowsGo(
  change: Change,
  node: string,
  mayReturn: boolean,
  reason: Reason = cascadeOf(),
): void {
  const { state, catalog } = change;
  for (const row of listedChecksOf(state, node)) {
    if (mayReturn && isMaintenanceId(row.id)) ruleOf(state, keepMaintenance)(state, row);
    else tell(change, checkEvent('removed', row), reason);
  }
  if (!mayReturn) state.keptMaintenance.delete(node);
  for (const row of catalog.servicesOf(node)) tell(change, serviceEvent('deregistered', row), reason);
}

export function keepMaintenance({ keptMaintenance }: ListedNodesState, row: CheckRow): void {
  setIn(keptMaintenance, row.node, row.id, row);
}

/** Removes all services and checks of a node. For `mayReturn`, see `tellRowsGo`. */
export function clearNode(change: Change, node: string, mayReturn: boolean, reason?: Reason): void {
  tellRowsGo(change, node, mayReturn, reason);
  change.catalog.clearNode(node, change.index);
}
