/**
 * The part of self-monitoring that runs on the leader. When rollcall cannot record events or deliver
 * notifications, a person must find out within two minutes: from a notification if a server can send one, and
 * otherwise because the heartbeat stops.
 */

import { isDeepStrictEqual } from 'node:util';
import type { ReceiverStatus } from '../../../proto/rpc/rpc.ts';
import { runSliced } from '../../../proto/runtime/slices/scheduler.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { destinationName } from '../../../proto/schema/notify/applied.ts';
import { generalReceivers } from '../../../proto/schema/notify/audience.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/config-of.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { Delivery } from '../../notify/deliver/delivery.ts';
import type { NotifyTask } from '../../notify/leader-task.ts';
import {
  findOpenWarning,
  openWarnings,
  type ServerWarning,
  type WarningDraft,
} from '../../state/fsm/cluster/server-warnings.ts';
import type { LeaderContext } from '../context.ts';
import type { CursorLeases } from '../cursor-leases.ts';
import { findEventWarnings } from './event-warnings.ts';
import { findWarnings, type MonitorContext, untriedMs } from './find-warnings.ts';
import { findMaintenanceWarning } from './forgotten-maintenance.ts';
import { sendHeartbeats } from './heartbeat.ts';
import { findLimitWarnings } from './limit-warnings.ts';
import { ProgressProbes } from './progress-probes.ts';
import { findDefinitionWarnings } from './refused-definitions.ts';
import { findSubscriberWarnings, recordCursorWaits } from './subscriber-warnings.ts';
import { findMemberWarning } from './unknown-members.ts';
import { plannedForWarning, warningUpdates } from './warning-events.ts';
import { WarningSender } from './warning-sender.ts';

const intervalMs = 2_500;
/**
 * A receiver's last failed delivery is forgotten if no new attempt has followed this long after it was due,
 * provided that no notification is queued for the receiver.
 */
const forgetMs = 120_000;

export interface LeaderMonitor {
  readonly delivery: Delivery;
  /** Returns a sentence that says why the heartbeat does not arrive, or ''. */
  heartbeatError(): string;
  /**
   * Adds the failures that the queue of a receiver does not see: no server can use the applied receiver, or it
   * has not accepted a test or a warning about the servers.
   */
  withFailures(status: ReceiverStatus): ReceiverStatus;
  /** `error` is '' if the test was delivered. A failure is shown until the next attempt, or until the receiver changes. */
  noteTest(config: ReceiverConfig, error: string): void;
}

/**
 * Starts the leader's self-monitoring, which runs until `signal` aborts at the end of the term. All
 * notifications must be sent through the returned `delivery`.
 */
export function startLeaderMonitor(
  leader: LeaderContext,
  notifyTask: NotifyTask,
  cursors: CursorLeases,
  signal: AbortSignal,
): LeaderMonitor {
  const startMs = leader.clock.nowMs();
  const probes = new ProgressProbes(leader);
  const delivery = new Delivery(leader, probes, (name) =>
    notifyTask.withDecider(({ deliveries }) => deliveries.noteRecovery(name)),
  );
  const sender = new WarningSender(leader, delivery, notifyTask, signal);
  const context = { leader, probes, delivery, notifyTask };
  const inherited = new Set(openWarnings(leader.state()).map(({ output }) => output));
  void probes.run(signal);
  let heartbeatError = '';
  const report = (error: string) => {
    heartbeatError = error;
  };
  void sendHeartbeats(leader, () => probes.hasProgress && canNotify(context), report, signal);
  void every({ clock: leader.clock, signal, intervalMs }, async () => {
    // Raise no warnings while the cluster cannot write to Raft. The alarm about a lost quorum covers that
    // case, and everything else would look broken too.
    if (!probes.hasProgress) return;
    forgetOldFailures(context);
    const ofLimits = await runSliced(leader.clock, findLimitWarnings(leader, probes.results));
    const ofDefinitions = await runSliced(leader.clock, findDefinitionWarnings(leader));
    if (signal.aborted) return;
    await recordCursorWaits(leader, cursors);
    const ofSubscribers = findSubscriberWarnings(leader, cursors, leader.clock.nowMs() - startMs);
    const ofMembers = findMemberWarning(leader, leader.clock.nowMs() - startMs);
    const ofServers = [
      ...findWarnings(context),
      ...findMaintenanceWarning(leader),
      ...findEventWarnings(leader),
    ];
    // Log the configuration warnings of earlier terms that still apply, so that if this leader has no receivers,
    // its own log says why nobody is notified.
    for (const { kind, output } of ofServers) {
      if (kind === 'config' && inherited.delete(output)) leader.logger.warn(output);
    }
    await recordWarnings(leader, [
      ...ofServers,
      ...ofLimits,
      ...ofSubscribers,
      ...ofMembers,
      ...ofDefinitions,
    ]);
    sender.run(ofServers);
    const updates = warningUpdates(leader.state(), leader.notify.config(), leader.clock.wallMs());
    if (updates.length > 0) await leader.propose({ kind: 'notify.store', rows: [], receipts: [], updates });
  });
  const tests = new Map<string, { config: ReceiverConfig; error: string; atMs: number }>();
  const noteTest = (config: ReceiverConfig, error: string) => {
    tests.set(config.name, { config, error, atMs: leader.clock.nowMs() });
  };
  const testErrorOf = (name: string) => {
    const test = tests.get(name);
    if (test === undefined || test.atMs < (delivery.health.get(name)?.lastMs ?? 0)) return '';
    const isSame = leader.notify.config()?.receivers.some((each) => isDeepStrictEqual(each, test.config));
    return isSame ? test.error : '';
  };
  const withFailures = (status: ReceiverStatus) => {
    const { name, waiting } = status;
    const [reason = '', ...others] = [...probes.results.values()]
      .flatMap(({ appliedNotify }) => appliedNotify ?? [])
      .map(({ refused }) => new Map(refused).get(destinationName({ name })) ?? '');
    if (reason !== '' && !others.includes('')) return { ...status, reachable: false, lastError: reason };
    const testError = testErrorOf(name);
    if (testError !== '')
      return { ...status, reachable: false, lastError: `the test has failed: ${testError}` };
    const failure = delivery.health.get(name)?.lastFailure;
    if (!failure) return status;
    // A receiver that rejects a message, or asks for a short pause, has answered.
    const isLasting = findOpenWarning(leader.state(), { kind: 'delivery', subject: name }) !== undefined;
    const hasAnswered = failure.kind === 'rejected' || (failure.afterMs !== undefined && !isLasting);
    const lastError = (waiting > 0 && status.lastError) || failure.reason;
    return { ...status, reachable: status.reachable && hasAnswered, lastError };
  };
  return { delivery, heartbeatError: () => heartbeatError, withFailures, noteTest };
}

