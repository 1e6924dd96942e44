/** Writes the decisions of `core.ts` to Raft and sends the notifications, with one configuration and in one term. */

import { setMaxListeners } from 'node:events';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import { Notifier, sleep } from '../../proto/notifier.ts';
import type { NotifyConfig, ReceiverConfig } from '../../proto/schema/notify/settings.ts';
import type { EventLog } from '../events/event-log.ts';
import type { CommandBody } from '../fsm/command.ts';
import type { State } from '../fsm/state.ts';
import type { RecordBatch } from '../fsm/tables/notify.ts';
import { NotifyCore } from './core.ts';
import { unknownReceiver } from './deliveries.ts';
import type { Receiver } from './notification.ts';
import type { Now } from './now.ts';
import type { Attempt } from './outbox.ts';
import type { ReceiverTraits } from './reconcile/types.ts';
import { destinationOf } from './renamed-receivers.ts';
import { notificationOf } from './text/render.ts';

export interface NotifyRunPorts {
  readonly clock: Clock;
  readonly random: Pick<Random, 'unit'>;
  readonly logger: Logger;
  readonly events: Pick<EventLog, 'logId' | 'onAppend'>;
  state(): Readonly<State>;
  /** Time of the cluster in milliseconds. */
  clusterMs(): number;
  /** Rejects with an `ExpectedError` when this server is no longer the leader. */
  propose(body: CommandBody): Promise<unknown>;
}

/** Time until a write is repeated that the servers did not accept. */
const retryMs = 1_000;
/** Failures of one receiver are logged at most this often. */
const warningIntervalMs = 600_000;
/** Receivers that people read: more than this number of messages at once would not help them. */
const toPeople: ReadonlySet<ReceiverConfig['type']> = new Set([
  'slack',
  'email',
  'ntfy',
  'telegram',
  'teams',
]);
const waitingForPeopleMax = 50;
const waitingForProgramsMax = 10_000;
/** How long a reload waits for notifications that are being sent. */
const finishMsMax = 10_000;

export class NotifyRun {
  readonly #ports: NotifyRunPorts;
  readonly #config: NotifyConfig;
  #receivers: ReadonlyMap<string, Receiver> = new Map();
  readonly #stopped = new AbortController();
  readonly #wake: Notifier;
  /** By receiver. */
  readonly #nextWarningMs = new Map<string, number>();
  #core: NotifyCore | null = null;
  /** What the core was loaded from. A restore replaces this map. */
  #records: State['notify'] | null = null;
  #sending = 0;
  /** No new notifications are sent until it stops, or reads the records in Raft again. */
  #ending: 'stop' | 'reload' | null = null;

  constructor(ports: NotifyRunPorts, config: NotifyConfig) {
    this.#ports = ports;
    this.#config = config;
    this.#wake = new Notifier(ports.clock);
    // Each open request listens to it, and the outboxes limit their number.
    setMaxListeners(0, this.#stopped.signal);
  }

  /** Null until the state of the last leader was read. */
  get core(): NotifyCore | null {
    return this.#core;
  }

  retryFailed(): number {
    const count = this.#core?.deliveries.retryFailed() ?? 0;
    this.#wake.notify();
    return count;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Resolves after `stop` or `finish`. Rejects when this server is no longer the leader, and after an internal error. */
  async run(receivers: ReadonlyMap<string, Receiver>, onPass: () => void): Promise<void> {
    const { signal } = this.#stopped;
    const unsubscribe = this.#ports.events.onAppend(() => this.#wake.notify());
    this.#receivers = receivers;
    try {
      await this.#loop(signal, onPass);
    } finally {
      unsubscribe();
      this.stop();
    }
  }

  /** Stops when the notifications that are being sent have an answer. */
  async finish(): Promise<void> {
    this.#ending = 'stop';
    this.#wake.notify();
    await sleep(this.#ports.clock, finishMsMax, this.#stopped.signal);
    this.stop();
  }

  async #loop(signal: AbortSignal, onPass: () => void): Promise<void> {
    let core = this.#load();
    while (!signal.aborted) {
      this.#core = core;
      // After a restore, this core lacks the restored incidents and would notify their problems again.
      if (this.#ports.state().notify !== this.#records) this.#ending ??= 'reload';
      const hasSaved = await this.#save(core);
      if (signal.aborted) return;
      if (this.#ending === null) this.#sendAll(core);
      else if (this.#sending === 0 && !hasSaved) {
        if (this.#ending === 'stop') return;
        this.#ending = null;
        core = this.#load();
        continue;
      }
      onPass();
      if (!hasSaved) await this.#wait(core);
    }
  }

  /** Continues where the last leader has stopped. */
  #load(): NotifyCore {
    const { state, random, events } = this.#ports;
    this.#records = state().notify;
    return new NotifyCore(
      {
        config: this.#config,
        receivers: this.#config.receivers.map((config) =>
          traitsOf(config, this.#receivers.get(config.name)!),
        ),
        logId: events.logId,
        state,
        random: () => random.unit(),
        onUnknownReceiver: (name) => this.#warn(name, unknownReceiver, 'failed'),
      },
      this.#now(),
    );
  }

  /** Returns false when there was nothing to save. */
  async #save(core: NotifyCore): Promise<boolean> {
    const batches = this.#ending === null ? core.run(this.#now()) : core.takeChanges();
    if (batches === null) return false;
    for (const batch of batches) await this.#write(batch);
    core.deliveries.saved();
    return true;
  }

  async #write(batch: RecordBatch): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        await this.#ports.propose({ kind: 'notify.save', v: 1, ...batch });
        return;
      } catch (error) {
        // During an upgrade, some servers do not know this command yet.
        if (!isExpected(error, 'BUSY')) throw error;
        await sleep(this.#ports.clock, retryMs, signal);
      }
    }
  }

  #sendAll(core: NotifyCore): void {
    for (const attempt of core.deliveries.toSend(this.#now())) {
      this.#sending += 1;
      void this.#send(core, attempt).finally(() => {
        this.#sending -= 1;
        this.#wake.notify();
      });
    }
  }

  async #send(core: NotifyCore, attempt: Attempt): Promise<void> {
    const { signal } = this.#stopped;
    const notification = notificationOf(attempt.notice, this.#config, {
      logId: this.#ports.events.logId,
      linkKey: this.#ports.state().linkKey,
    });
    const result = await this.#receivers.get(attempt.notice.receiver)!.send(notification, signal);
    // The next leader sends it again, with the same key.
    if (signal.aborted) return;
    core.deliveries.settle(attempt, notification.title, result, this.#now());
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

  async #wait(core: NotifyCore): Promise<void> {
    const now = this.#now();
    const waitMs = this.#ending === null ? core.dueClusterMs(now) - now.clusterMs : retryMs;
    // At least 1 ms, because the time of the cluster has no fractions.
    await this.#wake.wait(Math.max(1, waitMs), this.#stopped.signal);
  }

  #now(): Now {
    return { clusterMs: this.#ports.clusterMs(), wallMs: this.#ports.clock.wallMs() };
  }
}

function traitsOf(config: ReceiverConfig, receiver: Receiver): ReceiverTraits {
  const { name, type } = config;
  const { refreshMs = null, refreshResolvedMs = 0, ungrouped = false } = receiver;
  const isForPeople = toPeople.has(type);
  const waitingMax = isForPeople ? waitingForPeopleMax : waitingForProgramsMax;
  return {
    name,
    refreshMs,
    refreshResolvedMs,
    ungrouped,
    isForPeople,
    waitingMax,
    destination: destinationOf(config),
    staysAcknowledged: type === 'pagerduty',
  };
}
