/**
 * Performs the I/O for `Decider`: writes the decider's changes to Raft and sends its notifications. One
 * `Dispatcher` uses one configuration and lasts at most one Raft term.
 */

import { setMaxListeners } from 'node:events';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/runtime/host.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import { Notifier, sleep } from '../../proto/runtime/tasks/notifier.ts';
import { alignedMs } from '../../proto/runtime/tasks/tasks.ts';
import type { NotifyConfig } from '../../proto/schema/notify/config.ts';
import type { EventLog } from '../events/event-log.ts';
import { stepsAfter } from '../state/fsm/cluster/clock.ts';
import type { CommandBody } from '../state/fsm/command.ts';
import { type RecordBatch, withMovedRecords } from '../state/fsm/notify/table.ts';
import type { State } from '../state/fsm/state.ts';
import { Decider } from './decide/decider.ts';
import { type RecheckPorts, Rechecks } from './decide/rechecks.ts';
import { unknownReceiver } from './deliver/deliveries.ts';
import type { Attempt } from './deliver/outbox.ts';
import { traitsOf } from './deliver/receiver-traits.ts';
import type { Receiver } from './notification.ts';
import type { Now } from './now.ts';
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

/** Delay before retrying a Raft write that the servers did not accept. */
const retryMs = 1_000;
/**
 * After a command with more events or changed problems than this, other work runs before the next pass, so
 * that the two do not block the server together.
 */
const manyChanges = 100;
/** Failures of one receiver are logged at most this often. */
const warningIntervalMs = 600_000;
/** Maximum time that a configuration reload waits for notifications that are being sent. */
const finishMsMax = 10_000;

export class Dispatcher {
  readonly #ports: DispatcherPorts;
  readonly #config: NotifyConfig;
  #receivers: ReadonlyMap<string, Receiver> = new Map();
  readonly #stopped = new AbortController();
  readonly #wake: Notifier;
  /** Earliest time at which the next failure may be logged, by receiver name. */
  readonly #nextWarningMs = new Map<string, number>();
  readonly #written = new WrittenAlerts();
  #decider: Decider | null = null;
  /**
   * The `notify` map of the server's state from which `#decider` was loaded. Restoring a snapshot replaces
   * that map with a new object, so `#loop` detects a restore by comparing the two.
   */
  #records: State['notify'] | null = null;
  /** The index at which `#decider` was loaded. The times in `#decider` lack the later steps of the clock. */
  #loadedIndex = 0;
  #sending = 0;
  /** Cluster time at which the current wait of `#loop` ends. */
  #wakeClusterMs = 0;
  /**
   * What to do once the requests in flight have finished: stop, or reload the notification state from Raft.
   * Null in normal operation. No new notifications are sent while this field is set.
   */
  #ending: 'stop' | 'reload' | null = null;

  constructor(ports: DispatcherPorts, config: NotifyConfig) {
    this.#ports = ports;
    this.#config = config;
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

  stop(): void {
    this.#stopped.abort();
    this.#decider?.close();
  }

  /**
   * Saves and sends notifications until `stop` or `finish` is called. Rejects when this server is no longer
   * the leader, or after an internal error.
   */
  async run(receivers: ReadonlyMap<string, Receiver>, onPass: () => void): Promise<void> {
    const { signal } = this.#stopped;
    const unsubscribe = this.#ports.events.onAppend(() => {
      // In a busy cluster, most events arrive while the loop already waits for its next pass.
      if (this.#decider !== null && this.#decider.passClusterMs() < this.#wakeClusterMs) this.#wake.notify();
    });
    this.#receivers = receivers;
    try {
      await this.#loop(signal, onPass);
    } finally {
      unsubscribe();
      this.stop();
    }
  }

