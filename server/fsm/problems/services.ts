/** Problems of services: no instance is in service discovery, or fewer than `min_passing`. */

import type { CheckRow, ServiceRow } from '../../../proto/schema/catalog.ts';
import { serfHealth, startPeriodDefaultMs, stoppingMs } from '../../../proto/schema/constants.ts';
import type { ProblemSubject } from '../../../proto/schema/rpc/problems.ts';
import { withKeys } from '../../../proto/with-keys.ts';
import type { Instance, ServiceInstances } from '../../catalog/discovery.ts';
import { startOf } from './checks.ts';
import {
  counted,
  end,
  fail,
  isFailing,
  isNodeKey,
  isStarting,
  momentOf,
  type ProblemChange,
  pause,
  put,
} from './lifecycle.ts';
import { type MissingInstance, missingInstances } from './missing-instances.ts';
import type { ProblemRow } from './state.ts';
import { subjectOf } from './subject.ts';

/** Nomad registers an instance first, and its checks with further requests. */
const checksFollowMs = 3_000;
const causesMax = 100;
const namedCausesMax = 3;
const nodesMax = 100;

interface Instances extends ServiceInstances {
  readonly missing: readonly MissingInstance[];
}

/** Call it after the problems of checks and nodes are up to date. */
export function updateService(change: ProblemChange, name: string): void {
  const { state } = change;
  const known = state.problems.get('')?.get(name);
  const instances = instancesOf(change, name);
  if (instances === undefined) {
    const isRetired = change.events.some(
      ({ Kind, Node }) =>
        ['node.left', 'node.reaped', 'node.retired'].includes(Kind) && !state.absentNodes.has(Node),
    );
    if (isRetired) end(change, known, momentOf(change), '');
    else pause(change, known, 'deregistered', momentOf(change));
    return;
  }
  const { up, down, missing, maintenance, minimums } = instances;
  const needed = neededOf(instances);
  // Maintenance alone is no problem.
  const isBad = up.size < needed && (down.size + missing.length > 0 || up.size + maintenance.size < needed);
  const wasBad = known?.ended === null;
  if (!isBad && !wasBad) return;
  const summary = `Instances of ${name} in service discovery: ${up.size} of ${up.size + down.size + missing.length + maintenance.size}${minimums.size > 0 ? ` (min_passing needs ${needed})` : ''}.`;
  // Maintenance does not repair it either.
  const isRepaired = up.size >= needed;
  if (wasBad && isRepaired && waitForChecks(change, known, instances)) return;
  if (minimums.size > 0 && (wasBad ? isRepaired : isBad)) {
    const [From, To] = isBad ? ['passing', 'critical'] : ['critical', 'passing'];
    change.emit({ Kind: 'service.changed', Service: name, ServiceName: name, From, To, Output: summary });
  }
  if (isBad) failService(change, known, instances, summary);
  else if (isRepaired) end(change, known, momentOf(change), 'passing', summary);
  else pause(change, known, 'pending', momentOf(change));
}

/** Undefined if the service has none. */
function instancesOf({ state, catalog }: ProblemChange, name: string): Instances | undefined {
  const registered = catalog.discovery.of(name);
  const isFine = registered !== undefined && registered.up.size > 0 && registered.minimums.size === 0;
  // The usual case must not read all stopped hosts.
  const missing =
    isFine && state.problems.get('')?.get(name)?.ended !== null ? [] : missingInstances(state, name);
  if (registered !== undefined) return withKeys(registered, { missing });
  if (missing.length === 0) return undefined;
  const minimums = new Map(missing.flatMap(({ minPassing }) => minPassing ?? []).map((value) => [value, 1]));
  return { up: new Set(), down: new Set(), maintenance: new Set(), minimums, missing };
}