/** A warning would otherwise wait for a removed receiver for ever, and skip a later receiver of that name. */
async function giveUpRemoved({ state, propose, notify }: LeaderContext): Promise<void> {
  // The notifier keeps the row of a receiver that is only missing in the files of this server.
  const isRemoved = (name: string) =>
    notify.config()?.receivers.every((each) => each.name !== name) && !state().notify.receivers.has(name);
  for (const { offset, receivers } of [...state().serverWarnings.values()])
    for (const { name, sent } of receivers)
      if (sent < 2 && isRemoved(name)) await propose({ kind: 'warning.sent', offset, name, sent: 2 });
}

async function recordWarnings(leader: LeaderContext, found: readonly WarningDraft[]): Promise<void> {
  const { state, propose, logger } = leader;
  await giveUpRemoved(leader);
  for (const { kind, subject, offset, output, receivers } of openWarnings(state())) {
    const current = found.find((each) => each.kind === kind && each.subject === subject);
    const isOtherDifference = kind === 'config' && current?.output !== '' && current?.output !== output;
    if (current === undefined || isOtherDifference) await propose({ kind: 'warning.end', offset });
    // A draft without a text only keeps its warning open, and does not know the receivers.
    else if (current.output !== '') {
      const isKnown = (name: string) => receivers.some((each) => each.name === name && each.sent < 2);
      for (const name of current.receivers.filter((each) => !isKnown(each)))
        await propose({ kind: 'warning.sent', offset, name, sent: 0 });
    }
  }
  for (const warning of found) {
    if (
      findOpenWarning(state(), warning) !== undefined ||
      plannedForWarning(state(), warning, leader.clock.wallMs()) !== null
    )
      continue;
    await propose({ kind: 'warning.begin', warning });
    logger.warn(warning.output);
  }
}

function forgetOldFailures(context: MonitorContext): void {
  for (const [name, health] of context.delivery.health)
    if (untriedMs(context, name, health) > forgetMs) context.delivery.forget(name);
}

/**
 * Whether the leader can still reach a person. False while the notification task is stuck, or while a
 * receiver or subscriber is failing and no receiver has been told about that. A customer's chat does not count.
 */
function canNotify(context: MonitorContext): boolean {
  const { state, notify } = context.leader;
  const isTold = (warning: ServerWarning | undefined) =>
    warning?.receivers.some(
      ({ name, sent }) => sent > 0 && generalReceivers(notify.config() ?? notifyConfigOf({})).has(name),
    ) ?? false;
  if (openWarnings(state()).some((each) => each.kind === 'subscriber' && !isTold(each))) return false;
  return findWarnings(context).every((warning) =>
    warning.kind === 'delivery' ? isTold(findOpenWarning(state(), warning)) : warning.kind !== 'notify',
  );
}
