/**
 * Notifies the receivers in `on_quorum_loss` when the cluster has made no progress for a minute (see `progress-probes.ts`). Nothing can
 * be written to Raft then. So the servers take turns in the order of their ids, and each asks the others what they have delivered.
 */

import { setMaxListeners } from 'node:events';
import { isExpected, messageOf } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import { sleep } from '../../proto/notifier.ts';
import type { ServerId } from '../../proto/raft.ts';
import type { Rpc } from '../../proto/rpc.ts';
import { RunningClock } from '../../proto/running-time.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import type { ProgressAnswer } from '../../proto/schema/rpc/self-monitoring.ts';
import { every } from '../../proto/tasks.ts';
import type { Consensus } from '../consensus/consensus.ts';
import type { SkippedEntries } from '../consensus/skipped-entries.ts';
import type { GossipView } from '../gossip-view.ts';
import type { NotifyPorts } from '../notify/notify-task.ts';
import type { Notice } from '../notify/records.ts';
import { PartialDeliveries } from '../notify/senders/partial-deliveries.ts';
import { notificationOf } from '../notify/text/render.ts';
import type { SentAlarms } from './sent-alarms.ts';

export interface QuorumAlarmOptions {
  readonly id: ServerId;
  readonly notify: NotifyPorts;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly consensus: Consensus;
  readonly skipped: SkippedEntries;
  readonly gossip: Pick<GossipView, 'members'>;
  rpc(server: ServerId): Rpc;
  /** After its start, a server runs no Raft and calls no other server until enough of them have confirmed its node id. */
  isWaiting(): boolean;
}

type Loss = Pick<Notice, 'incident' | 'alerts' | 'total' | 'createdWallMs' | 'context'>;
type Kind = 'quorum_lost' | 'quorum_back';

const checkMs = 2_500;
/** Longer than the time between two probes. */
const askAfterMs = 15_000;
const alarmAfterMs = 60_000;
/** Until the next server sends what is still missing. */
const turnMs = 10_000;
const retryMs = 15_000;
/** The process has five seconds to stop. */
const exitMsMax = 2_500;
/** How long a server that cannot apply an entry waits for the receivers before it exits. Its next process tries again. */
const failedEntryMsMax = 30_000;

export class QuorumAlarm {
  readonly #options: QuorumAlarmOptions;
  readonly #saved: SentAlarms;
  readonly #partial: PartialDeliveries;
  /** Receivers of which only some recipients have got `quorum_lost`. They need its end too. */
  readonly #partlyNotified = new Set<string>();
  readonly #stopped = new AbortController();
  #progress: { readonly period: string; readonly atMs: number } | null = null;
  /** Another server has reported progress. The leader probes only voters, and may not reach this one. */
  #hasHeardOfProgress = false;
  #stalledMs = 0;
  /** Number of other voters that answered the last check. */
  #answers = 0;
  /** Names of the receivers that were notified of this loss. */
  readonly #notified = new Set<string>();
  readonly #notifiedByOthers = new Set<string>();
  readonly #sending = new Set<string>();
  #loss: Loss | null = null;
  #lastPeriod = '';
  #isExiting = false;
  #restored: Promise<void> = Promise.resolve();

