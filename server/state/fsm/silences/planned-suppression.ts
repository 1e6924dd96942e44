/**
 * Decides whether maintenance or a silence applies to a failure. This determines both the `Suppressed` field
 * of events and whether the failure is notified.
 */

import { labelsOf } from '../../../../proto/schema/check-labels.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import type { ProblemSubject } from '../../../../proto/schema/rpc/problems.ts';
import type { Silence } from '../../../../proto/schema/rpc/silences.ts';
import { ownersOfItem } from '../../../../proto/wording/plain-words.ts';
import { type RuledState, ruleOf } from '../former-rules.ts';
import { type MemberState, membersOf, siteOf } from '../site-members.ts';
import { type MaintenanceState, maintenanceReason, siteMaintenanceReason } from './maintenance.ts';
import { activeUntil, matchesNode, type Subject, silencesFor } from './match.ts';

export type SilencedState = MaintenanceState &
  RuledState & { readonly silences: ReadonlyMap<string, Silence> };

export interface PlannedSuppression {
  readonly kind: 'silence' | 'maintenance';
  readonly reason: string;
  /** End of the silence in Unix milliseconds; not set for maintenance. */
  readonly untilWallMs?: number;
}

/**
 * Identifies a node or a check; `name` is the check's name. The optional fields serve as a fallback if the
 * catalog no longer contains the node or service.
 */
export type Named = Pick<Subject, 'node' | 'service' | 'check' | 'labels'> &
  Partial<Pick<Subject, 'serviceName' | 'tags' | 'site'>> & {
    readonly name: string;
    readonly datacenter?: string;
  };

export function namedOf(subject: ProblemSubject): Named {
  const { node, service, serviceName, tags, check, checkName: name, labels, datacenter, site } = subject;
  return { node, service, serviceName, tags, check, name, labels, datacenter, site };
}

/**
 * Returns the maintenance or silence that applies at `nowWallMs` (Unix milliseconds), or null. The state
 * machine must not call this, because it uses time zone data, which may differ between servers.
 */
export function plannedOf(state: SilencedState, alert: Named, nowWallMs: number): PlannedSuppression | null {
  return maintenanceOf(state, alert) ?? silenceOf(state, alert, (silence) => activeUntil(silence, nowWallMs));
}

/**
 * Whether only a silence that the host has added itself applies at `nowWallMs`. Like `plannedOf`, not for the
 * state machine.
 */
export function isSilencedByHost(state: SilencedState, alert: Named, nowWallMs: number): boolean {
  const has = (isOfHost: boolean) =>
    silenceOf(state, alert, (silence) =>
      (silence.host !== undefined) === isOfHost ? activeUntil(silence, nowWallMs) : null,
    ) !== null;
  return has(true) && !has(false) && maintenanceOf(state, alert) === null;
}

const hostsBySilences = new WeakMap<SilencedState['silences'], ReadonlySet<string>>();

/**
 * Returns the hosts with a silence of their own, active or not. It is cached, because it is needed for each
 * instance of a failed parent.
 */
export function silencedHosts({ silences }: SilencedState): ReadonlySet<string> {
  if (!hostsBySilences.has(silences))
    hostsBySilences.set(silences, new Set([...silences.values()].flatMap(({ host }) => host ?? [])));
  return hostsBySilences.get(silences)!;
}

/** Returns the maintenance mode that applies to the node or service, or null. */
export function maintenanceOf(
  state: SilencedState,
  { node, service, site = '' }: Named,
): PlannedSuppression | null {
  const reason = maintenanceReason(state, node, service) ?? siteMaintenanceReason(state, site);
  return reason === undefined ? null : { kind: 'maintenance', reason };
}

/**
 * Returns the active silence that matches the alert; if there are several, the one that ends last. `endOf`
 * returns the end of an active silence in Unix milliseconds, and null for an inactive one.
 */
export function silenceOf(
  state: SilencedState,
  alert: Named,
  endOf: (silence: Silence) => number | null,
): PlannedSuppression | null {
  let found: PlannedSuppression | null = null;
  let untilWallMs = 0;
  if (state.silences.size === 0) return null;
  for (const silence of silencesFor(state.silences, silenceSubjectOf(state, alert))) {
    const endWallMs = endOf(silence) ?? 0;
    if (endWallMs <= untilWallMs) continue;
    untilWallMs = endWallMs;
    // A host can state any name as the author.
    const by = silence.host === undefined ? silence.by : `${silence.by} on ${silence.host}`;
    found = { kind: 'silence', reason: `${silence.reason} (${by})`, untilWallMs };
  }
  return found;
}

/**
 * Returns the text for the `Suppressed` field of a failure event, or null if no maintenance or silence
 * applies. The state machine calls this function, so it must not evaluate schedules with time zone data,
 * which may differ between servers. Instead, the leader passes the ids of the active recurring silences in
 * `recurring`.
 */
export function markOf(
  state: SilencedState,
  event: HealthEvent,
  nowWallMs: number,
  recurring: readonly string[],
): string | null {
  if (!isFailure(event)) return null;
  const { Node: node, Service: service, Check: check } = event;
  const row = state.catalog.check(node, check);
  const alert = { node, service, check, name: row?.name ?? '', labels: labelsOf(row) };
  const endOf = (silence: Silence) => {
    if (silence.recurring === null) return activeUntil(silence, nowWallMs);
    return recurring.includes(silence.id) ? Number.POSITIVE_INFINITY : null;
  };
  const found = maintenanceOf(state, alert) ?? silenceOf(state, alert, endOf);
  return found && `${found.kind}: ${found.reason}`;
}

/** Returns the nodes of the catalog on which a silence can be for anything. */
export function nodesOf(state: MemberState, { host, match }: Silence): readonly string[] {
  if (host !== undefined) return [host];
  if (match.node === '') return state.catalog.names();
  const named = [...state.catalog.lookups.nodeName.nodes(match.node.toLowerCase()).keys()];
  if (named.length > 0 && !/[*?]/.test(match.node))
    return [...new Set(named.flatMap((name) => [name, ...membersOf(state, name)]))];
  return state.catalog.names().filter((node) => matchesNode(match, node, siteOf(state, node)));
}

export function silenceSubjectOf(state: MemberState & RuledState, alert: Named): Subject {
  const { catalog } = state;
  const service = alert.service === '' ? undefined : catalog.service(alert.node, alert.service);
  return {
    node: alert.node,
    site: alert.site ?? siteOf(state, alert.node),
    service: alert.service,
    serviceName: service?.name ?? alert.serviceName ?? '',
    check: alert.check,
    checkName: alert.name,
    owners: ruleOf(state, ownersOfItem)(alert.check),
    tags: service?.tags ?? alert.tags ?? [],
    labels: { datacenter: catalog.node(alert.node)?.datacenter ?? alert.datacenter ?? '', ...alert.labels },
  };
}

const failing: ReadonlySet<string> = new Set(['warning', 'critical', 'stale']);

function isFailure({ Kind, To }: HealthEvent): boolean {
  if (Kind === 'node.failed' || Kind === 'node.missing') return true;
  return (Kind.startsWith('check.') || Kind === 'service.changed') && failing.has(To);
}
