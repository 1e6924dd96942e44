/**
 * Keeps the problems of whole services up to date. A service is a problem if none of its instances is in
 * service discovery, or fewer than `min_passing`. This lets a team be notified of an outage of its service
 * instead of each failing instance.
 */

import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { serfHealth } from '../../../../proto/schema/constants.ts';
import { isInReboot } from '../../../../proto/schema/consul-status.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { shownCheckName } from '../../../../proto/wording/plain-words.ts';
import type { Instance, ServiceInstances } from '../../catalog/discovery.ts';
import { causeFields } from '../cause-fields.ts';
import { estimateFields, estimateOf } from '../estimates.ts';
import { ruleOf } from '../former-rules.ts';
import { causesAmongBlockers } from './dependent-blockers.ts';
import { end, type Moment, momentOf, pause, put } from './lifecycle.ts';
import type { MissingInstance } from './missing-instances.ts';
import { hasEnoughInstances, type Instances, instancesOf, neededOf, problemOf } from './service-instances.ts';
import { failWithStartPeriod } from './service-start-period.ts';
import { causeOf, causeOfTurn, reportsFailureBefore } from './service-times.ts';
import { counted, isFailing, type ProblemChange, type ProblemRow } from './state.ts';
import { serviceSubject } from './subject.ts';

/**
 * How long to wait for the checks of a new instance. Nomad registers an instance first, and its checks with
 * further requests.
 */
const checksFollowMs = 3_000;
/**
 * Maximum number of failing checks, and of missing nodes, that the problem of a service lists as its causes.
 */
const causesMax = 100;
/** Maximum number of causes that the output of the problem describes in words. */
const namedCausesMax = 3;
/** Maximum number of instances for which the problem of a service lists their nodes. */
const nodesMax = 100;

/**
 * An instance that is out of service discovery only because of a reboot has neither failed nor recovered.
 * Otherwise its service would be notified before its check has reached `failures_before_critical`.
 */
export function isRebooting({ blockers }: Instance): boolean {
  return blockers.every(isInReboot);
}

/**
 * Begins, updates or ends the problem of the service with this name. Call this function after the problems of
 * checks and nodes have been updated, because the problem of the service refers to them as its causes.
 */
export function updateService(change: ProblemChange, name: string): void {
  const { state } = change;
  const stored = state.problems.get('')?.get(name);
  const known = stored && withCorrectedTime(change, stored);
  // The usual case: the service is no problem, and one instance in service discovery is enough for it.
  if (known?.ended !== null && hasEnoughInstances(change, name)) return;
  const instances = instancesOf(change, name);
  if (instances === undefined) {
    // The service has no instances left. End its problem if the service or a host was retired. After an
    // ordinary deregistration or shutdown, only pause the problem, because an instance may come back.
    const isRetired = change.events.some(
      ({ Kind, Node, ServiceName }) =>
        (Kind === 'service.retired' && ServiceName === name) ||
        (['node.left', 'node.reaped', 'node.retired'].includes(Kind) && !state.absentNodes.has(Node)),
    );
    if (isRetired) end(change, known, momentOf(change), '');
    else pause(change, known, 'deregistered', momentOf(change));
    return;
  }
  const { up, down, missing, maintenance, minimums } = instances;
  const needed = neededOf(instances);
  const rebooting = up.size < needed ? [...down].filter(ruleOf(state, isRebooting)).length : 0;
  const lacking = needed - up.size - rebooting;
  // A service is no problem if it lacks instances only because they are in maintenance.
  const isBad = lacking > 0 && (down.size + missing.length > rebooting || maintenance.size < lacking);
  const wasBad = known?.ended === null;
  if (!isBad && !wasBad) return;
  const summary = `Instances of ${name} in service discovery: ${up.size} of ${up.size + down.size + missing.length + maintenance.size}${minimums.size > 0 ? ` (min_passing needs ${needed})` : ''}.`;
  // Only enough instances in service discovery count as a recovery. If the failing instances are put into
  // maintenance or reboot instead, the last line of this function pauses the problem.
  const isRepaired = up.size >= needed;
  if (wasBad && isRepaired && waitForChecks(change, known, instances)) return;
  if (isRepaired) state.removedInstances.delete(name);
  const hasTurned = wasBad ? isRepaired : isBad;
  const cause = hasTurned ? ruleOf(state, causeOfTurn)(change, name, instances) : undefined;
  // A report that arrives late can contradict an earlier one, but the times of a problem never go back.
  const wallMs = cause && Math.min(change.wallMs, Math.max(cause.wallMs, known ? lastTurnWallMs(known) : 0));
  if (minimums.size > 0 && hasTurned) {
    const [From, To] = isBad ? ['passing', 'critical'] : ['critical', 'passing'];
    const subject = { node: '', check: '', serviceName: name };
    const turnedWallMs = wallMs ?? change.wallMs;
    const estimate = isBad ? estimateOf(state, subject, turnedWallMs) : undefined;
    change.emit({
      Kind: 'service.changed',
      Service: name,
      ServiceName: name,
      From,
      To,
      Output: summary,
      ...(wallMs && { ObservedAt: isoTime(wallMs) }),
      ...estimateFields(estimate, turnedWallMs),
    });
  }
  const at = { ...momentOf(change), ...(wallMs && { wallMs }) };
  if (isBad) failService(change, known, instances, summary, at);
  else if (isRepaired) end(change, known, at, 'passing', summary);
  else pause(change, known, 'pending', at);
  const row = state.problems.get('')!.get(name)!;
  const isLate = cause?.isLate ?? false;
  if (hasTurned && isLate !== (row.isLate ?? false)) put(change, { ...row, isLate });
}

