/**
 * Finds out why a problem must not be notified right now. A suppressed problem still writes its events to the
 * event log, and a receiver that was told about a failure is still told about its end.
 */

import { isSite } from '../../../proto/schema/catalog.ts';
import { type Dependency, labelsOf } from '../../../proto/schema/check-labels.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { hostSilenceLimits } from '../../../proto/schema/rpc/silences.ts';
import { ackKey, releasedOffset } from '../../state/fsm/problems/acknowledgements.ts';
import type { Inputs } from '../../state/fsm/problems/change-feed.ts';
import { causeOf, type Failure } from '../../state/fsm/problems/dependencies.ts';
import { itemInPlaceOf } from '../../state/fsm/problems/kubernetes-nodes.ts';
import { isNodeDown, linkParentOf, serversLink } from '../../state/fsm/problems/link-parents.ts';
import { siteMaintenanceReason } from '../../state/fsm/silences/maintenance.ts';
import {
  isSilencedByHost,
  maintenanceOf,
  type Named,
  namedOf,
  plannedOf,
  silencedHosts,
} from '../../state/fsm/silences/planned-suppression.ts';
import { siteOf } from '../../state/fsm/site-members.ts';
import type { State } from '../../state/fsm/state.ts';
import type { Incident, Member } from '../../state/fsm/tables/notify.ts';
import { hostSubjects } from '../held-back.ts';
import { instanceSubjects } from '../instance-subjects.ts';

export interface Suppression {
  readonly kind: 'silence' | 'maintenance' | 'start_period' | 'parent' | 'unconfirmed';
  /**
   * Explanation for display, such as `router-1 is down`. It claims no cause, because the problem may be the
   * older one.
   */
  readonly reason: string;
  /** When the silence ends, in Unix milliseconds. Set only for the kind `silence`. */
  readonly untilWallMs?: number;
  /**
   * The failed dependency (from `depends_on`) that is the root cause, and whether a silence or maintenance
   * applies to that dependency. Set only for the kind `parent`.
   */
  readonly parent?: {
    readonly name: string;
    readonly node: string;
    readonly check: string;
    readonly isSilenced: boolean;
  };
  /** The entry of `depends_on` that leads to `parent`. */
  readonly dependency?: Dependency;
}

/**
 * The maintenance of a host holds back a problem of another node only until that problem has been failing for
 * this long. The age of the maintenance would be no limit, because root on the host can start maintenance
 * again at any time. The maintenance of a site has no such limit, because no host can start it.
 */
export const parentMaintenanceMsMax = hostSilenceLimits.durationMs;

const starting: Suppression = {
  kind: 'start_period',
  reason: 'it or its agent has just started or reconnected',
};

/**
 * Returns the reason why the problem must not be notified: a silence, maintenance, a failed dependency, or
 * the start period (grace time) of a new check. Returns null if there is no such reason. `nowWallMs` is in
 * Unix milliseconds. Adds the nodes and services that it reads because of `depends_on` to `inputs`.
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
      : suppressedBy(state, namedOf(problem), nowWallMs, inputs, problem.failingMs);
  return found ?? silenceOfSite(state, problem, nowWallMs) ?? (problem.isStarting ? starting : null);
}

/**
 * A site is notified in place of its hosts, so it is silenced if all of them are silenced or in maintenance.
 */
