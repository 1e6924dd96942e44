/**
 * Why an alert is not notified at this time. Its events are in the log in any case, and a receiver that got a failure is also
 * notified of its end.
 */
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Silence } from '../../../proto/schema/notify/silence.ts';
import type { State } from '../../fsm/state.ts';
import type { Alert } from '../notification.ts';
import { ackKey } from './acknowledgements.ts';
import { causeOf } from './dependencies.ts';
import { activeUntil, matchesTarget, type Target } from './silences.ts';

export interface Suppression {
  readonly kind: 'silence' | 'maintenance' | 'dependency' | 'acknowledged';
  /** For people, such as `consequence of the failure of node router-1`. */
  readonly reason: string;
  /** Unix milliseconds; missing if the end is not known. Ask again then, or after an event. */
  readonly untilMs?: number;
  /** Of a dependency: the failure at the root, and whether a silence or maintenance applies to it. */
  readonly parent?: { readonly name: string; readonly isSilenced: boolean };
}

type Named = Pick<Alert, 'node' | 'service' | 'check' | 'name' | 'labels'>;

type Subject = Named & {
  readonly offset: number;
  /** Ids of the incidents in which the alert was notified. */
  readonly incidents?: readonly string[];
};

/** Null if the alert may be notified. `nowMs` is the wall clock in Unix milliseconds. */
export function suppressedBy(state: Readonly<State>, alert: Subject, nowMs: number): Suppression | null {
  return (
    plannedOf(state, alert, nowMs) ?? acknowledgementOf(state, alert) ?? dependencyOf(state, alert, nowMs)
  );
}

function plannedOf(state: Readonly<State>, alert: Named, nowMs: number): Suppression | null {
  return maintenanceOf(state, alert) ?? silenceOf(state, alert, (silence) => activeUntil(silence, nowMs));
}

/** Consul's maintenance mode of the node or of the service. */
function maintenanceOf({ catalog }: Readonly<State>, { node, service }: Named): Suppression | null {
  const ofNode = catalog.check(node, nodeMaintenance);
  const ofService = service === '' ? undefined : catalog.check(node, serviceMaintenancePrefix + service);
  const row = ofNode ?? ofService;
  return row === undefined ? null : { kind: 'maintenance', reason: row.notes };
}

/** `endOf`: when a silence ends that applies now, Unix milliseconds; null if it does not apply. Of several, the one that ends last. */
function silenceOf(
  state: Readonly<State>,
  alert: Named,
  endOf: (silence: Silence) => number | null,
): Suppression | null {
  let found: Suppression | null = null;
  let untilMs = 0;
  const target = state.silences.size === 0 ? null : targetOf(state, alert);
  for (const silence of target === null ? [] : state.silences.values()) {
    // Times of recurring silences take longer to compute than patterns.
    const endMs = matchesTarget(silence.match, target!) ? (endOf(silence) ?? 0) : 0;
    if (endMs <= untilMs) continue;
    untilMs = endMs;
    found = { kind: 'silence', reason: `${silence.reason} (${silence.by})`, untilMs };
  }
  return found;
}

/**
 * The mark of a failure in the event log, or null. The state machine calls it, so it must not use time zone data: `recurring` has the ids of
 * the recurring silences that apply now.
 */
export function markOf(
  state: Readonly<State>,
  { Node: node, Service: service, Check: check }: Pick<HealthEvent, 'Node' | 'Service' | 'Check'>,
  nowMs: number,
  recurring: readonly string[],
): string | null {
  const row = state.catalog.check(node, check);
  const alert = { node, service, check, name: row?.name ?? '', labels: labelsOf(row) };
  const found =
    maintenanceOf(state, alert) ??
    silenceOf(state, alert, (silence) => {
      if (silence.recurring === null) return activeUntil(silence, nowMs);
      return recurring.includes(silence.id) ? Number.POSITIVE_INFINITY : null;
    });
  return found === null ? null : `${found.kind}: ${found.reason}`;
}

function acknowledgementOf({ acknowledgements }: Readonly<State>, alert: Subject): Suppression | null {
  const { node, check, incidents = [] } = alert;
  const found = [...incidents, ackKey({ incident: '', node, check })]
    .map((key) => acknowledgements.get(key))
    .find((each) => each !== undefined && alert.offset <= each.offset);
  return found === undefined ? null : { kind: 'acknowledged', reason: `taken by ${found.by}` };
}

export function targetOf({ catalog }: Readonly<State>, alert: Named): Target {
  const service = alert.service === '' ? undefined : catalog.service(alert.node, alert.service);
  return {
    node: alert.node,
    service: alert.service,
    serviceName: service?.name ?? '',
    check: alert.check,
    checkName: alert.name,
    tags: service?.tags ?? [],
    labels: { datacenter: catalog.node(alert.node)?.datacenter ?? '', ...alert.labels },
  };
}

function dependencyOf(state: Readonly<State>, alert: Subject, nowMs: number): Suppression | null {
  const cause = causeOf(state.catalog, alert);
  if (cause === null) return null;
  const { node, check } = cause;
  const row = state.catalog.check(node, check);
  const named = { node, check, service: row?.serviceId ?? '', name: row?.name ?? '', labels: labelsOf(row) };
  const name = check === '' ? `node ${node}` : `check ${check} on ${node}`;
  return {
    kind: 'dependency',
    reason: `consequence of ${check === '' ? 'the failure of ' : ''}${name}`,
    parent: { name, isSilenced: plannedOf(state, named, nowMs) !== null },
  };
}