/** Returns when the problem last began, was reopened or ended, in Unix milliseconds. */
function lastTurnWallMs({ ended, reopenedWallMs, sinceWallMs }: ProblemRow): number {
  return ended?.atWallMs ?? reopenedWallMs ?? sinceWallMs;
}

/**
 * Corrects the beginning or the end of a problem after a further late report. For example, the first agent to
 * report a recovery need not have been the first to recover. Returns the problem.
 */
function withCorrectedTime(change: ProblemChange, row: ProblemRow): ProblemRow {
  const { serviceName: name } = row.subject;
  const { ended } = row;
  const isFirstFailure = isFailing(row) && row.reopenedWallMs === undefined;
  if (!row.isLate || !(isFirstFailure || ended?.status === 'passing')) return row;
  // The end was later if it has counted on an instance that had already failed.
  const mayBeLater = ended !== null && reportsFailureBefore(change, name, ended.atWallMs);
  const cause = causeOf(change, name, mayBeLater ? change.wallMs : lastTurnWallMs(row), () => {
    const instances = instancesOf(change, name);
    if (instances === undefined) return undefined;
    const { up, down, minimums } = instances;
    // Without `min_passing`, a problem began with the last instance to fail, and that has reported already.
    const mayMove = ended !== null || (minimums.size > 0 && down.size <= nodesMax);
    return mayMove && up.size >= neededOf(instances) === (ended !== null) ? instances : undefined;
  });
  if (cause === undefined) return row;
  const { wallMs } = cause;
  if (ended === null) return put(change, { ...row, sinceWallMs: wallMs, criticalSinceWallMs: wallMs });
  const atWallMs = Math.max(wallMs, lastTurnWallMs({ ...row, ended: null }));
  return put(change, { ...row, ended: { ...ended, atWallMs } });
}

/**
 * Prevents a false recovery. An instance is in service discovery as long as it has no checks, so each run of
 * a crash loop looks healthy for a moment. If the service has enough instances only because of such a new
 * instance, this function pauses the problem for 3 s. Returns true while that wait lasts.
 */
function waitForChecks(change: ProblemChange, known: ProblemRow, instances: Instances): boolean {
  const { state, catalog, index } = change;
  const unchecked = [...instances.up].filter(
    ({ row }) => catalog.checksOfService(row.node, row.id).length === 0,
  );
  if (instances.up.size - unchecked.length >= neededOf(instances)) return false;
  if (isWaitingForChecks(known)) return state.clusterMs < known.expiresClusterMs!;
  if (!unchecked.some(({ row }) => row.createIndex === index)) return false;
  put(change, {
    ...counted(known, state.clusterMs),
    paused: 'pending',
    expiresClusterMs: state.clusterMs + checksFollowMs,
  });
  return true;
}

/**
 * Whether `waitForChecks` has paused this problem. When the wait expires, `updateService` has to decide
 * whether the service has recovered.
 */
export function isWaitingForChecks({ subject, paused, expiresClusterMs }: ProblemRow): boolean {
  return subject.node === '' && paused === 'pending' && expiresClusterMs !== null;
}

