/**
 * Notifies the receivers in `on_quorum_loss` when the cluster has made no progress for a minute, meaning that
 * it could not have written to Raft (see `progress-probes.ts`). The servers cannot coordinate through Raft
 * then. So they take turns in the order of their ids, and each asks the others which receivers they have
 * already notified.
 */

import { setMaxListeners } from 'node:events';
import { isExpected, messageOf } from '../../../proto/errors.ts';
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { RunningClock } from '../../../proto/runtime/tasks/running-time.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { isReachable } from '../../../proto/schema/member-report.ts';
import { reminderIntervalMs } from '../../../proto/schema/notify/routes.ts';
import type { ProgressAnswer } from '../../../proto/schema/rpc/self-monitoring.ts';
import { type GossipView, memberWithId } from '../../gossip-view.ts';
import { PartialDeliveries } from '../../notify/deliver/partial-deliveries.ts';
import type { DeliveryResult, NotifyPorts } from '../../notify/notification.ts';
import { notificationOf } from '../../notify/word/render.ts';
import type { Consensus } from '../../raft/consensus/consensus.ts';
import type { SkippedEntries } from '../../raft/consensus/skipped-entries.ts';
import { isEnrolledAgent, verifiedAddress } from '../../state/catalog/verified-address.ts';
import type { QueuedNotification } from '../../state/fsm/notify/notifications.ts';
import { type DiskProbe, diskTimeoutMs, slowDiskAdvice } from './disk-probe.ts';
import { retryPauseMs } from './retry-pause.ts';
import type { SentAlarms } from './sent-alarms.ts';

export interface QuorumAlarmOptions {
  readonly id: ServerId;
  readonly notify: NotifyPorts;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly consensus: Consensus;
  readonly skipped: SkippedEntries;
  readonly gossip: Pick<GossipView, 'members' | 'ping'>;
  rpc(server: ServerId): Rpc;
  /**
   * Whether this server has just started and is still waiting for enough other servers to confirm its node
   * id. Until then it does not run Raft and calls no other server.
   */
  isWaiting(): boolean;
}

type Loss = Pick<QueuedNotification, 'incident' | 'alerts' | 'total' | 'createdWallMs' | 'context'>;
type Kind = 'quorum_lost' | 'quorum_back';

const checkMs = 2_500;
/**
 * If the leader has not confirmed for this long that the cluster works, this server asks the other servers
 * whether they know more. The time is longer than the interval between two probes from the leader.
 */
const askAfterMs = 15_000;
const alarmAfterMs = 60_000;
/**
 * The servers send the alarm one after another, in the order of their ids, with this delay between two
 * servers. Each server notifies only the receivers that have not been notified yet.
 */
const turnMs = 10_000;
const retryMs = 15_000;
/** Maximum time to wait for the alarm to be sent while exiting. The process has only five seconds to stop. */
const exitMsMax = 2_500;
/** Maximum time to wait for the answer of another voter while exiting. */
const exitPingMs = 500;
/**
 * Maximum time that a server waits for its alarm to be delivered before it exits because it cannot apply a
 * Raft entry. After its restart, the server tries to send the alarm again.
 */
const failedEntryMsMax = 30_000;

export class QuorumAlarm {
  readonly #options: QuorumAlarmOptions;
  readonly #saved: SentAlarms;
  readonly #disk: DiskProbe;
  readonly #partial: PartialDeliveries;
  /**
   * Mail receivers for which only some recipients have received `quorum_lost`. They must be sent
   * `quorum_back` too.
   */
  readonly #partlyNotified = new Set<string>();
  readonly #stopped = new AbortController();
  #progress: { readonly period: string; readonly atMs: number } | null = null;
  /**
   * Whether another server has reported that the cluster worked recently. This server may never hear that
   * from the leader itself, because the leader probes only voters and may be unable to reach this server.
   */
  #hasHeardOfProgress = false;
  #stalledMs = 0;
  /** Number of other voters that answered when this server last asked them whether the cluster works. */
  #answers = 0;
  /** Names of the receivers that this server has notified of the current loss of quorum. */
  readonly #notified = new Set<string>();
  readonly #notifiedByOthers = new Set<string>();
  readonly #sending = new Set<string>();
  /** By receiver name: how many intervals between reminders the loss had lasted at the last message. */
  readonly #intervals = new Map<string, number>();
  #loss: Loss | null = null;
  #lastPeriod = '';
  #isExiting = false;
  #restored: Promise<void> = Promise.resolve();

