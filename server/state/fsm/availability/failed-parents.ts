/**
 * Keeps the failure of a parent (`depends_on`) out of the uptime of a target. While the agents cannot reach a
 * website because their own uplink has failed, nobody knows whether the website works, so that time counts as
 * unknown. A website that answers with an error, or whose own host has failed, is down. The maintenance of a
 * parent counts as the target's own while it holds back the message about the target.
 *
 * The checks of the target and of its parent run at different times. The target may therefore become critical
 * shortly before the parent, and stay critical for a short time after it. Both times are first recorded as
 * down, and corrected afterwards.
 *
 * A target that has worked 15 minutes after its parent failed has a fault of its own, and is down too
 * (`../causes/same-failure.ts`).
 *
 * The time is also unknown if the leader has found the uplink lost, which needs no `depends_on`.
 */

import { isReservedCheckId } from '../../../../proto/schema/built-in-checks.ts';
import { type CheckRow, isSite } from '../../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { CatalogChanges } from '../../catalog/catalog.ts';
import { hasParent, isInMaintenance } from '../causes/declared.ts';
import { type Root, type RootOptions, rootOf } from '../causes/graph.ts';
import { membersOf } from '../causes/member.ts';
import type { CauseState, Failure } from '../causes/parent-kind.ts';
import { failedWallMsOf, hasOutlived } from '../causes/same-failure.ts';
import type { CoreState } from '../core-state.ts';
import { ruleOf } from '../former-rules.ts';
import type { SubscriberUpdatesState } from '../notify/subscriber-updates.ts';
import { noChanges } from '../problems/change-feed.ts';
import { storedDoubtOf } from '../uplink-doubt.ts';
import type { Health } from './health.ts';
import type { AvailabilityState, FailingDependent } from './state.ts';

/** What these rules read of the definitions that `rollcall apply` has stored. */
export type AppliedTargets = Omit<CauseState, keyof CoreState> & SubscriberUpdatesState;

type State = CoreState & AvailabilityState & AppliedTargets;

/**
 * For a parent that is not a target, because the servers do not know the intervals of a host's own checks.
 */
const defaultDetection = { failureMs: 60_000, recoveryMs: 60_000 };

export interface TargetHealth {
  readonly health: Health;
  /** Whether the down time that ends now was caused by the parent too, and must be corrected. */
  readonly correctsDownTime: boolean;
  /** The target's new entry in `failingDependents`; null if the target needs none. */
  readonly dependent: FailingDependent | null;
}

/** Returns the health to record for the target `node`, whose own checks say `health`. */
export function healthGivenParents(
  state: State,
  node: string,
  health: Health,
  nowRecordedMs: number,
): TargetHealth {
  const { catalog } = state;
  const before = state.failingDependents.get(node);
  const [sinceRecordedMs = 0, recorded] = state.countedNodes.get(node)?.parts[0]?.changes.at(-1) ?? [];
  const downMs = recorded === 'down' ? nowRecordedMs - sinceRecordedMs : 0;
  const isRecovering = before?.recoveryMs != null && downMs <= before.recoveryMs;
  const critical = (health === 'down' ? catalog.checksOf(node) : []).filter(
    (row) => row.status === 'critical' && !isReservedCheckId(row.id) && affectsDiscovery(row),
  );
  const cutOff = critical.filter((row) => storedDoubtOf(row) === 'lost');
  const failures = critical.flatMap((row) =>
    cutOff.includes(row) || (cutOff.length > 0 && row.isPrediction) ? [] : { node, check: row.id },
  );
  if (cutOff.length > 0 && failures.length === 0) {
    // The verdict may come after the failure. Down time from before that failure had another cause.
    const silentMs =
      state.events.wallMs - Math.min(...cutOff.map(({ lastChange }) => Date.parse(lastChange)));
    return {
      health: 'unknown',
      correctsDownTime: recorded === 'down' && downMs <= silentMs + 1_000,
      dependent: null,
    };
  }
  if (failures.length === 0)
    return { health, correctsDownTime: recorded === 'down' && isRecovering, dependent: null };
  const hasHost = (failure: Failure) => ruleOf(state, membersOf)({ state }, failure).length > 0;
  if (!failures.every((failure) => hasParent(catalog, failure) || hasHost(failure)))
    return { health, correctsDownTime: false, dependent: null };

  const inputs = noChanges();
  inputs.nodes.add(node);
  // A host writes its own `depends_on`, and must not decide how much each server searches and stores for each
  // target.
  const isTarget = (name: string) => catalog.node(name)?.appliedAs === 'targets';
  const options = { inputs, isFollowed: isTarget };
  const causes = failures
    .flatMap((failure) => ruleOf(state, obstacleOf)(state, failure, options) ?? [])
    .filter((cause) => cause.node !== node);
  const shortestMs = (checks: readonly Failure[], key: keyof typeof defaultDetection) =>
    Math.min(...checks.map((check) => detectionOf(state, check)[key]));
  // Without `before`, a check that has no parent was critical until now, so the down time was real.
  const hasFailedFirst = before !== undefined && downMs <= shortestMs(causes, 'failureMs');
  let isParentDown = causes.length === failures.length;
  let ofParent: Health = 'unknown';
  if (isParentDown && ruleOf(state, areAllInMaintenance)(state, causes)) {
    // Maintenance is known at once. Only a target between the two can notice it later than this one.
    const isNew = recorded !== 'down' || isRecovering || (hasFailedFirst && causes.every(({ via }) => via));
    isParentDown = isNew && !failures.some((failure) => isTold(state, failure));
    if (before === undefined || recorded !== 'unknown') ofParent = 'maintenance';
  }
  return {
    health: isParentDown ? ofParent : 'down',
    correctsDownTime: recorded === 'down' && isParentDown && (isRecovering || hasFailedFirst),
    dependent: {
      nodes: [...inputs.nodes],
      services: [...inputs.services],
      recoveryMs: isParentDown || isRecovering ? shortestMs(failures, 'recoveryMs') : null,
    },
  };
}

