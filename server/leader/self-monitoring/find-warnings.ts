/**
 * Decides which warnings about the servers apply. A new leader keeps an open warning until it has seen that
 * its cause is gone.
 */

import type { ServerId } from '../../../proto/raft/raft.ts';
import { freeBytesMin } from '../../../proto/runtime/store/free-space.ts';
import { shortenedText } from '../../../proto/schema/bounded.ts';
import { generalReceivers, unroutedAdvice, unroutedSeverity } from '../../../proto/schema/notify/audience.ts';
import { choicesOf, receiversWith } from '../../../proto/schema/notify/choices.ts';
import type { ReceiverConfig } from '../../../proto/schema/notify/receivers.ts';
import { receiversIn, writtenRoutes } from '../../../proto/schema/notify/routes.ts';
import { memberWithId } from '../../gossip-view.ts';
import { findingTexts } from '../../notify/applied/findings.ts';
import type { Delivery, ReceiverHealth } from '../../notify/deliver/delivery.ts';
import type { NotifyTask } from '../../notify/leader-task.ts';
import { findOpenWarning, type WarningDraft } from '../../state/fsm/cluster/server-warnings.ts';
import { unroutedSubject } from '../../state/fsm/problems/servers.ts';
import type { LeaderContext } from '../context.ts';
import { failureTolerance } from '../server-health.ts';
import { findDifferences } from './config-differences.ts';
import type { ProbeResult, ProgressProbes } from './progress-probes.ts';
import { retryPauseMs } from './retry-pause.ts';

export interface MonitorContext {
  readonly leader: LeaderContext;
  readonly probes: ProgressProbes;
  readonly delivery: Delivery;
  readonly notifyTask: NotifyTask;
}

/** How long a voter must be down before a warning is raised. An ordinary restart takes less time. */
const voterDownMs = 90_000;
/**
 * How long deliveries to a receiver must fail before a warning is raised: `min` if every server has already
 * tried and failed, and otherwise `max`.
 */
const undeliveredMs = { min: 60_000, max: 90_000 };
const probeAfterMs = 30_000;
const notifyStuckMs = 45_000;
/**
 * A disk warning ends only when the free space reaches this multiple of the minimum, so that a disk near its
 * limit does not cause one warning after another.
 */
const diskRecoveryFactor = 1.25;

export function findWarnings(context: MonitorContext): WarningDraft[] {
  const { leader, probes } = context;
  const receivers = leader.notify.config()?.receivers ?? [];
  return [
    ...[...probes.results].flatMap(([id, result]) => [
      voterWarning(context, id, result),
      diskWarning(leader, id, result),
    ]),
    ...receivers.map(({ name }) => deliveryWarning(context, name, receivers)),
    notifyWarning(context),
    unroutedWarning(context),
    remoteWarning(context),
    ...(leader.state().appliedNotify === '' ? configWarnings(context) : appliedWarnings(context)),
  ].filter((warning) => warning !== null);
}

function voterWarning(
  { leader, probes }: MonitorContext,
  id: ServerId,
  result: ProbeResult,
): WarningDraft | null {
  const { isOpen, ...draft } = draftOf(leader, 'voter', id, id);
  const isDown = result.problem !== '' && result.failingMs >= voterDownMs && !result.isExpectedBack;
  const applies = isOpen ? result.successes < 2 : isDown;
  if (!applies) return null;
  const member = memberWithId(leader.gossip, id, draft.node);
  const reason =
    member?.exitReason ?? (member?.state === 'left' ? 'gossip says that it was shut down' : result.problem);
  const working = [...probes.results.values()].filter(({ problem }) => problem === '').length;
  const tolerance = failureTolerance(probes.results.size, working);
  const output = [
    `Server ${draft.node} is a voter but does not work: ${reason}.`,
    `${working} of ${probes.results.size} voters work, so ${tolerance} more ${tolerance === 1 ? 'server' : 'servers'} may fail without a loss of the quorum.`,
    `Bring it back, or replace it and run \`rollcall operator raft remove-peer ${draft.node}\`.`,
  ].join(' ');
  return { ...draft, output };
}