  constructor(options: QuorumAlarmOptions, saved: SentAlarms) {
    // The request to each receiver listens to it.
    setMaxListeners(0, this.#stopped.signal);
    this.#saved = saved;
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

  /** `period` is the same on all servers, and so is the key of the notification about its end. */
  noteProgress(period: string): void {
    this.#progress = { period, atMs: this.#options.clock.nowMs() };
  }

  report(): ProgressAnswer {
    const ageMs = this.#progress && this.#options.clock.nowMs() - this.#progress.atMs;
    return { ageMs, notified: [...this.#notified] };
  }

  /**
   * This server exits because of an error. If it is the last one, nobody could send the alarm in a minute, so it does that now. In a
   * restart loop only the first process has seen progress, and the others send nothing.
   */
  async beforeExit(): Promise<void> {
    const { clock, notify } = this.#options;
    if (this.#isExiting || this.#progress === null || this.#otherServers().length > 0) return;
    // Otherwise the progress of a moment ago would end the alarm while this process stops.
    this.#isExiting = true;
    this.#loss ??= this.#describe(
      `Server ${this.#name()} has stopped because of an error, and it reaches no other voter.`,
    );
    const names = notify.config()?.onQuorumLoss.filter((name) => !this.#isNotified(name)) ?? [];
    const sent = Promise.all(names.map((name) => this.#send(name, 'quorum_lost')));
    await Promise.race([sent, sleep(clock, exitMsMax, this.#stopped.signal)]);
  }

  /**
   * This server is about to exit at an entry that it cannot apply. Each receiver gets the alarm once, however often the server
   * restarts, and also if it knows of a lost quorum already, because this text has the repair. Never rejects.
   */
  async reportFailedEntry(text: string): Promise<void> {
    const { clock, logger, notify, skipped } = this.#options;
    this.#isExiting = true;
    await this.#restored;
    if (skipped.failed === null) return;
    const { index, notified } = skipped.failed;
    // All servers use the same incident, and an open one goes on, so that one `quorum_back` ends it.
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

  /** `passedMs` is the time since the last check without the pauses of this process, which say nothing about the cluster. */
  async #check(passedMs: number): Promise<void> {
    const { id, notify } = this.#options;
    this.#stalledMs += passedMs;
    this.#stalledMs = Math.min(this.#stalledMs, this.report().ageMs ?? Number.POSITIVE_INFINITY);
    const names = notify.config()?.onQuorumLoss ?? [];
    const others = this.#stalledMs >= askAfterMs && names.length > 0 ? this.#otherServers() : [];
    const answered = await Promise.all(others.map((other) => this.#ask(other)));
    this.#answers = answered.filter(Boolean).length;
    if (this.#stalledMs < askAfterMs) {
      // A server that has just started does not know yet whether the quorum is back.
      if ((this.#progress === null && !this.#hasHeardOfProgress) || this.#isExiting) return;
      // The cluster may work, but this server is going to stop at the same entry again.
      if (this.#options.skipped.failed !== null) return;
      this.#notifiedByOthers.clear();
      for (const name of this.#partlyNotified) this.#notified.add(name);
      this.#partlyNotified.clear();
      for (const name of this.#notified) void this.#send(name, 'quorum_back');
      if (this.#sending.size === 0) this.#loss = null;
    } else if (this.#stalledMs >= alarmAfterMs + turnMs * others.filter((other) => other < id).length) {
      for (const name of names) if (!this.#isNotified(name)) void this.#send(name, 'quorum_lost');
    }
  }

  #isNotified(name: string): boolean {
    return this.#notified.has(name) || this.#notifiedByOthers.has(name);
  }

  /** A server that only lacks its own connection to the leader learns here that the cluster works. False without an answer. */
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

  /** The other voters that are alive in gossip. Any member can claim to be a server, which must not delay the alarm. */
  #otherServers(): ServerId[] {
    const { id, gossip, consensus } = this.#options;
    const alive = new Set(
      gossip
        .members()
        .filter(isReachable)
        .map((member) => member.id),
    );
    return consensus.raftNode.status().membership.voters.filter((voter) => voter !== id && alive.has(voter));
  }

  /** The servers that are down are the usual cause. */
  #describe(cause?: string): Loss {
    const { gossip, consensus, clock, isWaiting } = this.#options;
    const createdWallMs = clock.wallMs();
    const alerts = gossip
      .members()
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
    // A waiting server has not applied its log. The commit index tells its loss from an earlier one in the same term.
    const ownPeriod = isWaiting() ? `${term}-0-${commit}` : `${consensus.fsm.state.electedTerm}`;
    const period = this.#progress?.period ?? ownPeriod;
    // A server that is cut off twice must not repeat a key.
    const incident =
      period === this.#lastPeriod ? `quorum-${period}-${Math.round(createdWallMs)}` : `quorum-${period}`;
    this.#lastPeriod = period;
    const advice =
      'All servers are alive in gossip. Check their disks, and the firewall and the MTU between their RPC ports.';
    const context =
      cause ??
      (isWaiting()
        ? `Server ${this.#name()} has started and cannot reach enough other servers for a quorum. Start them. If they run and reach each other, they still notify failures.`
        : `${this.#describeMinority()} ${alerts.length === 0 ? advice : ''}`.trim());
    return { incident, alerts, total: alerts.length, createdWallMs, context };
  }

  /** A server cannot tell a stopped majority from one that works without it. '' if the silent servers are no majority. */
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

  /** Never rejects. A receiver that fails does not delay the others. */
  async #send(name: string, kind: Kind): Promise<void> {
    const { clock, logger } = this.#options;
    if (this.#sending.has(name)) return;
    this.#sending.add(name);
    const failure = await this.#attempt(name, kind).catch(messageOf);
    if (failure !== null) {
      logger.warn(
        `cannot notify receiver ${name} that the quorum is ${kind === 'quorum_lost' ? 'lost' : 'back'}: ${failure}`,
      );
      await sleep(clock, retryMs, this.#stopped.signal);
    }
    this.#sending.delete(name);
    if (failure !== null || this.#loss === null) return;
    const alarm = { incident: this.#loss.incident, receiver: name };
    if (kind === 'quorum_lost') {
      this.#notified.add(name);
      await this.#saved.add(alarm);
    } else {
      this.#notified.delete(name);
      await this.#saved.remove(alarm);
    }
  }

  /** Resolves with the reason for another attempt, or with null. `keySuffix` tells a further alarm of an incident from the first. */
  async #attempt(name: string, kind: Kind, keySuffix = ''): Promise<string | null> {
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
    const notice = kind === 'quorum_lost' ? { ...common, number: 1 } : { ...common, number: 2, context: '' };
    const rendered = notificationOf(notice, config, { logId: consensus.identity.logId, linkKey: '' });
    const notification = { ...rendered, key: `${rendered.key}${keySuffix}` };
    const receiver = await notify.makeReceiver(found);
    const result = await this.#partial.attempt(notification, (rest) =>
      receiver.send(rest, this.#stopped.signal),
    );
    if (kind === 'quorum_lost' && result.kind === 'retry' && result.accepted) this.#partlyNotified.add(name);
    return result.kind === 'retry' ? result.reason : null;
  }
}