/** Returns the parent because of which nobody knows whether the failing target works, or null. */
export function obstacleOf(state: State, failure: Failure, options: RootOptions): Root | null {
  const { catalog } = state;
  const root = rootOf(state, failure, options);
  if (root === null || isInMaintenance(state, root)) return root;
  const { hasAnswered } = ruleOf(state, resultOf)(state, failure);
  const hasAgent = (name: string) => !catalog.node(name)?.external && !isSite(catalog.node(name));
  const problem = state.problems.get(failure.node)?.get(failure.check);
  const isOpen = problem?.ended === null && problem.status === 'critical';
  const failed = { ...failure, failedWallMs: isOpen ? failedWallMsOf(problem) : state.events.wallMs };
  const isOld = (parent: Failure) => ruleOf(state, hasOutlived)(state, failed, parent);
  const isIgnored = (parent: Failure) =>
    (hasAnswered || hasAgent(parent.node) || isOld(parent)) && !isInMaintenance(state, parent);
  return rootOf(state, failure, { ...options, isIgnored });
}

export function resultOf({ catalog }: State, { node, check }: Failure): CheckRow {
  return catalog.check(node, check)!;
}

export function areAllInMaintenance(state: State, parents: readonly Failure[]): boolean {
  return parents.every((parent) => isInMaintenance(state, parent));
}

/** Whether the leader has found nothing that holds this failure back, as after 24 hours of maintenance. */
function isTold({ problems, announced }: State, { node, check }: Failure): boolean {
  const known = announced.get(`problem ${problems.get(node)?.get(check)?.id}`);
  return known?.To === 'critical' && !known.Suppressed;
}

/** Returns the failing targets whose parents may have failed or recovered with these changes. */
export function affectedDependents(
  { catalog, absentNodes, failingDependents }: State,
  changes: Pick<CatalogChanges, 'nodes' | 'services'>,
): string[] {
  if (failingDependents.size === 0 || changes.nodes.length === 0) return [];
  const [changedNodes, changedServices] = [new Set(changes.nodes), new Set(changes.services)];
  for (const node of changedNodes) {
    for (const { name } of catalog.servicesOf(node)) changedServices.add(name);
    for (const name of absentNodes.get(node)?.services ?? []) changedServices.add(name);
  }
  const affected: string[] = [];
  for (const [target, { nodes, services }] of failingDependents) {
    if (nodes.some((name) => changedNodes.has(name)) || services.some((name) => changedServices.has(name)))
      affected.push(target);
  }
  return affected;
}

export function detectionOf({ applied }: State, { node, check }: Failure): typeof defaultDetection {
  return applied.targets.get(node)?.detection?.find((each) => each.check === check) ?? defaultDetection;
}