function diskWarning(leader: LeaderContext, id: ServerId, { space }: ProbeResult): WarningDraft | null {
  const { isOpen, ...draft } = draftOf(leader, 'disk', id, id);
  if (space === null) return isOpen ? { ...draft, output: '' } : null;
  if (space.freeBytes >= freeBytesMin(space) * (isOpen ? diskRecoveryFactor : 1)) return null;
  const [free, total] = [space.freeBytes, space.totalBytes].map((bytes) => Math.floor(bytes / 2 ** 20));
  const output = `Only ${free} of ${total} MiB are free for data_dir of server ${draft.node}. A server stops when its disk is full.`;
  return { ...draft, output };
}

function deliveryWarning(
  { leader, delivery, notifyTask }: MonitorContext,
  name: string,
  all: readonly ReceiverConfig[],
): WarningDraft | null {
  const health = delivery.health.get(name);
  const isFailing = health !== undefined && health.sinceMs !== null;
  // A draft reads the rules of all receivers, so none is made for each of the hundreds that work.
  if (!isFailing && !findOpenWarning(leader.state(), { kind: 'delivery', subject: name })) return null;
  const { isOpen, ...draft } = draftOf(leader, 'delivery', name, leader.id);
  if (health === undefined) {
    // This leader has not tried to send to the receiver yet, so it cannot tell whether the receiver works
    // again. Keep an open warning as long as an attempt is still to come. That attempt may be a queued
    // notification or, since rejected notifications are not queued again, the delivery of this warning
    // itself.
    const isUnsent = findOpenWarning(leader.state(), draft)?.receivers.some(
      (each) => each.name === name && each.sent === 0,
    );
    return isUnsent || (isOpen && notifyTask.mayHaveWaiting(name)) ? { ...draft, output: '' } : null;
  }
  const { sinceMs, failedSenders, lastFailure } = health;
  if (sinceMs === null) return null;
  const haveAllTried = delivery.senders().every((id) => failedSenders.has(id));
  if (!isOpen && leader.clock.nowMs() - sinceMs < undeliveredMs[haveAllTried ? 'min' : 'max']) return null;
  // Only an attempt shows whether the receiver works again. If no other is to come, it gets this warning itself.
  const needsProbe =
    lastFailure?.kind === 'rejected' || untriedMs({ leader, notifyTask }, name, health) > probeAfterMs;
  // Leave out the reason, because it quotes the receiver's response, which only tokens with `operator:read`
  // may see.
  const output = `Notifications cannot be delivered to the receiver ${name}. The page Notifications or \`rollcall notify status\` shows the reason.`;
  // A receiver with `default: false` may be a customer's chat, so it is told only if no other works.
  const others = all.filter((each) => each.name !== name);
  const ofServers = receiversWith(choicesOf(leader.notify.config()!), 'defaults', 'serverWarnings');
  const usual = others.filter((each) => ofServers.includes(each.name) || draft.receivers.includes(each.name));
  const general = generalReceivers(leader.notify.config()!);
  const isGeneral = (each: ReceiverConfig) => general.has(each.name);
  const works = (each: ReceiverConfig) =>
    !findOpenWarning(leader.state(), { kind: 'delivery', subject: each.name });
  const told = [usual, others.filter(isGeneral)].find((list) => list.filter(works).some(isGeneral)) ?? others;
  const receivers = [...new Set([...usual, ...told])].map((each) => each.name);
  const lastedMs = Math.floor(leader.clock.nowMs() - sinceMs);
  return {
    ...draft,
    output,
    receivers: needsProbe ? [...receivers, name] : receivers,
    lastedMs,
  };
}

/**
 * Returns for how long the next attempt to reach a failing receiver has been overdue. That is 0 if the receiver
 * works, or if a notification waits for it.
 */
export function untriedMs(
  { leader, notifyTask }: Pick<MonitorContext, 'leader' | 'notifyTask'>,
  name: string,
  { sinceMs, lastMs, lastFailure }: Readonly<ReceiverHealth>,
): number {
  if (lastFailure === null || notifyTask.mayHaveWaiting(name)) return 0;
  const pauseMs = lastFailure.kind === 'retry' ? retryPauseMs(lastFailure, lastMs - (sinceMs ?? lastMs)) : 0;
  return Math.max(0, leader.clock.nowMs() - lastMs - pauseMs);
}

