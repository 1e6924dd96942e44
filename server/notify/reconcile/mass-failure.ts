/**
 * Keeps the number of notifications small when many hosts fail for one reason and the servers learn of them one by one.
 * Gossip needs more than a minute to find 31 dead hosts among 39. After a power cut of the whole cluster, each agent
 * reports its own absence when it is back. Times are cluster time in milliseconds.
 */
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { Incident, Member } from '../../fsm/tables/notify.ts';
import { earliest, never } from '../now.ts';
import { outageOf } from '../suppression/outage-guard.ts';
import type { DueTime, News } from './due.ts';
import { subjectOf } from './known-problems.ts';
import { type NewsQueue, typeOf } from './news-queue.ts';
import type { Pass } from './pass.ts';

/** Minimum time between two notifications that add failures to the incident of a mass failure. */
const updateMs = 60_000;
/**
 * How long to collect nodes that were back before their failure was notified. A node that went down alone waits
 * `aloneMs` for a second one. Other nodes wait until no further node has returned for `quietMs`, because hosts need
 * different times to boot, but no longer than `maxMs`. The wait ends when all hosts of the cluster have returned.
 */
const returnWait = { aloneMs: 10_000, quietMs: 30_000, maxMs: 120_000 };

/** Nodes count as having gone down together if the starts of their absences differ by at most this time. */
const togetherMs = 15_000;

/** Whether the problem is the failure of a node that is alive again. */
export function hasReturned(pass: Pass, problem: Problem): boolean {
  return problem.ended?.status === 'alive' && pass.newest(problem.key)?.ended !== null;
}

/**
 * Decides how to notify failures of nodes that are back already: not yet, each by itself, or all in one notification.
 * Waiting does no harm, because nobody has to act.
 */
export function planForReturned(pass: Pass, news: readonly News[]): 'wait' | 'separate' | 'together' {
  if (news.length === 0) return 'wait';
  const firstClusterMs = earliest(news, ({ atClusterMs }) => atClusterMs);
  const lastClusterMs = -earliest(news, ({ atClusterMs }) => -atClusterMs);
  // Two nodes by default. The number grows with `outage.min`, so that a very large value turns this off too.
  const several = Math.max(2, Math.floor(pass.input.config.outage.min / 2));
  if (news.length < several && countFailedWith(pass, news[0]!.problem) + 1 < several)
    return pass.hasReached(firstClusterMs + returnWait.aloneMs) ? 'separate' : 'wait';
  const dueClusterMs = Math.min(lastClusterMs + returnWait.quietMs, firstClusterMs + returnWait.maxMs);
  const returned = new Set(news.map(({ problem }) => problem.node));
  const isComplete = [...pass.input.state.catalog.nodes()].every(
    ({ name, state, external }) => external || state !== 'alive' || returned.has(name),
  );
  return isComplete || pass.hasReached(dueClusterMs) ? 'together' : 'wait';
}

/**
 * Counts the other nodes that went down at about the same time as the node of `problem`, including nodes that are
 * notified already. A host that boots later than the others still belongs to their power cut.
 */
function countFailedWith({ before }: Pass, { node, sinceWallMs }: Problem): number {
  return [...before.problems.ofNodes].filter(
    (other) => subjectOf(other).node !== node && Math.abs(other.sinceWallMs - sinceWallMs) <= togetherMs,
  ).length;
}

/** Returns the times of the node failures that are still open and began within `outage.within` before the newest one. */
export function recentNodeFailures(pass: Pass, times: readonly DueTime[]): number[] {
  const all = times.filter(({ problem }) => problem.kind === 'node' && problem.ended === null);
  const lastClusterMs = -earliest(all, ({ atClusterMs }) => -atClusterMs);
  return all
    .map(({ atClusterMs }) => atClusterMs)
    .filter((atClusterMs) => lastClusterMs - atClusterMs <= pass.input.config.outage.withinMs);
}

export interface Joining {
  readonly incident: Incident;
  /** The outage that the failure is part of, such as `datacenter dc1`; '' if none has been detected. */
  readonly scope: string;
  /** When the receiver is to be told. */
  readonly dueClusterMs: number;
}

/**
 * Returns a function that finds the open incident of the mass failure that a new failure continues, or undefined if the
 * failure needs its own notification. A failed node continues an incident about failed nodes, and a failed check
 * continues an outage of the same check. So a full disk is never held back by dead hosts.
 *
 * `combined` are the receiver's incidents that combine many problems. An incident to which nothing was added for `joinMs`
 * is not continued, so that a later failure pages again.
 */
export function joiningFinder(
  pass: Pass,
  combined: readonly Incident[],
  queue: NewsQueue,
  joinMs: number,
): (news: News) => Joining | undefined {
  const { state, config } = pass.input;
  const candidates = combined.map((incident) => {
    const found = new Map<string, boolean>();
    const hasType = (type: string) => {
      const isAlike = ({ current, problem }: Member) => {
        pass.work += 1;
        return current === 'critical' && typeOf(pass.problem(problem)!) === type;
      };
      if (!found.has(type)) found.set(type, incident.members.some(isAlike));
      return found.get(type)!;
    };
    return { incident, hasType, addedClusterMs: pass.before.incidents.get(incident)!.summary.addedClusterMs };
  });
  return ({ problem, severity, atClusterMs }) => {
    const type = typeOf(problem);
    if (severity !== 'critical' || queue.openCount(type) < config.outage.min) return undefined;
    const scope = outageOf(state, problem)?.scope ?? '';
    if (scope === '' && problem.kind !== 'node') return undefined;
    const alike = candidates.filter(
      ({ hasType, addedClusterMs }) => atClusterMs - addedClusterMs < joinMs && hasType(type),
    );
    const same = alike.find(({ incident }) => incident.scope === scope);
    if (same !== undefined)
      return { incident: same.incident, scope, dueClusterMs: same.addedClusterMs + updateMs };
    // The failures have just turned out to be an outage. That news does not wait.
    const earlier = alike.find(({ incident }) => incident.scope === '');
    return earlier && { incident: earlier.incident, scope, dueClusterMs: -never };
  };
}