  constructor(options: QuorumAlarmOptions, saved: SentAlarms, disk: DiskProbe) {
    // The request to each receiver adds a listener to this signal, so turn off Node.js's leak warning.
    setMaxListeners(0, this.#stopped.signal);
    this.#saved = saved;
    this.#disk = disk;
    this.#options = options;
    this.#partial = new PartialDeliveries(options.clock);
  }

  start(): void {
    const { clock } = this.#options;
    const running = new RunningClock(clock, 3 * checkMs);
    this.#restored = this.#restore();
    void every({ clock, signal: this.#stopped.signal, intervalMs: checkMs }, () =>
      this.#check(running.lapMs()),
    );
  }

  stop(): void {
    this.#stopped.abort();
  }

  /**
   * Records that the leader has just confirmed that the cluster works. `period` identifies the current
   * uninterrupted stretch of working. It is the same on all servers, so they all use the same idempotency key
   * for the alarm when that stretch ends.
   */
  noteProgress(period: string): void {
    this.#progress = { period, atMs: this.#options.clock.nowMs() };
  }

  report(): ProgressAnswer {
    const ageMs = this.#progress && this.#options.clock.nowMs() - this.#progress.atMs;
    return { ageMs, notified: [...this.#notified] };
  }

  /**
   * Called when this server exits because of an error. If it is the last voter alive, it sends the alarm at
   * once, because nobody would be left to send it a minute later. The alarm is sent only if this process has
   * seen the cluster work, so a restart loop sends just one alarm.
   */
  async beforeExit(): Promise<void> {
    const { clock, notify } = this.#options;
    if (this.#isExiting || this.#progress === null) return;
    const running = await Promise.all(this.#otherVoters().map((voter) => this.#isRunning(voter)));
    if (running.includes(true)) return;
    // The cluster was working a moment ago, so `#check` would conclude that the quorum is back. This flag
    // keeps it from sending `quorum_back` while the process stops.
    this.#isExiting = true;
    this.#loss ??= this.#describe(
      `Server ${this.#name()} has stopped because of an error, and it reaches no other voter.`,
    );
    const names = notify.config()?.onQuorumLoss.filter((name) => !this.#isNotified(name)) ?? [];
    const sent = Promise.all(names.map((name) => this.#send(name, 'quorum_lost')));
    await Promise.race([sent, sleep(clock, exitMsMax, this.#stopped.signal)]);
  }

  /**
   * Sends the alarm when this server is about to exit because it cannot apply a Raft entry. Each receiver
   * gets this alarm once, however often the server restarts. It is sent even to receivers that already know
   * of a lost quorum, because its text explains the repair. Never rejects.
   */
  async reportFailedEntry(text: string): Promise<void> {
    const { clock, logger, notify, skipped } = this.#options;
    this.#isExiting = true;
    await this.#restored;
    if (skipped.failed === null) return;
    const { index, notified } = skipped.failed;
    // Continue the open incident, or else use an id that is the same on all servers, so that a single
    // `quorum_back` ends it.
    const incident = this.#loss?.incident ?? `quorum-0-0-0-${index}`;
    const context = `Server ${this.#name()} has stopped: it ${text}`;
    this.#loss = { incident, alerts: [], total: 0, createdWallMs: clock.wallMs(), context };
    const names = notify.config()?.onQuorumLoss.filter((name) => !notified.includes(name)) ?? [];
    const sent = names.map(async (name) => {
      const failure = await this.#attempt(name, 'quorum_lost', `/entry-${index}`).catch(messageOf);
      if (failure !== null)
        return logger.warn(
          `cannot notify receiver ${name} that this server cannot apply a Raft log entry: ${failure}`,
        );
      this.#notified.add(name);
      await this.#saved.add({ incident, receiver: name });
      await skipped.noteNotified(name).catch(() => {});
    });
    await Promise.race([Promise.all(sent), sleep(clock, failedEntryMsMax, this.#stopped.signal)]);
  }

  async #restore(): Promise<void> {
    for (const alarm of await this.#saved.list()) {
      this.#loss ??= {
        incident: alarm.incident,
        alerts: [],
        total: 0,
        createdWallMs: this.#options.clock.wallMs(),
      };
      if (alarm.incident === this.#loss.incident) this.#notified.add(alarm.receiver);
      else void this.#saved.remove(alarm);
    }
  }

  /**
   * `passedMs` is the time since the last check without the pauses of this process, which say nothing about
   * the cluster.
   */
  async #check(passedMs: number): Promise<void> {
    const { id, notify } = this.#options;
    this.#stalledMs += passedMs;
    this.#stalledMs = Math.min(this.#stalledMs, this.report().ageMs ?? Number.POSITIVE_INFINITY);
    // Without a leader nobody else probes the disk, and the alarm must be able to name a slow disk as the
    // cause.
    if (this.#stalledMs >= askAfterMs) void this.#disk.run();
    const config = notify.config();
    const names = config?.onQuorumLoss ?? [];
    const others = this.#stalledMs >= askAfterMs && names.length > 0 ? this.#votersToAsk() : [];
    const answered = await Promise.all(others.map((other) => this.#ask(other)));
    this.#answers = answered.filter(Boolean).length;
    const earlier = others.filter((other, n) => other < id && (answered[n] || this.#isAliveInGossip(other)));
    if (this.#stalledMs < askAfterMs) {
      // A server that has just started does not know yet whether the quorum is back.
      if ((this.#progress === null && !this.#hasHeardOfProgress) || this.#isExiting) return;
      // Do not send `quorum_back`: the cluster may be working, but this server is going to stop at the same
      // Raft entry again.
      if (this.#options.skipped.failed !== null) return;
      this.#notifiedByOthers.clear();
      this.#intervals.clear();
      for (const name of this.#partlyNotified) this.#notified.add(name);
      this.#partlyNotified.clear();
      for (const name of this.#notified) void this.#send(name, 'quorum_back');
      if (this.#sending.size === 0) this.#loss = null;
    } else if (this.#stalledMs >= alarmAfterMs + turnMs * earlier.length) {
      for (const name of names) {
        // The first server that still runs sends the reminders, also if another has sent the alarm.
        const intervals = Math.floor((this.#stalledMs - alarmAfterMs) / reminderIntervalMs(config!, name));
        const isReminder = earlier.length === 0 && intervals > (this.#intervals.get(name) ?? 0);
        if (earlier.length > 0) this.#intervals.set(name, intervals);
        if (!this.#isNotified(name) || isReminder) void this.#send(name, 'quorum_lost', intervals);
      }
    }
  }

  #isNotified(name: string): boolean {
    return this.#notified.has(name) || this.#notifiedByOthers.has(name);
  }

  /**
   * Asks another server when it last saw the cluster work, and which receivers it has notified. This is how a
   * server that is only cut off from the leader learns that the cluster works. Returns false if there is no
   * answer.
   */
  async #ask(server: ServerId): Promise<boolean> {
    try {
      const { ageMs, notified } = await this.#options
        .rpc(server)
        .call('server.progress', {}, { timeoutMs: checkMs });
      if (ageMs !== null) this.#stalledMs = Math.min(this.#stalledMs, ageMs);
      this.#hasHeardOfProgress ||= ageMs !== null && ageMs < askAfterMs;
      for (const name of notified) this.#notifiedByOthers.add(name);
      return true;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    }
  }

  /**
   * Voters are taken from the Raft configuration, because any gossip member can claim to be a server and
   * could otherwise delay the alarm.
   */
  #otherVoters(): ServerId[] {
    const { id, consensus } = this.#options;
    return consensus.raftNode.status().membership.voters.filter((voter) => voter !== id);
  }

  #isAliveInGossip(voter: ServerId): boolean {
    return this.#options.gossip.members().some((member) => member.id === voter && isReachable(member));
  }

  /** An enrolled voter is always asked, because any member can say that the voter is gone. */
  #votersToAsk(): ServerId[] {
    const { catalog } = this.#options.consensus.fsm.state;
    return this.#otherVoters().filter(
      (voter) => isEnrolledAgent(catalog.nodeById(voter)) || this.#isAliveInGossip(voter),
    );
  }

  /** Whether a voter runs and is not stopping. An enrolled voter must say so itself. */
  async #isRunning(voter: ServerId): Promise<boolean> {
    const { clock, consensus, gossip } = this.#options;
    const row = consensus.fsm.state.catalog.nodeById(voter);
    if (!isEnrolledAgent(row)) {
      // If all servers fail at the same write, the announcements of their exits are still on the way.
      if (this.#isAliveInGossip(voter)) await sleep(clock, exitPingMs, this.#stopped.signal);
      return this.#isAliveInGossip(voter);
    }
    const answer = gossip.ping(row.name, verifiedAddress(row)).then(
      (result) => result === 'answered',
      () => this.#ask(voter),
    );
    return Promise.race([answer, sleep(clock, exitPingMs, this.#stopped.signal).then(() => false)]);
  }

  /** Describes the loss of quorum. It lists the servers that are down, since they are the usual cause. */
  #describe(cause?: string): Loss {
    const { gossip, consensus, clock, isWaiting } = this.#options;
    const createdWallMs = clock.wallMs();
    const { voters, learners } = consensus.raftNode.status().membership;
    // Any member can invent failed servers, so only those of the Raft configuration are listed.
    const servers = [...voters, ...learners].map(
      (id) => memberWithId(gossip, id, consensus.fsm.state.catalog.nodeById(id)?.name)?.name,
    );
    const alerts = gossip
      .members()
      .filter(({ name }) => servers.includes(name))
      .filter((member) => member.server !== null && !isReachable(member))
      .map((member) => ({
        node: member.name,
        service: '',
        check: '',
        name: '',
        status: member.state,
        output:
          member.exitReason ||
          (member.state === 'failed' ? `${this.#name()} cannot reach ${member.name}` : ''),
        offset: 0,
        sinceWallMs: Math.min(member.sinceWallMs, createdWallMs),
        resolvedWallMs: null,
        labels: { datacenter: member.datacenter },
      }));
    const { commit, term } = consensus.raftNode.status();
    // The incident id normally comes from the leader's last confirmation that the cluster works. If this
    // server has received none, it uses the term of the last election (`electedTerm`). A server that has just
    // started and is waiting for the others has not applied its log, and does not know that term. It uses its
    // Raft term and commit index instead, which distinguishes this loss of quorum from an earlier one in the
    // same term.
    const ownPeriod = isWaiting() ? `${term}-0-${commit}` : `${consensus.fsm.state.electedTerm}`;
    const period = this.#progress?.period ?? ownPeriod;
    // If this server is cut off twice while the cluster keeps working, `period` is the same both times. Add
    // the time to the second incident's id, so that its notifications do not reuse an idempotency key.
    const incident =
      period === this.#lastPeriod ? `quorum-${period}-${Math.round(createdWallMs)}` : `quorum-${period}`;
    this.#lastPeriod = period;
    const advice =
      'All servers are alive in gossip. Check their disks, and the firewall and the MTU between their RPC ports.';
    const diskProblem = this.#disk.isTooSlow
      ? `The disk of server ${this.#name()} is slow: a write takes more than ${diskTimeoutMs / 1_000} s. ${slowDiskAdvice}`
      : this.#disk.problem && `Server ${this.#name()} does not work: ${this.#disk.problem}.`;
    const context =
      cause ??
      (isWaiting()
        ? `Server ${this.#name()} has started and cannot reach enough other servers for a quorum. Start them. If they run and reach each other, they still notify failures.`
        : `${this.#describeMinority()} ${diskProblem || (alerts.length === 0 ? advice : '')}`.trim());
    return { incident, alerts, total: alerts.length, createdWallMs, context };
  }

  /**
   * Returns a sentence for the alarm that says that the unreachable servers may still be working. This server
   * cannot tell whether a majority has stopped or is running without it. Returns '' if the unreachable
   * servers are not a majority.
   */
  #describeMinority(): string {
    const { id, consensus } = this.#options;
    const { voters } = consensus.raftNode.status().membership;
    const silent = voters.filter((voter) => voter !== id).length - this.#answers;
    if (2 * silent <= voters.length) return '';
    return `Server ${this.#name()} gets no answer from ${silent} of the ${voters.length} servers. If those run and reach each other, they still notify failures.`;
  }

  #name(): string {
    const { id, gossip } = this.#options;
    return gossip.members().find((member) => member.id === id)?.name ?? id;
  }

  /**
   * Sends `quorum_lost` or `quorum_back` to one receiver. Never rejects. A receiver that fails does not delay
   * the other receivers.
   */
  async #send(name: string, kind: Kind, intervals = 0): Promise<void> {
    const { clock, logger } = this.#options;
    if (this.#sending.has(name)) return;
    this.#sending.add(name);
    // The times in a reminder count until now.
    if (intervals > 0) this.#loss &&= { ...this.#loss, createdWallMs: clock.wallMs() };
    const failure = await this.#attempt(name, kind, intervals > 0 ? `/reminder-${intervals}` : '').catch(
      (error) => ({ kind: 'retry', reason: messageOf(error) }) as const,
    );
    if (failure !== null) {
      logger.warn(
        `cannot notify receiver ${name} that the quorum is ${kind === 'quorum_lost' ? 'lost' : 'back'}: ${failure.reason}`,
      );
      const failingMs = clock.wallMs() - (this.#loss?.createdWallMs ?? Infinity);
      await sleep(clock, Math.max(retryMs, retryPauseMs(failure, failingMs)), this.#stopped.signal);
    }
    this.#sending.delete(name);
    if (failure !== null || this.#loss === null) return;
    const alarm = { incident: this.#loss.incident, receiver: name };
    if (kind === 'quorum_lost') {
      this.#intervals.set(name, intervals);
      this.#notified.add(name);
      await this.#saved.add(alarm);
    } else {
      this.#notified.delete(name);
      await this.#saved.remove(alarm);
    }
  }

  /**
   * Makes one attempt to notify a receiver. Resolves with the result if it should be retried, and otherwise
   * with null. `keySuffix` gives a further alarm of the same incident its own idempotency key.
   */
  async #attempt(
    name: string,
    kind: Kind,
    keySuffix = '',
  ): Promise<Extract<DeliveryResult, { kind: 'retry' }> | null> {
    const { notify, consensus } = this.#options;
    const config = notify.config();
    const found = config?.receivers.find((receiver) => receiver.name === name);
    if (config === null || found === undefined) return null;
    this.#loss ??= this.#describe();
    const common = {
      ...this.#loss,
      sequence: 0,
      receiver: name,
      lane: '',
      note: this.#name(),
      kind,
      severity: 'critical' as const,
    };
    const queued = kind === 'quorum_lost' ? { ...common, number: 1 } : { ...common, number: 2, context: '' };
    const rendered = notificationOf(queued, config, { logId: consensus.identity.logId, linkKey: '' });
    const notification = { ...rendered, key: `${rendered.key}${keySuffix}` };
    const receiver = await notify.makeReceiver(found);
    const result = await this.#partial.attempt(notification, (rest) =>
      receiver.send(rest, this.#stopped.signal),
    );
    if (kind === 'quorum_lost' && result.kind === 'retry' && result.accepted) this.#partlyNotified.add(name);
    return result.kind === 'retry' ? result : null;
  }
}