function silenceOfSite(state: Readonly<State>, problem: Problem, nowWallMs: number): Suppression | null {
  if (problem.check !== '' || !isSite(state.catalog.node(problem.node))) return null;
  const all = hostSubjects(state, problem.node).map((host) => plannedOf(state, namedOf(host), nowWallMs));
  return all.includes(null) ? null : (all[0] ?? null);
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
      ? silenceOfSites(state, problem, nowWallMs, inputs)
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
 * check, or null. The node or check need not be failing. If it is, `failingMs` says for how long.
 */
export function suppressedBy(
  state: Readonly<State>,
  subject: Named,
  nowWallMs: number,
  inputs?: Inputs,
  failingMs = 0,
): Suppression | null {
  return (
    plannedOf(state, subject, nowWallMs) ??
    linkOf(state, subject, nowWallMs, inputs) ??
    dependencyOf(state, subject, nowWallMs, failingMs, inputs) ??
    nodeItemOf(state, subject, nowWallMs, inputs)
  );
}

/** Holds a missing host back if the check `kubernetes` has already reported its Node. */
function nodeItemOf(
  state: Readonly<State>,
  host: Named,
  nowWallMs: number,
  inputs?: Inputs,
): Suppression | null {
  const item = host.check === '' && itemInPlaceOf(state, host.node);
  if (!item) return null;
  const { node, check } = item.subject;
  inputs?.nodes.add(node);
  // Any host can register such an item, and must not hide another host with one that is never notified.
  if (suppressedBy(state, namedOf(item.subject), nowWallMs, inputs) !== null) return null;
  const parent = { name: `check ${check} on ${node}`, node, check, isSilenced: false };
  return { kind: 'parent', reason: 'its Kubernetes Node is already reported as not ready', parent };
}

const serversLinkName = "the servers' link to the remote agents";

/**
 * Returns the site, or the link of the servers, that explains the failure of a remote host or of something
 * that needs that host.
 */
function linkOf(
  state: Readonly<State>,
  subject: Named,
  nowWallMs: number,
  inputs?: Inputs,
): Suppression | null {
  const node = linkParentOf(state, subject, inputs);
  if (node === null) return null;
  const isServers = node === serversLink;
  const name = isServers ? serversLinkName : `site ${node}`;
  const isDown = isServers ? state.remoteOutage?.isOpen : isNodeDown(state, state.catalog.node(node)!);
  const isSilenced =
    !isServers && plannedOf(state, namedFailure(state, { node, check: '' }), nowWallMs) !== null;
  return {
    kind: 'parent',
    reason: `${name} ${isDown ? 'is down' : 'has only just recovered'}`,
    parent: { name, node, check: '', isSilenced },
  };
}

/**
 * Returns the name of the person who acknowledged the problem, either directly or through an incident that
 * contains it. Returns null if nobody has. An acknowledgement ends when the problem becomes critical. It also
 * ends when the check or node recovers and fails again, unless it is known to be flapping, when somebody
 * releases the problem, and when history is lost.
 */
export function acknowledgedBy(
  { acknowledgements, lostHistory }: Readonly<State>,
  problem: Problem,
  memberships: ReadonlyArray<{ readonly incident: Pick<Incident, 'id'>; readonly member: Member }>,
  isLasting: (member: Member) => boolean,
): string | null {
  if (acknowledgements.size === 0) return null;
  const flapping = memberships.filter(
    ({ member }) =>
      member.flapping !== 'no' &&
      member.isAcknowledged &&
      // Acknowledging a flapping check covers its further short failures, but not a later failure that
      // persists.
      !isLasting(member) &&
      (member.severity === 'critical' || problem.severity === 'warning'),
  );
  const fromOffset = Math.min(
    problem.severityOffset,
    ...flapping.map(({ member }) => member.notifiedOffset + 1),
  );
  const endedOffset = Math.max(lostHistory.offset, releasedOffset({ acknowledgements }, problem.key));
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
    ...memberships.map(({ incident, member }) => by(incident.id, member.notifiedOffset)),
  ];
  return names.find((name) => name !== null) ?? null;
}

function dependencyOf(
  state: Readonly<State>,
  subject: Named,
  nowWallMs: number,
  failingMs: number,
  inputs?: Inputs,
): Suppression | null {
  // Nobody is told about a failure that its host has silenced. As a cause, that failure would hide the
  // failures of other hosts too.
  const hasHostSilence = (failure: Failure) =>
    silencedHosts(state).has(failure.node) &&
    !failure.isMaintenance &&
    isSilencedByHost(state, namedFailure(state, failure), nowWallMs);
  const isPastMaintenanceLimit = (failure: Failure) =>
    failingMs >= parentMaintenanceMsMax &&
    failure.node !== subject.node &&
    state.catalog.node(failure.node)?.external !== true &&
    siteMaintenanceReason(state, siteOf(state, failure.node)) === undefined &&
    (failure.isMaintenance || maintenanceOf(state, namedFailure(state, failure)) !== null);
  const isIgnored = (failure: Failure) => hasHostSilence(failure) || isPastMaintenanceLimit(failure);
  const cause = causeOf(state, subject, inputs, { isIgnored });
  if (cause === null) return null;
  const { node, check, isMaintenance = false } = cause;
  if (node === serversLink) {
    const parent = { name: serversLinkName, node, check, isSilenced: false };
    return { dependency: cause.dependency, kind: 'parent', reason: `${serversLinkName} is down`, parent };
  }
  const row = state.catalog.check(node, check);
  const named = namedFailure(state, cause);
  const name = check === '' ? `node ${node}` : `check ${check} on ${node}`;
  const failure = check === '' ? `${node} is down` : `${name} is ${row?.status ?? 'critical'}`;
  // Maintenance cannot be turned off on an agent that is not running, so tell the operator how to remove a
  // node that will not come back.
  const advice = state.absentNodes.has(node)
    ? `, which is down; if it will not return, run \`rollcall force-leave ${node}\``
    : '';
  return {
    dependency: cause.dependency,
    kind: 'parent',
    reason: isMaintenance ? `there is maintenance on ${name}${advice}` : failure,
    parent: { name, node, check, isSilenced: isMaintenance || plannedOf(state, named, nowWallMs) !== null },
  };
}

function namedFailure({ catalog }: Readonly<State>, { node, check }: Failure): Named {
  const row = catalog.check(node, check);
  return { node, check, service: row?.serviceId ?? '', name: row?.name ?? '', labels: labelsOf(row) };
}
