/**
 * Performs the I/O for `Decider`: writes the decider's changes to Raft and sends its notifications. One
 * `Dispatcher` lasts at most one Raft term. It makes a new `Decider` when the rules or the state were replaced.
 */

import { setMaxListeners } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import { Notifier, sleep } from '../../proto/runtime/tasks/notifier.ts';
import { alignedMs } from '../../proto/runtime/tasks/tasks.ts';
import type { NotifyConfig } from '../../proto/schema/notify/config.ts';
import type { EventLog } from '../events/event-log.ts';
import { stepsAfter } from '../state/fsm/cluster/clock.ts';
import type { CommandBody } from '../state/fsm/command.ts';
import { ruleOf } from '../state/fsm/former-rules.ts';
import { type NotifyBatch, withMovedRows } from '../state/fsm/notify/rows.ts';
import { keepsEachAcknowledgement } from '../state/fsm/problems/acknowledgements.ts';
import type { State } from '../state/fsm/state.ts';
import { namesFiles } from './applied/destinations.ts';
import { Decider } from './decide/decider.ts';
import { type RecheckPorts, Rechecks } from './decide/rechecks.ts';
import { unknownReceiver } from './deliver/deliveries.ts';
import type { Attempt, Outbox } from './deliver/outbox.ts';
import { traitsOf } from './deliver/receiver-traits.ts';
import type { NotifyPorts, Receiver } from './notification.ts';
import { type Now, never } from './now.ts';
import { hasGoneReceiver } from './records/receivers.ts';
import { WrittenAlerts } from './records/written-alerts.ts';
import { notificationOf } from './word/render.ts';

export interface DispatcherPorts {
  readonly clock: Clock;
  /** Reaches the agents. Without it, no check is run again after maintenance. */
  readonly localRpc?: RecheckPorts['localRpc'];
  readonly random: Pick<Random, 'unit'>;
  readonly logger: Logger;
  readonly events: Pick<EventLog, 'logId' | 'onAppend'>;
  state(): Readonly<State>;
  /** Returns the cluster time in milliseconds, which does not jump when a wall clock is set. */
  clusterMs(): number;
  /** Writes a command to Raft. Rejects with an `ExpectedError` when this server is no longer the leader. */
  propose(body: CommandBody): Promise<unknown>;
  /** Whether the node's agent has compared all its checks with this leader's catalog. */
  hasComparedAll?(node: string): boolean;
  /** Called for each event that only reports another suppression of a problem of this node. */
  onSuppressionChange?(node: string): void;
}

export interface RulesSource extends Pick<NotifyPorts, 'makeReceiver'> {
  config(): NotifyConfig;
}

/** Delay before retrying a Raft write that the servers did not accept. */
const retryMs = 1_000;
/**
 * After a command with more events or changed problems than this, other work runs before the next pass, so
 * that the two do not block the server together.
 */
const manyChanges = 100;
/** Failures of one receiver are logged at most this often. */
const warningIntervalMs = 600_000;
/**
 * A restore or a step of the clock makes the unfinished pass useless. But once a change has waited this long,
 * the pass is finished anyway, because an inexact notification is better than none.
 */
const discardMsMax = 3_000;

export class Dispatcher {
  /** All changes before this time of the monotonic clock are decided, and the results are saved. */
  decidedMs: number;
  readonly #ports: DispatcherPorts;
  readonly #rules: RulesSource;
  #config!: NotifyConfig;
  #receivers: ReadonlyMap<string, Receiver> = new Map();
  /** Time of the first change of the rules that has not been loaded; null if there is none. */
  #rulesChangedMs: number | null = null;
  readonly #stopped = new AbortController();
  readonly #wake: Notifier;
  /** Earliest time at which the next failure may be logged, by receiver name. */
  readonly #nextWarningMs = new Map<string, number>();
  readonly #written = new WrittenAlerts();
  readonly #rechecks: Rechecks | undefined;
  #decider: Decider | null = null;
  /**
   * The `notify` map of the server's state from which `#decider` was loaded. Restoring a snapshot replaces
   * that map with a new object, so `#loop` detects a restore by comparing the two.
   */
  #records: State['notify'] | null = null;
  /** The index at which `#decider` was loaded. The times in `#decider` lack the later steps of the clock. */
  #loadedIndex = 0;
  /** The requests in flight, each with its attempt in the queues of the present decider. */
  readonly #sending = new Set<{ attempt: Attempt }>();
  /** See `Deliveries.takeOver`. */
  readonly #repeated = new Set<number>();
  /** Cluster time at which the current wait of `#loop` ends. */
  #wakeClusterMs = 0;

