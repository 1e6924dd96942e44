/**
 * Finds out why a problem must not be notified right now. A suppressed problem still writes its events to the
 * event log, and a receiver that was told about a failure is still told about its end.
 */

import { lastedMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { type HoldingRoot, holdingRootOf, plannedOfFailure } from '../../../state/fsm/causes/held-back.ts';
import { ackKey, releasedOffset } from '../../../state/fsm/problems/acknowledgements.ts';
import type { Inputs } from '../../../state/fsm/problems/change-feed.ts';
import { runningPlan } from '../../../state/fsm/silences/maintenance.ts';
import {
  isSilencedByHost,
  type Named,
  namedOf,
  plannedOf,
} from '../../../state/fsm/silences/planned-suppression.ts';
import { siteOf } from '../../../state/fsm/site-members.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/tables/notify.ts';
import type { SuppressionKind } from '../../records/problem-records.ts';
import { instanceSubjects } from '../routing/instance-subjects.ts';

export interface Suppression {
  readonly kind: SuppressionKind;
  /** Explanation for display, such as `router-1 is down`. */
  readonly reason: string;
  /** When the silence ends, in Unix milliseconds. Set only for the kind `silence`. */
  readonly untilWallMs?: number;
  /** The root that holds the problem back. Set only for the kind `parent`. */
  readonly parent?: HoldingRoot;
  /** Set if the suppression has ended, and lasts only until the check has a new result. */
  readonly isRechecking?: true;
}

const starting: Suppression = {
  kind: 'start_period',
  reason: 'it or its agent has just started or reconnected',
};

/**
 * Returns the reason why the problem must not be notified: a silence, maintenance, a failed dependency, or
 * the start period (grace time) of a new check. Returns null if there is no such reason. `nowWallMs` is in
 * Unix milliseconds. Adds the nodes and services on which the result depends to `inputs`.
 */
export function suppressionOf(
  state: Readonly<State>,
  problem: Problem,
  nowWallMs: number,
  inputs?: Inputs,
): Suppression | null {
  const found =
    problem.kind === 'service'
      ? silenceOfService(state, problem, nowWallMs, inputs)
      : suppressedBy(state, namedOf(problem), nowWallMs, inputs, lastedMs(problem));
  return found ?? (problem.isStarting ? starting : null);
}

/**
 * A whole service is silenced only if all its failed instances are. Otherwise one instance could silence it
 * with a tag or label.
 */
function silenceOfService(
  state: Readonly<State>,
  problem: Problem,
  nowWallMs: number,
  inputs?: Inputs,
): Suppression | null {
  const silence = plannedOf(state, namedOf(problem), nowWallMs);
  if (silence === null)
    return problem.causes.length === 0 && problem.ended === null
      ? (silenceOfSites(state, problem, nowWallMs, inputs) ?? planOfHosts(state, problem, inputs))
      : null;
  // A silence that needs no tag or label covers all instances, so thousands of them need not be read.
  const byName = { ...namedOf(problem), tags: [], labels: {}, datacenter: '' };
  if (plannedOf(state, byName, nowWallMs) !== null) return silence;
  inputs?.services.add(problem.serviceName);
  for (const instance of instanceSubjects(state, problem, ['down']))
    if (plannedOf(state, namedOf(instance), nowWallMs) === null) return null;
  return silence;
}

/**
 * A service has no causes while its instances are shut down or wait for their first results, as when a shop
 * closes or opens. It is then silenced if the sites of all these instances are.
 */
function silenceOfSites(
  state: Readonly<State>,
  problem: Problem,
  nowWallMs: number,
  inputs?: Inputs,
): Suppression | null {
  if (state.catalog.lookups.nodeSite.counts().length === 0) return null;
  inputs?.services.add(problem.serviceName);
  let found: Suppression | null = null;
  const stopped = [...state.absentNodes].flatMap(([node, { instances }]) =>
    instances
      .filter(({ subject }) => subject.serviceName === problem.serviceName)
      .map(({ subject }) => ({ ...subject, site: siteOf(state, node) })),
  );
  for (const instance of [...instanceSubjects(state, problem, ['down']), ...stopped]) {
    found = instance.site ? plannedOf(state, namedOf(instance), nowWallMs) : null;
    if (found === null) break;
  }
  return found;
}

/** Like `silenceOfSites`, if the hosts of all lacking instances are in planned maintenance. */
function planOfHosts(state: Readonly<State>, problem: Problem, inputs?: Inputs): Suppression | null {
  const { catalog, absentNodes, removedInstances, maintenanceLimits } = state;
  const { serviceName } = problem;
  inputs?.services.add(serviceName);
  // A host joins with only `serfHealth`. Its services follow, and the problem lists them a moment later.
  const isReturning = (node: string) => {
    const row = catalog.node(node);
    if (!runningPlan(state, node) || row?.state !== 'alive' || row.external) return false;
    if (catalog.servicesOf(node).length === 0) return catalog.sizeOf(node).rows <= 1;
    return (
      !problem.nodes?.includes(node) && catalog.servicesOf(node).some(({ name }) => name === serviceName)
    );
  };
  const hosts = [
    ...Array.from(catalog.discovery.of(serviceName)?.down ?? [], ({ row }) => row.node),
    ...[...absentNodes].flatMap(([node, { services }]) => (services.includes(serviceName) ? node : [])),
    ...(removedInstances.get(serviceName)?.hosts ?? []).map(({ node }) => node),
    ...[...maintenanceLimits.keys()].filter(isReturning),
  ];
  if (hosts.length === 0 || !hosts.every((node) => runningPlan(state, node))) return null;
  for (const node of hosts) inputs?.nodes.add(node);
  return { kind: 'maintenance', reason: runningPlan(state, hosts[0]!)?.reason ?? '' };
}

/**
 * Whether the silence of a host would hide failed instances on other hosts, if the service were suppressed
 * together with its `causes`. A problem lists only its first causes, so one host with many failing checks can
 * fill that list.
 */
export function hidesOtherHosts(
  state: Readonly<State>,
  { serviceName }: Problem,
  causes: readonly Problem[],
  nowWallMs: number,
): boolean {
  if (!causes.some((cause) => isSilencedByHost(state, namedOf(cause), nowWallMs))) return false;
  const listed = new Set(causes.map(({ node }) => node));
  for (const { row } of state.catalog.discovery.of(serviceName)?.down ?? [])
    if (!listed.has(row.node)) return true;
  return false;
}

/**
 * Returns the silence, maintenance or failed dependency that would suppress notifications about a node or
 * check, or null. The node or check need not be failing. If it is, `lastedMs` says for how long.
 */
export function suppressedBy(
  state: Readonly<State>,
  subject: Named,
  nowWallMs: number,
  inputs?: Inputs,
  lastedMs = 0,
): Suppression | null {
  const planned = plannedOfFailure(state, subject, nowWallMs);
  if (planned !== null) return planned;
  const parent = holdingRootOf(
    state,
    { node: subject.node, check: subject.check, lastedMs },
    nowWallMs,
    inputs,
  );
  return parent && { kind: 'parent', reason: parent.reason, parent };
}

/**
 * Returns the name of the person who acknowledged the problem, either directly or through an incident that
 * contains it. Returns null if nobody has. An acknowledgement ends when the severity changes. It also ends when
 * the check or node recovers and fails again, unless it is flapping or the end of its warning was not told
 * yet, when a warning is told with a further finding, when somebody releases the problem, and when history is
 * lost.
 */
export function acknowledgedBy(
  { acknowledgements, lostHistory }: Readonly<State>,
  problem: Problem,
  entries: ReadonlyArray<{ readonly incident: Pick<Incident, 'id'>; readonly told: ToldAlert }>,
  isLasting: (told: ToldAlert) => boolean,
): string | null {
  if (acknowledgements.size === 0) return null;
  const flapping = entries.filter(
    ({ told }) =>
      told.flapping !== 'no' &&
      told.isAcknowledged &&
      // Acknowledging a flapping check covers its further short failures, but not a later failure that
      // persists.
      !isLasting(told) &&
      (told.severity === 'critical' || problem.severity === 'warning'),
  );
  const warnings = entries.filter(({ told }) => told.warning && problem.severity === 'warning');
  const { improvedOffset = 0 } = problem;
  // An acknowledgement from before the end of an outage may have been about that outage.
  const lasting = warnings.filter(
    ({ told }) =>
      told.warning!.endsAfterMs > 0 && (told.isAcknowledged || told.notifiedOffset >= improvedOffset),
  );
  const fromOffset = Math.min(
    Math.max(problem.severityOffset, improvedOffset),
    ...[...flapping, ...lasting].map(({ told }) => told.notifiedOffset + 1),
  );
  const endedOffset = Math.max(
    lostHistory.offset,
    releasedOffset({ acknowledgements }, problem.key),
    ...warnings.map(({ told }) => (told.warning!.addedClusterMs === null ? 0 : told.notifiedOffset)),
  );
  const by = (key: string, afterOffset = 0) => {
    const found = acknowledgements.get(key);
    return found !== undefined &&
      found.offset >= fromOffset &&
      found.offset > Math.max(afterOffset, endedOffset)
      ? found.by
      : null;
  };
  const names = [
    by(problem.id),
    by(ackKey({ incident: '', node: problem.node, check: problem.check })),
    ...entries.map(({ incident, told }) => by(incident.id, told.notifiedOffset)),
  ];
  return names.find((name) => name !== null) ?? null;
}
