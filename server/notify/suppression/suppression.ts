/**
 * Why a problem is not notified at this time. Its events are in the log in any case, and a receiver that got a failure is also
 * notified of its end.
 */
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { type Named, plannedOf } from '../../fsm/silences/planned-suppression.ts';
import type { State } from '../../fsm/state.ts';
import { ackKey } from '../../fsm/tables/acknowledgements.ts';
import type { Incident, Member } from '../../fsm/tables/notify.ts';
import { causeOf } from './dependencies.ts';

export interface Suppression {
  readonly kind: 'silence' | 'maintenance' | 'start_period' | 'parent';
  /** For people, such as `consequence of the failure of node router-1`. */
  readonly reason: string;
  /** End of a silence, Unix milliseconds. */
  readonly untilWallMs?: number;
  /** The failure at the root, and whether a silence or maintenance applies to it. */
  readonly parent?: { readonly name: string; readonly node: string; readonly isSilenced: boolean };
}

const starting: Suppression = { kind: 'start_period', reason: 'it is new and has not passed yet' };

/** What applies to the problem itself, or null. `nowWallMs`: Unix milliseconds. */
export function suppressionOf(
  state: Readonly<State>,
  problem: Problem,
  nowWallMs: number,
): Suppression | null {
  const { node, service, serviceName, tags, check, checkName: name, labels, datacenter } = problem;
  const named = { node, service, serviceName, tags, check, name, labels, datacenter };
  return suppressedBy(state, named, nowWallMs) ?? (problem.isStarting ? starting : null);
}

/** The silence, maintenance or failed parent that applies to a node or check, whether it fails or not. */
export function suppressedBy(state: Readonly<State>, subject: Named, nowWallMs: number): Suppression | null {
  return plannedOf(state, subject, nowWallMs) ?? dependencyOf(state, subject, nowWallMs);
}

/**
 * Who has acknowledged the problem or an incident of any receiver that has it; null if nobody has. An acknowledgement ends when the
 * problem becomes critical, or fails again without being known as flapping.
 */
export function acknowledgedBy(
  { acknowledgements }: Readonly<State>,
  problem: Problem,
  memberships: ReadonlyArray<{ readonly incident: Incident; readonly member: Member }>,
  isLasting: (member: Member) => boolean,
): string | null {
  if (acknowledgements.size === 0) return null;
  const flapping = memberships.filter(
    ({ member }) =>
      member.flapping !== 'no' &&
      member.isAcknowledged &&
      // The person has acknowledged short failures, not one that began later and lasts.
      !isLasting(member) &&
      (member.severity === 'critical' || problem.severity === 'warning'),
  );
  const fromOffset = Math.min(
    problem.severityOffset,
    ...flapping.map(({ member }) => member.notifiedOffset + 1),
  );
  const by = (key: string, afterOffset = 0) => {
    const found = acknowledgements.get(key);
    return found !== undefined && found.offset >= fromOffset && found.offset > afterOffset ? found.by : null;
  };
  const names = [
    by(problem.id),
    by(ackKey({ incident: '', node: problem.node, check: problem.check })),
    ...memberships.map(({ incident, member }) => by(incident.id, member.notifiedOffset)),
  ];
  return names.find((name) => name !== null) ?? null;
}

function dependencyOf(state: Readonly<State>, subject: Named, nowWallMs: number): Suppression | null {
  const cause = causeOf(state, subject);
  if (cause === null) return null;
  const { node, check, isMaintenance = false } = cause;
  const row = state.catalog.check(node, check);
  const named = { node, check, service: row?.serviceId ?? '', name: row?.name ?? '', labels: labelsOf(row) };
  const name = check === '' ? `node ${node}` : `check ${check} on ${node}`;
  const failure = check === '' ? `the failure of ${name}` : name;
  // Nobody can end the maintenance of an agent that does not run.
  const advice = state.absentNodes.has(node)
    ? `, which is down; if it will not return, run \`rollcall force-leave ${node}\``
    : '';
  return {
    kind: 'parent',
    reason: `consequence of ${isMaintenance ? `maintenance on ${name}${advice}` : failure}`,
    parent: { name, node, isSilenced: isMaintenance || plannedOf(state, named, nowWallMs) !== null },
  };
}
