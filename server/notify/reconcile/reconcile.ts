/**
 * Compares what each receiver should know, according to the current problems and routes, with what the
 * receiver has been told, and returns the missing notifications. `reconcile` is a pure function. It reads
 * routes, deadlines and acknowledgements anew in each call, so a change to any of them takes effect at once.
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
/**
 * Interval between calls of `reconcile` while a receiver has undelivered notifications. Some notifications are created
 * only after the previous one was delivered, so `reconcile` must check regularly.
 */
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
  // If a notification was created, call `reconcile` again at once. The problem may have ended already, in which case
  // its `resolved` notification must follow.
  const dueClusterMs = Math.min(
    pass.dueClusterMs,
    input.now.clusterMs + (notices.length > 0 ? 0 : unchangedMs(pass)),
  );
  return { notified: { incident, progress, flap }, notices, refreshes, dueClusterMs };
}

/**
 * Returns the milliseconds until `reconcile` must run again even if the state does not change. That is when a silence
 * or a check's start period ends, or at the next full minute, because a route's `hours` can begin or end then.
 */
function unchangedMs(pass: Pass): number {
  const { now, state, receivers } = pass.input;
  const isSending = pass.refreshes.length > 0 || receivers.some(({ outbox }) => outbox.count > 0);
  // Estimate the current time on the clock of the state machine, from the timestamp of the newest Raft
  // command and the time that has passed since. The start periods of checks are measured on that clock, which
  // can differ from this server's wall clock.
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
  // Drop an ended incident if a new incident about the same check or group (`lane`) has just been notified. Otherwise
  // the periodic repeat of the old `resolved` notification could resolve the new alert in Alertmanager.
  const others = current.filter(({ id, lane, hasEnded }) => !ids.has(id) && !(hasEnded && lanes.has(lane)));
  return [...others.flatMap((incident) => followUp(pass, receiver, incident) ?? []), ...fired];
}
