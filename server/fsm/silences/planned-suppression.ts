/** Whether maintenance or a silence applies to a failure. The marks in the event log and notifications both follow from it. */
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Silence } from '../../../proto/schema/rpc/silences.ts';
import type { State } from '../state.ts';
import { activeUntil, matchesSubject, type Subject } from './match.ts';

export interface PlannedSuppression {
  readonly kind: 'silence' | 'maintenance';
  readonly reason: string;
  /** Unix milliseconds; missing for maintenance. */
  readonly untilWallMs?: number;
}

/** A node or a check. `name` is that of the check. The optional fields are for one that the catalog no longer has. */
export type Named = Pick<Subject, 'node' | 'service' | 'check' | 'labels'> &
  Partial<Pick<Subject, 'serviceName' | 'tags'>> & { readonly name: string; readonly datacenter?: string };

/** Not for the state machine, because it uses time zone data. `nowWallMs` is in Unix milliseconds. */
export function plannedOf(
  state: Readonly<State>,
  alert: Named,
  nowWallMs: number,
): PlannedSuppression | null {
  return maintenanceOf(state, alert) ?? silenceOf(state, alert, (silence) => activeUntil(silence, nowWallMs));
}

/** Consul's maintenance mode of the node or of the service. It lasts while the node is shut down. */
export function maintenanceOf(
  { catalog, absentNodes }: Readonly<State>,
  { node, service }: Named,
): PlannedSuppression | null {
  const reasonOf = (id: string) => catalog.check(node, id)?.notes ?? absentNodes.get(node)?.maintenance[id];
  const reason =
    reasonOf(nodeMaintenance) ?? (service === '' ? undefined : reasonOf(serviceMaintenancePrefix + service));
  return reason === undefined ? null : { kind: 'maintenance', reason };
}

/** `endOf`: when a silence ends that applies now, Unix milliseconds; null if it does not apply. Of several, the one that ends last. */
function silenceOf(
  state: Readonly<State>,
  alert: Named,
  endOf: (silence: Silence) => number | null,
): PlannedSuppression | null {
  let found: PlannedSuppression | null = null;
  let untilWallMs = 0;
  const subject = state.silences.size === 0 ? null : subjectOf(state, alert);
  for (const silence of subject === null ? [] : state.silences.values()) {
    // Times of recurring silences take longer to compute than patterns.
    const endWallMs = matchesSubject(silence.match, subject!) ? (endOf(silence) ?? 0) : 0;
    if (endWallMs <= untilWallMs) continue;
    untilWallMs = endWallMs;
    found = { kind: 'silence', reason: `${silence.reason} (${silence.by})`, untilWallMs };
  }
  return found;
}

/**
 * The mark of a failure in the event log, or null. The state machine calls it, so it must not use time zone data: `recurring` has the ids of
 * the recurring silences that apply now.
 */
export function markOf(
  state: Readonly<State>,
  event: HealthEvent,
  nowWallMs: number,
  recurring: readonly string[],
): string | null {
  if (!isFailure(event)) return null;
  const { Node: node, Service: service, Check: check } = event;
  const row = state.catalog.check(node, check);
  const alert = { node, service, check, name: row?.name ?? '', labels: labelsOf(row) };
  const found =
    maintenanceOf(state, alert) ??
    silenceOf(state, alert, (silence) => {
      if (silence.recurring === null) return activeUntil(silence, nowWallMs);
      return recurring.includes(silence.id) ? Number.POSITIVE_INFINITY : null;
    });
  return found === null ? null : `${found.kind}: ${found.reason}`;
}

export function subjectOf({ catalog }: Readonly<State>, alert: Named): Subject {
  const service = alert.service === '' ? undefined : catalog.service(alert.node, alert.service);
  return {
    node: alert.node,
    service: alert.service,
    serviceName: service?.name ?? alert.serviceName ?? '',
    check: alert.check,
    checkName: alert.name,
    tags: service?.tags ?? alert.tags ?? [],
    labels: { datacenter: catalog.node(alert.node)?.datacenter ?? alert.datacenter ?? '', ...alert.labels },
  };
}

const failing: ReadonlySet<string> = new Set(['warning', 'critical', 'stale']);

function isFailure({ Kind, To }: HealthEvent): boolean {
  if (Kind === 'node.failed' || Kind === 'node.missing') return true;
  return (Kind.startsWith('check.') || Kind === 'service.changed') && failing.has(To);
}
