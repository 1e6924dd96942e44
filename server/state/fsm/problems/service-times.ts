/**
 * Dates the problem of a service by its cause. After a time without a leader, the agents report late and in any
 * order, so the command that shows the problem does not say when it began.
 *
 * Only the stated times move. The delays of routes count from the command, which gives the other agents time to
 * report that their instances have recovered meanwhile.
 */
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { lateMs } from '../../../../proto/schema/event-time.ts';
import { type Health, healthOn, views } from '../../catalog/health.ts';
import { ownFactsOf } from './host-facts.ts';
import { momentOf } from './lifecycle.ts';
import { isOftenOff } from './missing-instances.ts';
import { recoveryBeforeExit } from './returned-hosts.ts';
import { type Instances, neededOf } from './service-instances.ts';
import type { ProblemChange } from './state.ts';

export interface Cause {
  readonly wallMs: number;
  /** Whether the servers have learned of it late. */
  readonly isLate: boolean;
}

/** A check that moves between these statuses changes `Health.sinceWallMs` if it matters at all. */
const results: ReadonlySet<string> = new Set(['passing', 'warning', 'critical', 'stale']);

/**
 * Returns since when the service has had too few instances in DNS, or else enough. Returns undefined unless
 * that was before `beforeWallMs`. `instancesOf` is called only if it may have been.
 */
export function causeOf(
  change: ProblemChange,
  name: string,
  beforeWallMs: number,
  instancesOf: () => Instances | undefined,
): Cause | undefined {
  const events = change.events.filter((event) => concerns(change, event, name));
  if (events.length === 0) return undefined;
  // The service was as before until the first event. A registration or the end of maintenance leaves no time
  // in the health of an instance, and may be the cause even if a check has been failing for days.
  const earliestWallMs = events
    .filter(
      ({ Kind, From, To }, at) =>
        at === 0 || Kind !== 'check.changed' || !results.has(From) || !results.has(To),
    )
    .reduce((latestWallMs, event) => Math.max(latestWallMs, wallMsOf(change, event)), 0);
  const instances = earliestWallMs < beforeWallMs ? instancesOf() : undefined;
  if (instances === undefined) return undefined;
  const removedWallMs = change.state.awaitedServices.get(name)?.goneWallMs ?? 0;
  const wallMs = Math.max(earliestWallMs, removedWallMs, decidingWallMs(change, instances));
  return wallMs < beforeWallMs ? { wallMs, isLate: lateMs(events[0]!) > 0 } : undefined;
}

/** Returns the cause of a service that has too few instances as of this command, or enough again. */
export function causeOfTurn(change: ProblemChange, name: string, instances: Instances): Cause | undefined {
  // The registration of an instance on a host that has returned is not the cause if its result is older.
  const problem = change.state.problems.get('')?.get(name);
  const isEnd = problem?.ended === null && neededOf(instances) === 1;
  const wallMs = isEnd ? recoveryBeforeExit(change, problem) : undefined;
  if (wallMs !== undefined) return { wallMs, isLate: true };
  return causeOf(change, name, change.wallMs, () => instances);
}

/** Whether the command reports that an instance of the service failed before `wallMs`. */
export function reportsFailureBefore(change: ProblemChange, name: string, wallMs: number): boolean {
  return change.events.some(
    (event) =>
      (event.To === 'critical' || event.To === 'failed') &&
      concerns(change, event, name) &&
      wallMsOf(change, event) < wallMs,
  );
}

/** A command that changes a service and has observed times is about one host, which has an instance of it. */
function concerns({ catalog }: ProblemChange, event: HealthEvent, name: string): boolean {
  const { Kind, Node, ServiceName, Check } = event;
  if (ServiceName !== '' && ServiceName !== name) return false;
  if (Kind.startsWith('check.')) return affectsDiscovery(catalog.check(Node, Check) ?? { id: Check });
  return Node !== '' && /^(node|service|maintenance)\./.test(Kind);
}

/** Like the problem of a missing host, that of its service begins with the shutdown, unless that was routine. */
function wallMsOf(change: ProblemChange, event: HealthEvent): number {
  const { state } = change;
  const isOverdue =
    event.Kind === 'node.missing' && state.absentNodes.has(event.Node) && !isOftenOff(state, event.Node);
  const goneWallMs = isOverdue ? ownFactsOf(state, event.Node).stop?.sinceWallMs : null;
  return goneWallMs ?? momentOf(change, event).wallMs;
}

/**
 * Returns when the instance changed that has made the difference, or 0. If a service needs two of three
 * instances, that is the second one to fail, or the second one to recover.
 */
function decidingWallMs({ state }: ProblemChange, instances: Instances): number {
  const { up, down, maintenance, missing, removed } = instances;
  const hosts = new Map<string, (id: string) => Health>();
  const sinceOf = ({ node, id = '' }: { node: string; id?: string }): number =>
    hosts.getOrInsertComputed(node, () => healthOn(ownFactsOf(state, node), views.problems))(id)
      .sinceWallMs ?? 0;
  const needed = neededOf(instances);
  if (up.size >= needed) return Array.from(up, ({ row }) => sinceOf(row)).sort((a, b) => a - b)[needed - 1]!;
  const out = [
    ...[...down, ...maintenance].map(({ row }) => row),
    ...missing.slice(0, missing.length - removed),
  ];
  return out.map(sinceOf).sort((a, b) => b - a)[needed - up.size - 1] ?? 0;
}