function notifyWarning({ leader, notifyTask }: MonitorContext): WarningDraft | null {
  const { isOpen: _, ...draft } = draftOf(leader, 'notify', '', leader.id);
  if (notifyTask.stalledMs < notifyStuckMs) return null;
  const output = `The leader ${draft.node} records problems but does not notify them. See its log, and run \`rollcall operator raft transfer-leader\`.`;
  return { ...draft, output };
}

/** Such rules are refused, but stored ones, or the removal of a receiver, can leave nobody for the rest. */
function unroutedWarning({ leader }: MonitorContext): WarningDraft | null {
  const config = leader.notify.config();
  const severity = config && unroutedSeverity(config);
  if (!severity) return null;
  const { isOpen: _, ...draft } = draftOf(leader, 'config', unroutedSubject(severity), leader.id);
  const output = `Some ${severity === 'critical' ? 'failures' : 'warnings'} reach nobody, because no receiver gets what no route takes. In the rules, ${unroutedAdvice}.`;
  return { ...draft, output, receivers: config.receivers.map(({ name }) => name) };
}

function remoteWarning({ leader }: MonitorContext): WarningDraft | null {
  if (!leader.state().remoteOutage?.isOpen) return null;
  const { isOpen: _, ...draft } = draftOf(leader, 'remote', '', leader.id);
  const output =
    'The servers have lost all remote agents at once, so the fault is probably at their own end. Check the reverse proxy, the DNS name in `remote.advertise_url`, and the link to the internet. Until a remote agent answers, no remote host or site is monitored.';
  const config = leader.notify.config();
  if (config === null || config.hasQuorumList) return { ...draft, output };
  // This warning replaces the messages about the remote hosts, which any route may select.
  const routed = new Set(receiversIn(writtenRoutes(config.routes)));
  const others = config.receivers.filter((each) => each.default === undefined && routed.has(each.name));
  return {
    ...draft,
    output,
    receivers: [...new Set([...draft.receivers, ...others.map(({ name }) => name)])],
  };
}

function configWarnings({ leader, probes }: MonitorContext): WarningDraft[] {
  const results = [...probes.results];
  const differences = findDifferences(
    new Map(results.flatMap(([id, { notify }]) => (notify === null ? [] : [[id, notify]]))),
  );
  return results.flatMap(([id, { notify }]) => {
    const { isOpen, ...draft } = draftOf(leader, 'config', id, id);
    const difference = differences.get(id);
    if (difference === undefined) return isOpen && notify === null ? [{ ...draft, output: '' }] : [];
    const output = `Server ${draft.node} ${difference}. Store the rules with \`rollcall apply\`, or give all servers the same \`notify\` and run \`rollcall reload\` on each.`;
    return [{ ...draft, output }];
  });
}

function appliedWarnings({ leader, probes }: MonitorContext): WarningDraft[] {
  return [...probes.results].flatMap(([id, { appliedNotify: findings }]) => {
    const { isOpen, ...draft } = draftOf(leader, 'config', id, id);
    if (findings === null) return isOpen ? [{ ...draft, output: '' }] : [];
    const texts = findingTexts(findings).map((text) => `On server ${draft.node}, ${text}.`);
    if (texts.length === 0) return [];
    // The Raft command would shorten a longer text, which would then count as a new warning in every round.
    const output = shortenedText.parse(texts.join(' '));
    // Ignored files lose no notification, so they are no reason to wake anybody.
    return [{ ...draft, output, receivers: findings.refused.length === 0 ? [] : draft.receivers }];
  });
}

/**
 * Returns a warning without its text, and whether that warning is already open. The warning is shown on the
 * node of `server`.
 */
export function draftOf(
  { state, notify }: Pick<LeaderContext, 'state' | 'notify'>,
  kind: WarningDraft['kind'],
  subject: string,
  server: ServerId,
) {
  return {
    kind,
    subject,
    node: state().catalog.nodeById(server)?.name ?? server,
    receivers: notify.config()?.onQuorumLoss ?? [],
    isOpen: findOpenWarning(state(), { kind, subject }) !== undefined,
  };
}
