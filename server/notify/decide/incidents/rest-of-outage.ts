/** Finds the older problems that a notification about an outage lists besides the new ones. */
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { PendingAlert } from '../alerts/pending.ts';
import { oldestFirst } from '../reconcile/known-problems.ts';
import { MultiMap } from '../reconcile/multi-map.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { AlertGroup, PendingQueue } from '../reconcile/pending-queue.ts';
import { recordCost, type Steps } from '../reconcile/steps.ts';
import { outageOf } from './outage-guard.ts';

/** Returns the problems that `restOfOutage` must look at, by receiver. One search serves all receivers of a pass. */
export function* outageCandidates(pass: Pass): Steps<MultiMap<Problem>> {
  const found = new MultiMap<Problem>();
  yield* pass.budget.forEach(
    [...pass.before.problems.values()].filter(({ ended, status }) => ended === null && status !== 'warning'),
    () => 2 * recordCost,
    ({ id }) => {
      const problem = pass.problem(id)!;
      pass.work += 1;
      if (outageOf(pass.input.state, problem) === null) return;
      for (const { incident } of pass.alertsOf(problem))
        if (incident.scope === '') found.add(incident.receiver, problem);
      if (isConsequence(pass, problem))
        for (const { receiver } of pass.recipients(problem)) found.add(receiver, problem);
    },
  );
  return found;
}

/**
 * Returns those of the receiver's `candidates` that belong to the group's outage, and
 * - were notified separately before the outage was detected, or
 * - are suppressed because a node that they depend on has failed, unless that node is silenced or in maintenance.
 */
export function* restOfOutage(
  pass: Pass,
  { name: receiver, queue }: { readonly name: string; readonly queue: PendingQueue },
  { scope, incident, lane }: AlertGroup,
  candidates: Iterable<Problem>,
): Steps<PendingAlert[]> {
  const rest: PendingAlert[] = [];
  const hasWaited = (leftMs: number) => {
    if (leftMs > 0) queue.outagesClusterMs = Math.min(queue.outagesClusterMs, pass.now.clusterMs + leftMs);
    return pass.hasReached(pass.now.clusterMs + leftMs);
  };
  yield* pass.budget.forEach(
    [...candidates].sort(oldestFirst),
    () => 2 * recordCost,
    (problem) => {
      const all = pass.alertsOf(problem).filter((each) => each.incident.receiver === receiver);
      if (all.some((each) => each.incident.scope !== '')) return;
      const recipient = pass.recipient(problem, receiver);
      if (recipient === undefined || outageOf(pass.input.state, problem)?.scope !== scope) return;
      const known = all.find(({ told }) => told.severity === 'critical');
      const isListed =
        known === undefined
          ? isConsequence(pass, problem) &&
            hasWaited(recipient.delayMs + recipient.escalatesAfterMs - problem.criticalMs)
          : incident?.scope !== scope && (pass.suppression(problem) === null || isConsequence(pass, problem));
      const { severity } = problem;
      if (isListed) rest.push({ problem, severity, recipient, known, lane, atClusterMs: pass.now.clusterMs });
    },
  );
  return rest;
}

function isConsequence(pass: Pass, problem: Problem): boolean {
  const parent = pass.suppression(problem)?.parent;
  return parent?.isSilenced === false && parent.node !== problem.node;
}
