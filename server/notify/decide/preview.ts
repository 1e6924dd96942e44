/**
 * Applies the leader's rules without notifying anybody, so that people can be told what the leader will do.
 */
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { State } from '../../state/fsm/state.ts';
import { traitsOf } from '../deliver/receiver-traits.ts';
import type { Now } from '../now.ts';
import { never } from '../now.ts';
import { mostSevere, withLane } from './alerts/pending.ts';
import { readyAloneClusterMs } from './incidents/grouping.ts';
import { outageDefaults } from './incidents/outage-guard.ts';
import { longestWait } from './reasons/list.ts';
import type { Pass } from './reconcile/pass.ts';
import { recordOf } from './reconcile/problem-record.ts';
import type { ReconcileInput } from './reconcile/types.ts';
import type { Recipient } from './routing/routing.ts';

/** Returns the input of a pass that only reads. Any server can run such a pass. */
export function previewInput(state: Readonly<State>, config: NotifyConfig | null, now: Now): ReconcileInput {
  const outbox = { count: 0, isUnreachable: false, isCollecting: false, isWaiting: () => false };
  const savedOf = ({ id }: Problem) => state.notify.problems.get(id);
  return {
    state,
    config: config?.receivers.length ? config : { routes: [], outage: outageDefaults },
    receivers: config?.receivers.map((each) => ({ ...traitsOf(each), outbox })) ?? [],
    logId: '',
    now,
    previous: { atClusterMs: now.clusterMs, offset: state.events.last, sequence: 0 },
    // Only the leader hears from the agents. It ends these two suppressions in the record of the problem.
    isConfirmed: (problem) => savedOf(problem)?.suppressedBy !== 'unconfirmed',
    isRechecked: () => false,
  };
}

/**
 * Returns the reason for which the recipient waits longest, and as `leftMs` the time until its notification,
 * including the wait of its group. `recipient` is undefined if no route selects the problem.
 */
export function forecastOf(pass: Pass, problem: Problem, recipient: Recipient | undefined) {
  const { severity } = problem;
  pass.changedRecords.set(problem.id, recordOf(pass, problem)!);
  const wait = longestWait(pass, problem, severity, recipient);
  const receiver = pass.input.receivers.find(({ name }) => name === recipient?.receiver);
  if (!recipient || !receiver || wait.untilClusterMs === never) return { ...wait, leftMs: never };
  const known = mostSevere(
    pass.alertsOf(problem).filter(({ incident }) => incident.receiver === receiver.name),
  );
  const atClusterMs = Math.max(wait.untilClusterMs, pass.now.clusterMs);
  const pending = withLane(receiver, { problem, severity, recipient, known, atClusterMs });
  return { ...wait, leftMs: readyAloneClusterMs(pass, receiver, pending) - pass.now.clusterMs };
}