  constructor(ports: DispatcherPorts, rules: RulesSource, decidedMs: number) {
    const { clock, localRpc, state } = ports;
    this.#ports = ports;
    this.#rules = rules;
    this.decidedMs = decidedMs;
    this.#rechecks = localRpc && new Rechecks({ clock, localRpc, state }, this.#stopped.signal);
    this.#wake = new Notifier(ports.clock);
    // Every request in flight adds a listener to this AbortSignal. Turn off Node.js's warning about too many
    // listeners, since each receiver's queue already limits the number of requests.
    setMaxListeners(0, this.#stopped.signal);
  }

  /** The `Decider` that decides what to send. Null until the notification state has been loaded from Raft. */
  get decider(): Decider | null {
    return this.#decider;
  }

  withDecider(change: (decider: Decider) => void): void {
    if (this.#decider !== null) change(this.#decider);
    this.#wake.notify();
  }

  retryFailed(): number {
    const count = this.#decider?.deliveries.retryFailed() ?? 0;
    this.#wake.notify();
    return count;
  }

  reload(): void {
    this.#rulesChangedMs ??= this.#ports.clock.nowMs();
    this.#wake.notify();
  }

  stop(): void {
    this.#stopped.abort();
    this.#decider?.close();
  }

  /**
   * Saves and sends notifications until `stop` is called. Rejects when this server is no longer
   * the leader, or after an internal error.
   */
  async run(): Promise<void> {
    const unsubscribe = this.#ports.events.onAppend(() => {
      // In a busy cluster, most events arrive while the loop already waits for its next pass.
      if (this.#decider !== null && this.#decider.passClusterMs() < this.#wakeClusterMs) this.#wake.notify();
    });
    try {
      await this.#loop(this.#stopped.signal);
    } finally {
      unsubscribe();
      this.stop();
    }
  }

  async #loop(signal: AbortSignal): Promise<void> {
    const { clock, state } = this.#ports;
    await this.#load();
    let offset = state().events.last;
    while (!signal.aborted) {
      const decider = this.#decider!;
      const changes = Math.max(state().events.last - offset, decider.changedProblems);
      if (changes > manyChanges) await sleep(clock, 1, signal);
      if (signal.aborted) return;
      offset = state().events.last;
      if (this.#isOutdated && this.#mayReplace(decider)) {
        await this.#load();
        continue;
      }
      const now = this.#now();
      // An outdated decider only finishes its first pass.
      const mayDecide = !this.#isOutdated || decider.replaceableClusterMs === never;
      const hasSaved = await this.#save(decider, mayDecide ? decider.run(now) : decider.takeChanges());
      if (signal.aborted) return;
      const decidedMs = clock.nowMs() - (this.#ports.clusterMs() - decider.decidedClusterMs(now));
      this.decidedMs = Math.max(this.decidedMs, Math.min(decidedMs, this.#rulesChangedMs ?? never));
      this.#sendAll(decider);
      if (!hasSaved) await this.#wait(decider);
    }
  }

  get #isOutdated(): boolean {
    return this.#rulesChangedMs !== null || this.#isStateReplaced || this.#hasGoneReceiver;
  }

  get #hasGoneReceiver(): boolean {
    return hasGoneReceiver(this.#ports.state(), this.#now());
  }

  /**
   * Whether a snapshot was restored, or the clock was stepped. The decider does not know the restored incidents,
   * and would send their notifications again.
   */
  get #isStateReplaced(): boolean {
    return this.#ports.state().notify !== this.#records;
  }

  /** If each change discarded the first pass of the decider, a series of changes would stop all notifications. */
  #mayReplace(decider: Decider): boolean {
    if (decider.replaceableClusterMs <= this.#ports.clusterMs()) return true;
    return this.#isStateReplaced && this.#ports.clock.nowMs() - this.decidedMs < discardMsMax;
  }

  /**
   * Makes the receivers again, so that they read their files. Unless nothing has changed, also creates a decider
   * from the notification state in Raft, which continues where the previous decider or leader stopped.
   */
  async #load(): Promise<void> {
    this.#rulesChangedMs = null;
    const [old, config] = [this.#decider, this.#rules.config()];
    const receivers = await Promise.all(config.receivers.map((each) => this.#rules.makeReceiver(each)));
    // Answers keep arriving meanwhile, and a new decider knows only those that are saved.
    while (old?.hasChanges && !this.#stopped.signal.aborted) await this.#save(old, old.takeChanges());
    if (this.#stopped.signal.aborted) return;
    const kept = old === null ? new Map() : this.#outboxesToKeep(old, config, receivers);
    const isSame = kept.size === receivers.length && isDeepStrictEqual(config, this.#config);
    this.#config = config;
    this.#receivers = new Map(receivers.map((receiver) => [receiver.name, receiver]));
    if (isSame && !this.#isStateReplaced && !this.#hasGoneReceiver) return;
    const { state, random, events } = this.#ports;
    this.#records = state().notify;
    this.#loadedIndex = state().index + state().indexOffset;
    this.#decider = new Decider(
      {
        config,
        receivers: config.receivers.map((each, at) => traitsOf(each, receivers[at])),
        kept,
        earlier: old?.deliveries.receivers,
        logId: events.logId,
        state,
        isConfirmed: ({ node }) => this.#ports.hasComparedAll?.(node) ?? false,
        isRechecked: this.#rechecks?.isDone.bind(this.#rechecks),
        random: () => random.unit(),
        onUnknownReceiver: (name) => this.#warn(name, unknownReceiver),
      },
      this.#now(),
    );
    if (this.#sending.size === 0) this.#repeated.clear();
    for (const request of this.#sending)
      request.attempt = this.#decider.deliveries.takeOver(request.attempt, this.#repeated);
  }

  /** A receiver that may have been corrected gets a new queue, so that it is tried again at once. */
  #outboxesToKeep(
    { deliveries }: Decider,
    config: NotifyConfig,
    made: readonly Receiver[],
  ): Map<string, Outbox> {
    const before = new Map(this.#config.receivers.map((each) => [each.name, each]));
    const unchanged = config.receivers.filter(
      (each, at) =>
        isDeepStrictEqual(each, before.get(each.name)) &&
        isDeepStrictEqual(made[at]!.places, this.#receivers.get(each.name)!.places) &&
        (deliveries.outboxes.get(each.name)!.lastError === '' || !namesFiles(each)),
    );
    return new Map(unchanged.map(({ name }) => [name, deliveries.outboxes.get(name)!]));
  }

  /** Writes changes of the notification state to Raft. Returns false if there was nothing to save. */
  async #save(decider: Decider, batches: Iterable<NotifyBatch> | null): Promise<boolean> {
    if (batches === null) return false;
    for (const batch of batches) await this.#write(batch);
    decider.deliveries.saved();
    return true;
  }

  async #write(batch: NotifyBatch): Promise<void> {
    const { signal } = this.#stopped;
    for (const { name, Suppressed, To } of batch.updates) {
      const known = this.#ports.state().announced.get(name);
      if (known?.To === To && known.Suppressed !== Suppressed) this.#ports.onSuppressionChange?.(known.Node);
    }
    while (!signal.aborted) {
      try {
        await this.#ports.propose({
          kind: 'notify.store',
          ...batch,
          rows: this.#forPresentState(batch.rows),
        });
        this.#written.note(batch.rows, this.#ports.state().notify);
        return;
      } catch (error) {
        // Retry after BUSY, which means that too many writes are waiting at the leader.
        if (!isExpected(error, 'BUSY')) throw error;
        await sleep(this.#ports.clock, retryMs, signal);
      }
    }
  }

  #forPresentState(rows: NotifyBatch['rows']): NotifyBatch['rows'] {
    const state = this.#ports.state();
    return state.notify === this.#records
      ? this.#written.withPositions(rows, state.notify)
      : withMovedRows(rows, stepsAfter(state, this.#loadedIndex));
  }

  #sendAll(decider: Decider): void {
    for (const attempt of decider.deliveries.toSend(this.#now())) void this.#send(attempt);
  }

  async #send(attempt: Attempt): Promise<void> {
    const { signal } = this.#stopped;
    const notification = notificationOf(attempt.shown, this.#config, {
      logId: this.#ports.events.logId,
      linkKey: this.#ports.state().linkKey,
      limitsLinks: ruleOf(this.#ports.state(), keepsEachAcknowledgement)(),
      catalog: this.#ports.state().catalog,
      estimates: this.#ports.state(),
    });
    const request = { attempt };
    this.#sending.add(request);
    const result = await this.#receivers.get(attempt.queued.receiver)!.send(notification, signal);
    this.#sending.delete(request);
    // If this `Dispatcher` was stopped during the request, the result cannot be saved. The next leader sends
    // the notification again with the same idempotency key.
    if (signal.aborted) return;
    this.withDecider(({ deliveries }) =>
      deliveries.settle(request.attempt, notification.title, result, this.#now()),
    );
    if (result.kind !== 'delivered') this.#warn(notification.receiver, result.reason);
  }

  #warn(receiver: string, reason: string): void {
    const { clock, logger } = this.#ports;
    if (clock.nowMs() < (this.#nextWarningMs.get(receiver) ?? 0)) return;
    this.#nextWarningMs.set(receiver, clock.nowMs() + warningIntervalMs);
    logger.warn(
      `receiver ${receiver} did not accept a notification: ${reason}; see \`rollcall notify status\``,
    );
  }

  async #wait(decider: Decider): Promise<void> {
    const now = this.#now();
    const isDone = this.#isOutdated && decider.replaceableClusterMs !== never;
    const dueClusterMs = isDone ? decider.replaceableClusterMs : decider.dueClusterMs(now);
    const waitMs = alignedMs(this.#ports.clock, dueClusterMs - now.clusterMs);
    this.#wakeClusterMs = now.clusterMs + waitMs;
    // Wait at least 1 ms, because cluster time advances only in whole milliseconds.
    await this.#wake.wait(Math.max(1, waitMs), this.#stopped.signal);
  }

  #now(): Now {
    return { clusterMs: this.#ports.clusterMs(), wallMs: this.#ports.clock.wallMs() };
  }
}
