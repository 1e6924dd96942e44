/**
 * Collects the nodes that were back before their failure was notified. After a power cut of the whole
 * cluster, each agent reports its own absence when it is back. Times are cluster time in milliseconds.
 */
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { earliest } from '../../now.ts';
import { storedSubjectOf } from '../reconcile/known-problems.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { AlertGroup } from '../reconcile/pending-queue.ts';

/** The lane of incidents about several such nodes. */
export const returnedLane = '*returned';
/**
 * How long to collect nodes that were back before their failure was notified. A node that went down alone
 * waits `aloneMs` for a second one. Other nodes wait until no further node has returned for `quietMs`,
 * because hosts need different times to boot, but no longer than `maxMs`. The wait ends when all hosts of the
 * cluster have returned.
 */
const returnWait = { aloneMs: 10_000, quietMs: 30_000, maxMs: 120_000 };

/** Nodes count as having gone down together if the starts of their absences differ by at most this time. */
const togetherMs = 15_000;

/** Whether the group would open an incident only about nodes that are alive again. */
export function hasReturned(pass: Pass, { incident, pending }: AlertGroup): boolean {
  return (
    incident === undefined &&
    pending.every(
      ({ problem }) => problem.ended?.status === 'alive' && pass.newest(problem.key)?.ended !== null,
    )
  );
}

/**
 * Returns what to send now of the groups about nodes that are back already: nothing, each group by itself,
 * or one group with all nodes. Waiting does no harm, because nobody has to act.
 */
export function collectReturned(pass: Pass, groups: readonly AlertGroup[]): readonly AlertGroup[] {
  const pending = groups.flatMap((group) => group.pending);
  if (pending.length === 0) return [];
  const firstClusterMs = earliest(pending, ({ atClusterMs }) => atClusterMs);
  const lastClusterMs = -earliest(pending, ({ atClusterMs }) => -atClusterMs);
  // Two nodes by default. The number grows with `outage.min`, so that a very large value turns this off too.
  const several = Math.max(2, Math.floor(pass.input.config.outage.min / 2));
  if (pending.length < several && countFailedWith(pass, pending[0]!.problem) + 1 < several)
    return pass.hasReached(firstClusterMs + returnWait.aloneMs) ? groups : [];
  const dueClusterMs = Math.min(lastClusterMs + returnWait.quietMs, firstClusterMs + returnWait.maxMs);
  const returned = new Set(pending.map(({ problem }) => problem.node));
  const isComplete = [...pass.input.state.catalog.nodes()].every(
    ({ name, state, external }) => external || state !== 'alive' || returned.has(name),
  );
  if (!isComplete && !pass.hasReached(dueClusterMs)) return [];
  return [{ kind: 'combined', lane: returnedLane, scope: '', pending, incident: undefined }];
}

/**
 * Counts the other nodes that went down at about the same time as the node of `problem`, including nodes that
 * are notified already. A host that boots later than the others still belongs to their power cut.
 */
function countFailedWith({ before }: Pass, { node, sinceWallMs }: Problem): number {
  return [...before.problems.ofNodes].filter(
    (other) =>
      storedSubjectOf(other).node !== node && Math.abs(other.sinceWallMs - sinceWallMs) <= togetherMs,
  ).length;
}