/** Records that the service has too few instances, with the checks and nodes that are the cause. */
function failService(
  change: ProblemChange,
  known: ProblemRow | undefined,
  instances: Instances,
  summary: string,
  at: Moment,
): void {
  const down = firstOf(instances.down);
  const causesOf = (instance: Instance) =>
    ruleOf(change.state, causesAmongBlockers)(change.catalog, instance);
  const blockers = [...new Set(down.flatMap(causesOf))].slice(0, causesMax);
  const onMissingHosts = instances.missing.slice(0, instances.missing.length - instances.removed);
  const stopped = onMissingHosts.filter(({ stoppedClusterMs }) => stoppedClusterMs !== undefined);
  const nodesWith = (all: readonly MissingInstance[]) =>
    [...new Set(all.map(({ node }) => node))].slice(0, causesMax);
  // The message about a host that was missing earlier does not tell that the last hosts were shut down.
  const missingNodes = stopped.length > 0 ? [] : nodesWith(onMissingHosts);
  const causes = [...blockers, ...missingNodes.map((node) => ({ node, id: serfHealth }))].flatMap(
    (check) => problemOf(change, check)?.key ?? [],
  );
  const texts = [
    ...blockers.map(causeText),
    ...missingNodes.map((node) => `The node ${node} is missing.`),
    ...nodesWith(stopped).map((node) => `The node ${node} was shut down.`),
  ];
  const lines = [summary, ...texts.slice(0, namedCausesMax)];
  const first = down[0] ?? firstOf([...instances.up, ...instances.maintenance])[0];
  const subject = {
    ...(first === undefined ? instances.missing[0]!.subject : serviceSubject(change, first.row)),
    nodes: nodesOf(instances, instances.missing),
  };
  if (instances.removed > 0) {
    const removed = change.state.removedInstances.get(subject.serviceName)!;
    // Keep the problems of the deregistered instances as causes. A silence or a failed dependency that
    // suppressed those problems then still suppresses the notification about the service.
    causes.push(...removed.causes.filter((key) => !causes.includes(key)));
    const what = removed.isAfterShutdown
      ? 'has not returned since the shutdown of its host'
      : 'had failed and was deregistered';
    lines.push(
      `The instance on ${removed.node} ${what}. If it will not return, run \`rollcall retire ${subject.serviceName}\`.`,
    );
  }
  const initialCount =
    (known?.ended === null && known.instances) ||
    instances.up.size + instances.down.size + instances.maintenance.size;
  const kind = instances.up.size > 0 ? 'too-few-instances' : 'no-instance';
  failWithStartPeriod(
    change,
    known,
    instances,
    {
      subject,
      status: 'critical',
      output: lines.join('\n'),
      ...ruleOf(change.state, causeFields)({ resultCause: { kind } }),
      causes,
      instances: Math.max(
        initialCount,
        stopped.length > 0 ? instances.maintenance.size + onMissingHosts.length : 0,
      ),
    },
    at,
  );
}

/**
 * Retires a service, as `rollcall retire` does: its failed instances that were deregistered no longer count
 * as failed. If the service has no other instances, this ends its problem and its down time. Returns false if
 * the service has no such deregistered instances.
 */
export function retireService(change: ProblemChange, name: string, cause: 'operator' | 'overflow'): boolean {
  if (!change.state.removedInstances.delete(name)) return false;
  change.emit({ Kind: 'service.retired', Service: name, ServiceName: name, Cause: cause });
  updateService(change, name);
  return true;
}

/** One sentence about a check that keeps an instance out of service discovery. */
function causeText({ node, id, name, status, serviceId }: CheckRow): string {
  if (id === serfHealth) return `The node ${node} has failed.`;
  const text = `The check "${shownCheckName(name) || id}" on ${node} ${status === 'pending' ? 'has no result yet' : `is ${status}`}.`;
  return serviceId === '' ? `${text} If it should only notify, give it affects_discovery: false.` : text;
}

/**
 * Returns the sorted names of the nodes on which a service has instances. A route such as `node:
 * "!staging-*"` needs these names to exclude the service. Returns an empty list if the service has more than
 * 100 instances.
 */
export function nodesOf(
  { up, down, maintenance }: ServiceInstances,
  missing: readonly MissingInstance[],
): string[] {
  if (up.size + down.size + maintenance.size + missing.length > nodesMax) return [];
  const rows = [...up, ...down, ...maintenance].map(({ row }) => row);
  return [...new Set([...rows, ...missing].map(({ node }) => node))].sort();
}

/**
 * Returns the first 100 instances in the order of node and id, so that every server lists the same instances
 * as the causes of a problem. Sorting thousands of instances at every change during a large outage would be
 * too slow, so the working list is sorted and cut to 100 whenever it reaches 200 entries.
 */
function firstOf(instances: Iterable<Instance>): Instance[] {
  let first: Instance[] = [];
  let last: Instance | undefined;
  for (const instance of instances) {
    if (last !== undefined && byPlace(last, instance) < 0) continue;
    if (first.push(instance) < 2 * causesMax) continue;
    first = first.sort(byPlace).slice(0, causesMax);
    last = first.at(-1);
  }
  return first.sort(byPlace).slice(0, causesMax);
}

/** Orders instances by node and id. */
export function byPlace({ row: a }: Instance, { row: b }: Instance): number {
  return (a.node === b.node ? a.id < b.id : a.node < b.node) ? -1 : 1;
}
