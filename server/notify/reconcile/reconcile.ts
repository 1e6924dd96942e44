/**
 * Compares what each receiver should know, by the current problems and routes, with what it was told, and returns the difference.
 * It is a pure function. No route, deadline or acknowledgement is kept from an earlier call, so none can be out of date.
 */
import type { Incident } from '../../fsm/tables/notify.ts';
import { batchesOf } from './batches.ts';
import { findNews, progressOf } from './due.ts';
import { fire } from './fire.ts';
import { followUp, withCurrentState } from './follow-up.ts';
import { groupBy, membershipsOf, Pass } from './pass.ts';
import type { Notified, ReceiverInput, Reconciled, ReconcileInput } from './types.ts';

/** Silences, hours of routes and paused problems end without an event. */
const recheckMs = 5_000;
const startingRecheckMs = 1_000;

export function reconcile(input: ReconcileInput, before: Notified): Reconciled {
  const pass = new Pass(input, before);
  for (const problem of pass.problems.values()) {
    if (problem.isStarting && problem.ended === null && problem.paused === '')
      pass.hasReached(input.now.elapsedMs + startingRecheckMs);
    const progress = progressOf(pass, problem);
    if (progress !== null) pass.progress.set(problem.id, progress);
  }
  const byReceiver = groupBy(before.incident.values(), ({ receiver }) => receiver);
  const incidents = input.receivers.flatMap((receiver) =>
    reconcileReceiver(pass, receiver, byReceiver.get(receiver.name) ?? []),
  );
  const { progress, flap, notices, refreshes } = pass;
  for (const [id, { ended, due }] of progress) {
    if (ended !== null && due.every(({ isNotified }) => isNotified)) progress.delete(id);
  }
  const incident = new Map(incidents.map((each) => [`${each.receiver}/${each.id}`, each]));
  // A problem that was notified just now may have ended already.
  const dueMs = Math.min(pass.dueMs, input.now.elapsedMs + (notices.length > 0 ? 0 : recheckMs));
  return { notified: { incident, progress, flap }, notices, refreshes, dueMs };
}

function reconcileReceiver(pass: Pass, receiver: ReceiverInput, before: readonly Incident[]): Incident[] {
  const current = before.map((incident) => withCurrentState(pass, receiver, incident));
  const found = findNews(pass, receiver.name, membershipsOf(current));
  const fired = batchesOf(pass, receiver, current, found).flatMap((batch) => fire(pass, receiver, batch));
  const ids = new Set(fired.map(({ id }) => id));
  const lanes = new Set(fired.map(({ lane }) => lane));
  // The end of an incident must not be refreshed over the next one.
  const others = current.filter(({ id, lane, hasEnded }) => !ids.has(id) && !(hasEnded && lanes.has(lane)));
  return [...others.flatMap((incident) => followUp(pass, receiver, incident) ?? []), ...fired];
}
