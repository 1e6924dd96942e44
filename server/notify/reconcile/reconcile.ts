/**
 * Compares what each receiver should know, by the current problems and routes, with what it was told, and returns the difference.
 * It is a pure function. No route, deadline or acknowledgement is kept from an earlier call, so none can be out of date.
 */
import type { Incident } from '../../fsm/tables/notify.ts';
import { earliest, never } from '../now.ts';
import { batchesOf } from './batches.ts';
import { findNews, progressOf } from './due.ts';
import { fire } from './fire.ts';
import { followUp, withCurrentState } from './follow-up.ts';
import { groupBy, membershipsOf, Pass } from './pass.ts';
import type { Notified, ReceiverInput, Reconciled, ReconcileInput } from './types.ts';

const minuteMs = 60_000;
/** While a receiver has a queue, an answer can let further notifications follow. */
const sendingMs = 1_000;

export function reconcile(input: ReconcileInput, before: Notified): Reconciled {
  const pass = new Pass(input, before);
  for (const problem of pass.problems.values()) {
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
  const dueClusterMs = Math.min(
    pass.dueClusterMs,
    input.now.clusterMs + (notices.length > 0 ? 0 : unchangedMs(pass)),
  );
  return { notified: { incident, progress, flap }, notices, refreshes, dueClusterMs };
}

/** Milliseconds until a silence or a start period ends, or hours of routes can change. None of these changes the state. */
function unchangedMs(pass: Pass): number {
  const { now, state, receivers } = pass.input;
  const isSending = pass.refreshes.length > 0 || receivers.some(({ outbox }) => outbox.count > 0);
  // Start periods are given by the clock of the newest command.
  const stateWallMs = state.events.wallMs + now.clusterMs - state.clusterMs;
  const suppressedMs = earliest([...pass.progress.keys()], (id) => {
    const problem = pass.problems.get(id)!;
    const startingMs = (problem.startPeriodUntilWallMs ?? never) - stateWallMs;
    return Math.min(
      startingMs > 0 ? startingMs : never,
      (pass.suppression(problem)?.untilWallMs ?? never) - now.wallMs,
    );
  });
  return Math.min(suppressedMs, isSending ? sendingMs : minuteMs - (now.wallMs % minuteMs));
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