/** Pauses the problem for a moment if only new instances without checks would end it. Returns whether it waits. */
function waitForChecks(change: ProblemChange, known: ProblemRow, instances: Instances): boolean {
  const { state, catalog, index } = change;
  const unchecked = [...instances.up].filter(
    ({ row }) => !catalog.checksOf(row.node).some(({ serviceId }) => serviceId === row.id),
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

/** `updateService` has to be called when such a row expires. */
export function isWaitingForChecks({ subject, paused, expiresClusterMs }: ProblemRow): boolean {
  return subject.node === '' && paused === 'pending' && expiresClusterMs !== null;
}

/** If the instances disagree, the highest value counts. */
function neededOf({ up, down, missing, minimums }: Instances): number {
  const counts = [...minimums.keys()].map((minimum) =>
    typeof minimum === 'number'
      ? minimum
      : Math.ceil((Number.parseInt(minimum, 10) * (up.size + down.size + missing.length)) / 100),
  );
  return Math.max(1, ...counts);
}

function failService(
  change: ProblemChange,
  known: ProblemRow | undefined,
  instances: Instances,
  summary: string,
): void {
  const at = momentOf(change);
  const down = firstOf(instances.down);
  const blockers = [...new Set(down.flatMap(({ blockers }) => blockers))].slice(0, causesMax);
  const missingNodes = [...new Set(instances.missing.map(({ node }) => node))].slice(0, causesMax);
  const causes = [...blockers, ...missingNodes.map((node) => ({ node, id: serfHealth }))].flatMap(
    (check) => problemOf(change, check)?.key ?? [],
  );
  const texts = [...blockers.map(causeText), ...missingNodes.map((node) => `The node ${node} is missing.`)];
  const output = [summary, ...texts.slice(0, namedCausesMax)].join('\n');
  const first = down[0] ?? firstOf([...instances.up, ...instances.maintenance])[0];
  const subject = {
    ...(first === undefined ? instances.missing[0]!.subject : serviceSubject(change, first.row)),
    nodes: nodesOf(instances, instances.missing),
  };
  const current = known !== undefined && isFailing(known) ? counted(known, at.clusterMs) : undefined;
  // Until the checks of a node that has returned have results, there is no cause whose start period could apply.
  const hasReturned = causes.length === 0 && known?.ended === null && known.causes.some(isNodeKey);
  const hasStarted = current !== undefined && !isStarting(current) && !hasReturned;
  const isLasting = hasStarted && current.failingMs - current.earlierMs >= stoppingMs;
  const { untilMs, periodMs } = isLasting ? { untilMs: 0, periodMs: 0 } : startPeriod(change, instances);
  const start = untilMs > at.clusterMs ? { clusterMs: at.clusterMs, periodMs: untilMs - at.clusterMs } : null;
  const row = fail(change, { subject, status: 'critical', output, start, causes }, at);
  // Only progress renews the period. Instances that replace each other and never pass must not extend it for ever.
  const upMax = Math.max(row.upMax, instances.up.size);
  const isRenewed = hasReturned || (isStarting(row) && upMax > row.upMax);
  const clusterMs = isRenewed ? at.clusterMs : row.start?.clusterMs;
  if (clusterMs === undefined || hasStarted) return;
  put(change, {
    ...row,
    upMax,
    start: { clusterMs, periodMs: Math.max(0, Math.min(periodMs, untilMs - clusterMs)) },
  });
}

/** Until which time of the cluster enough instances are starting, and the longest of their start periods. */
function startPeriod(change: ProblemChange, instances: Instances) {
  const { up, down, missing, maintenance } = instances;
  const needed = neededOf(instances);
  let periodMs = startPeriodDefaultMs;
  const endsMs = [...down].map(({ blockers }) => {
    let endMs = Infinity;
    for (const check of blockers) {
      const problem = problemOf(change, check);
      const start =
        problem !== undefined && isFailing(problem) ? problem.start : startOf(change, check.node, check.id);
      periodMs = Math.max(periodMs, start?.periodMs ?? 0);
      endMs = Math.min(endMs, start === null ? -Infinity : start.clusterMs + start.periodMs);
    }
    return endMs;
  });
  endsMs.push(...missing.map(() => -Infinity));
  // A deployment may be about to register the instances that are lacking.
  const lacking = Math.max(0, needed - up.size - endsMs.length - maintenance.size);
  const awaited = needed - up.size - lacking;
  const untilMs =
    endsMs.length === 0
      ? change.state.clusterMs + periodMs
      : (endsMs.sort((a, b) => b - a)[Math.min(awaited, endsMs.length) - 1] ?? -Infinity);
  return { untilMs, periodMs };
}

function problemOf(
  { state }: ProblemChange,
  { node, id }: Pick<CheckRow, 'node' | 'id'>,
): ProblemRow | undefined {
  const row = state.problems.get(node)?.get(id === serfHealth ? '' : id);
  return row?.ended === null ? row : undefined;
}

function causeText({ node, id, name, status, serviceId }: CheckRow): string {
  if (id === serfHealth) return `The node ${node} has failed.`;
  const text = `The check "${name || id}" on ${node} ${status === 'pending' ? 'has no result yet' : `is ${status}`}.`;
  return serviceId === '' ? `${text} If it should only notify, give it affects_discovery: false.` : text;
}

/** See `ProblemSubject.nodes`. */
export function nodesOf(
  { up, down, maintenance }: ServiceInstances,
  missing: readonly MissingInstance[],
): string[] {
  if (up.size + down.size + maintenance.size + missing.length > nodesMax) return [];
  const rows = [...up, ...down, ...maintenance].map(({ row }) => row);
  return [...new Set([...rows, ...missing].map(({ node }) => node))].sort();
}

/** With the tags, metadata and check labels of one instance, so that the routes of its team match. */
export function serviceSubject(
  { catalog }: Pick<ProblemChange, 'catalog'>,
  { node, id, name, tags, meta }: ServiceRow,
): ProblemSubject {
  const check = catalog.checksOf(node).find(({ serviceId }) => serviceId === id);
  const { datacenter, labels } = subjectOf(catalog, node, check?.id);
  return {
    node: '',
    service: name,
    serviceName: name,
    check: '',
    checkName: '',
    tags,
    datacenter,
    labels,
    meta,
  };
}

/** The first `causesMax` in order. Sorting thousands at each change of an outage would take too long. */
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

function byPlace({ row: a }: Instance, { row: b }: Instance): number {
  return (a.node === b.node ? a.id < b.id : a.node < b.node) ? -1 : 1;
}