  /**
   * Stops once the notifications that are being sent have been answered, but after `finishMsMax` at
   * the latest.
   */
  async finish(): Promise<void> {
    this.#ending = 'stop';
    this.#wake.notify();
    await sleep(this.#ports.clock, finishMsMax, this.#stopped.signal);
    this.stop();
  }

  async #loop(signal: AbortSignal, onPass: () => void): Promise<void> {
    if (signal.aborted) return;
    let decider = this.#load();
    let offset = this.#ports.state().events.last;
    while (!signal.aborted) {
      const changes = Math.max(this.#ports.state().events.last - offset, decider.changedProblems);
      if (changes > manyChanges) await sleep(this.#ports.clock, 1, signal);
      if (signal.aborted) return;
      offset = this.#ports.state().events.last;
      // If the map has been replaced, a snapshot was restored. The decider must then be reloaded, because it
      // does not know the restored incidents and would send their notifications again. A step of the clock
      // replaces the map too.
      if (this.#ports.state().notify !== this.#records) this.#ending ??= 'reload';
      const hasSaved = await this.#save(decider);
      if (signal.aborted) return;
      if (this.#ending === null) this.#sendAll(decider);
      else if (this.#sending === 0 && !hasSaved) {
        if (this.#ending === 'stop') return;
        this.#ending = null;
        decider = this.#load();
        continue;
      }
      onPass();
      if (!hasSaved) await this.#wait(decider);
    }
  }

  /**
   * Creates the decider from the notification state in Raft, so that it continues where the previous leader
   * stopped.
   */
  #load(): Decider {
    const { state, random, events, clock, localRpc } = this.#ports;
    const rechecks = localRpc && new Rechecks({ clock, localRpc, state }, this.#stopped.signal);
    this.#records = state().notify;
    this.#loadedIndex = state().index + state().indexOffset;
    this.#decider = new Decider(
      {
        config: this.#config,
        receivers: this.#config.receivers.map((config) =>
          traitsOf(config, this.#receivers.get(config.name)!),
        ),
        logId: events.logId,
        state,
        isConfirmed: ({ node }) => this.#ports.hasComparedAll?.(node) ?? false,
        isRechecked: rechecks?.isDone.bind(rechecks),
        random: () => random.unit(),
        onUnknownReceiver: (name) => this.#warn(name, unknownReceiver, 'failed'),
      },
      this.#now(),
    );
    return this.#decider;
  }

  /**
   * Writes the pending changes of the notification state to Raft. Returns false if there was nothing to save.
   */
  async #save(decider: Decider): Promise<boolean> {
    const batches = this.#ending === null ? decider.run(this.#now()) : decider.takeChanges();
    if (batches === null) return false;
    for (const batch of batches) await this.#write(batch);
    decider.deliveries.saved();
    return true;
  }

  async #write(batch: RecordBatch): Promise<void> {
    const { signal } = this.#stopped;
    for (const { name, Suppressed, To } of batch.announcements) {
      const known = this.#ports.state().announced.get(name);
      if (known?.To === To && known.Suppressed !== Suppressed) this.#ports.onSuppressionChange?.(known.Node);
    }
    while (!signal.aborted) {
      try {
        await this.#ports.propose({
          kind: 'notify.save',
          ...batch,
          put: this.#forPresentState(batch.put),
        });
        this.#written.note(batch.put, this.#ports.state().notify);
        return;
      } catch (error) {
        // Retry after BUSY, which means that too many writes are waiting at the leader.
        if (!isExpected(error, 'BUSY')) throw error;
        await sleep(this.#ports.clock, retryMs, signal);
      }
    }
  }

  #forPresentState(put: RecordBatch['put']): RecordBatch['put'] {
    const state = this.#ports.state();
    return state.notify === this.#records
      ? this.#written.withPositions(put, state.notify)
      : withMovedRecords(put, stepsAfter(state, this.#loadedIndex));
  }

  #sendAll(decider: Decider): void {
    for (const attempt of decider.deliveries.toSend(this.#now())) {
      this.#sending += 1;
      void this.#send(decider, attempt).finally(() => {
        this.#sending -= 1;
        this.#wake.notify();
      });
    }
  }

  async #send(decider: Decider, attempt: Attempt): Promise<void> {
    const { signal } = this.#stopped;
    const notification = notificationOf(attempt.shown, this.#config, {
      logId: this.#ports.events.logId,
      linkKey: this.#ports.state().linkKey,
      catalog: this.#ports.state().catalog,
    });
    const result = await this.#receivers.get(attempt.queued.receiver)!.send(notification, signal);
    // If this `Dispatcher` was stopped during the request, the result cannot be saved. The next leader sends
    // the notification again with the same idempotency key.
    if (signal.aborted) return;
    decider.deliveries.settle(attempt, notification.title, result, this.#now());
    if (result.kind !== 'delivered') this.#warn(notification.receiver, result.reason);
  }

  #warn(receiver: string, reason: string, command = 'status'): void {
    const { clock, logger } = this.#ports;
    if (clock.nowMs() < (this.#nextWarningMs.get(receiver) ?? 0)) return;
    this.#nextWarningMs.set(receiver, clock.nowMs() + warningIntervalMs);
    logger.warn(
      `receiver ${receiver} did not accept a notification: ${reason}; see \`rollcall notify ${command}\``,
    );
  }

  async #wait(decider: Decider): Promise<void> {
    const now = this.#now();
    const dueMs = this.#ending === null ? decider.dueClusterMs(now) - now.clusterMs : retryMs;
    const waitMs = alignedMs(this.#ports.clock, dueMs);
    this.#wakeClusterMs = now.clusterMs + waitMs;
    // Wait at least 1 ms, because cluster time advances only in whole milliseconds.
    await this.#wake.wait(Math.max(1, waitMs), this.#stopped.signal);
  }

  #now(): Now {
    return { clusterMs: this.#ports.clusterMs(), wallMs: this.#ports.clock.wallMs() };
  }
}
