/**
 * Answers "what holds this problem back?" for notifications, events and lists. It adds silences and maintenance
 * to the walk of `graph.ts`. The state machine must not call it, because silences need time zone data.
 *
 * A host that was only shut down holds back nothing but its pings (`member.ts`).
 */

import { isRemoteHost, isSite } from '../../../../proto/schema/catalog.ts';
import { type Dependency, labelsOf } from '../../../../proto/schema/check-labels.ts';
import { lastedMs, severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { hostSilenceLimits } from '../../../../proto/schema/rpc/silences.ts';
import { parseStoredCron } from '../../../../proto/time/cron.ts';
import { isExpectedToAnswer } from '../../catalog/site-counts.ts';
import { parsedOrNull } from '../parsed-rows.ts';
import type { Inputs } from '../problems/change-feed.ts';
import { problemSubjectOf } from '../problems/subject.ts';
import {
  hasEndlessMaintenance,
  plannedReason,
  runningPlan,
  siteMaintenanceReason,
} from '../silences/maintenance.ts';
import {
  isSilencedByHost,
  maintenanceOf,
  type Named,
  namedOf,
  plannedOf,
  silencedHosts,
} from '../silences/planned-suppression.ts';
import { hostsOfSite, siteOf } from '../site-members.ts';
import type { State } from '../state.ts';
import { isInMaintenance } from './declared.ts';
import { type Root, rootOf, waitOf } from './graph.ts';
import { serversLink } from './link.ts';
import { stoppedHostOf } from './member.ts';
import { beforeParentMs, type Failure, type ParentKind } from './parent-kind.ts';
import { firstStaleOf, isCutOffWithAgents, isUnchecked, reporter } from './reporter.ts';
import { failedWallMsOf, hasOutlived } from './same-failure.ts';

/**
 * The maintenance of a host, and the pause of a target or cron job, hold back a problem of another node only
 * until that problem has lasted this long. A pause is easily forgotten. The age of the maintenance would be no
 * limit, because root on the host can start maintenance again at any time. The maintenance of a site has no such limit, because no host can start it.
 */
export const parentMaintenanceMsMax = hostSilenceLimits.durationMs;

/** The root that holds a problem back. */
export interface HoldingRoot extends Failure {
  /** Such as `node router-1`. */
  readonly name: string;
  /** Such as `router-1 is down`. It claims no cause, because the problem may be the older one. */
  readonly reason: string;
  /** Whether the root is silenced or in maintenance, so that nobody is notified. */
  readonly isSilenced: boolean;
  /** Set if the root counts as down because of its maintenance. */
  readonly isInMaintenance?: true;
  /** The direct parent that leads to the root. Undefined if that is the root, and its kind words it. */
  readonly dependency: Dependency | undefined;
}

/**
 * Returns the root of the problem of a node or check, or null. Adds the nodes and services on which the result depends to `inputs`.
 */
export function holdingRootOf(
  state: Readonly<State>,
  subject: Problem,
  nowWallMs: number,
  inputs?: Inputs,
): HoldingRoot | null {
  const named = ({ node, check }: Failure): Named => {
    const row = state.catalog.check(node, check);
    return { node, check, service: row?.serviceId ?? '', name: row?.name ?? '', labels: labelsOf(row) };
  };
  // Nobody is told about a failure that its host has silenced. As a root, that failure would hide the
  // failures of other hosts too.
  const hasHostSilence = (failure: Failure) =>
    silencedHosts(state).has(failure.node) &&
    failure.maintenance === undefined &&
    isSilencedByHost(state, named(failure), nowWallMs);
  const isPastMaintenanceLimit = (failure: Failure) =>
    lastedMs(subject) >= parentMaintenanceMsMax &&
    failure.node !== subject.node &&
    (state.catalog.node(failure.node)?.external !== true ||
      (hasEndlessMaintenance(state, failure.node) && runningPlan(state, failure.node) === undefined)) &&
    siteMaintenanceReason(state, siteOf(state, failure.node)) === undefined &&
    isInMaintenance(state, failure);
  const isPlanned = (failure: Failure) =>
    failure.maintenance !== undefined ||
    (failure.node !== serversLink && plannedOfFailure(state, named(failure), nowWallMs) !== null);
  // The ping of a host that reboots is not told, so it must not hold back what depends on it.
  const isPingOfReboot = (failure: Failure) => {
    const host = stoppedHostOf({ state, inputs }, failure);
    return host?.missingClusterMs != null && maintenanceOf(state, namedOf(host.subject)) === null;
  };
  const start: Failure = { node: subject.node, check: subject.check };
  const isOlder = (failure: Failure, child: Failure) => {
    const times = child === start ? subject : state.problems.get(child.node)?.get(child.check);
    const failed = times && {
      ...child,
      failedWallMs: failedWallMsOf(times),
      nextRun: scheduleOf(state, child),
    };
    return !!failed && hasOutlived(state, failed, failure) && !isInMaintenance(state, failure);
  };
  const isIgnored = (failure: Failure, child: Failure) =>
    hasHostSilence(failure) ||
    isPastMaintenanceLimit(failure) ||
    isPingOfReboot(failure) ||
    isOlder(failure, child);
  const options = { inputs, isIgnored, isPlanned };
  let root = rootOf(state, start, options);
  if (
    isUnchecked(state, start) &&
    (root === null || !(isPlanned(root) || isCutOffWithAgents(state, start)))
  ) {
    // No message about its hosts names this target, so it gets its own, and only one for all its checks.
    const isIgnoredOrAgent = (failure: Failure, child: Failure, kind: ParentKind) =>
      isIgnored(failure, child) || (kind.cutsOff === true && isUnchecked(state, child));
    const ownRootOf = (failure: Failure) =>
      rootOf(state, failure, { ...options, isIgnored: isIgnoredOrAgent });
    const first = firstStaleOf(state, start.node)!;
    inputs?.nodes.add(start.node);
    root = ownRootOf(start);
    if (root === null && first.check !== start.check && !isPlanned(first) && ownRootOf(first) === null)
      root = { ...first, kind: reporter, dependency: { ...first, service: '' } };
  }
  // A parent that has noticed its root late must not lead to a root that the subject has outlived.
  if (root === null || isOlder(root, start)) return null;
  const words = root.kind.describe?.(state, root);
  const dependency = root.via ?? (words === undefined ? root.dependency : undefined);
  const { node, check } = root;
  return {
    node,
    check,
    ...(words ?? describe(state, root)),
    isSilenced: isPlanned(root),
    dependency,
    ...(root.maintenance !== undefined && { isInMaintenance: true }),
  };
}

/** Returns the times of a target's check with `cron`. */
function scheduleOf({ catalog, applied }: Readonly<State>, { node, check }: Failure) {
  const target = catalog.check(node, check)?.definition.Scheduled ? applied.targets.get(node) : undefined;
  const checks = target && parsedOrNull('targets', target)?.checks;
  const cron = checks?.find(({ definition }) => definition.id === check)?.definition.cron;
  const parsed = cron ? parseStoredCron(cron.expression, cron.timezone) : undefined;
  return parsed?.ok ? parsed.next : undefined;
}

/**
 * Returns the silence or maintenance of a node or check, or null. A site is notified in place of its hosts, so it
 * also counts as silenced if all of them are silenced or in maintenance.
 */
export function plannedOfFailure(state: Readonly<State>, subject: Named, nowWallMs: number) {
  const own = plannedOf(state, subject, nowWallMs);
  if (own !== null || subject.check !== '' || !isSite(state.catalog.node(subject.node))) return own;
  let planned: ReturnType<typeof plannedOf> = null;
  // Each host of a failed site asks this, so stop at the first host that can be notified.
  for (const name of state.catalog.lookups.nodeSite.nodes(subject.node).keys()) {
    const row = state.catalog.node(name);
    if (!isRemoteHost(row) || !isExpectedToAnswer(row)) continue;
    planned = plannedOf(state, namedOf(problemSubjectOf(state.catalog, name)), nowWallMs);
    if (planned === null) break;
  }
  return planned;
}

/**
 * Whether the root is the cause of a problem. That is not so if the problem began earlier before its root
 * than a verdict about that root can take.
 */
export function isCausedBy(state: Readonly<State>, problem: Problem, root: Failure): boolean {
  if (root.node === serversLink) return true;
  const row = state.problems.get(root.node)?.get(root.check);
  if (row?.ended !== null) return false;
  const sinceWallMs = Math.max(severitySinceWallMs(problem), problem.reopenedWallMs ?? 0);
  const unnoticedMs = Math.max(beforeParentMs, waitOf(state, problem).verdictMs);
  const earlyMs = (row.criticalSinceWallMs ?? row.sinceWallMs) - sinceWallMs - unnoticedMs;
  // A site whose hosts were shut down fails only after their `missing_after`.
  const wasOff = ({ name }: { name: string }) =>
    (state.absentNodes.get(name)?.missingAfterMs ?? 0) >= earlyMs;
  return earlyMs <= 0 || hostsOfSite(state.catalog, root.node).some(wasOff);
}

/** Returns the root that has caused a problem, or null. Lists show such a problem as a part of its root. */
export function causingRootOf(
  state: Readonly<State>,
  problem: Problem,
  nowWallMs: number,
): HoldingRoot | null {
  if (problem.kind !== 'check' && problem.kind !== 'node') return null;
  const root = holdingRootOf(state, problem, nowWallMs);
  return root !== null && isCausedBy(state, problem, root) ? root : null;
}

function describe(state: Readonly<State>, { node, check, maintenance }: Root) {
  const part = maintenance?.service ? `service ${maintenance.service}` : check && `check ${check}`;
  const title = state.catalog.node(node)?.title;
  const shown = title ?? node;
  const whole = title === undefined ? `node ${node}` : shown;
  const name = part === '' ? whole : `${part} on ${shown}`;
  if (maintenance === undefined) {
    const status = state.catalog.check(node, check)?.status ?? 'critical';
    return { name, reason: check === '' ? `${shown} is down` : `${name} is ${status}` };
  }
  // Maintenance cannot be turned off on an agent that is not running, so tell the operator how to remove a
  // node that will not come back. Maintenance with an end needs no such help.
  const hasEnd = [...(state.maintenanceLimits.get(node)?.values() ?? [])].some(({ isOver }) => !isOver);
  const advice =
    state.absentNodes.has(node) && !hasEnd && plannedReason(state, node) === undefined
      ? `, which is down; if it will not return, run \`rollcall force-leave ${node}\``
      : '';
  return { name, reason: `there is maintenance on ${name}${advice}` };
}
