/** Reads the event log, writes the decisions of `core.ts` to Raft and sends the notifications, with one configuration and in one term. */

import { setMaxListeners } from 'node:events';
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import { Notifier, sleep } from '../../proto/notifier.ts';
import type { NotifyConfig, ReceiverConfig } from '../../proto/schema/notify/settings.ts';
import type { StoredEvent } from '../events/event-cache.ts';
import type { EventLog } from '../events/event-log.ts';
import type { CommandBody } from '../fsm/command.ts';
import type { State } from '../fsm/state.ts';
import type { RecordBatch } from '../fsm/tables/notify.ts';
import { NotifyCore } from './core.ts';
import { healthView } from './health-view.ts';
import type { ReceiverTraits } from './incidents/incident.ts';
import type { Now } from './incidents/now.ts';
import type { Receiver } from './notification.ts';
import type { Attempt } from './outbox.ts';
import { notificationOf } from './text/render.ts';

export interface NotifyRunPorts {
  readonly clock: Clock;
  readonly random: Pick<Random, 'unit'>;
  readonly logger: Logger;
  readonly events: Pick<EventLog, 'logId' | 'last' | 'gapAt' | 'read' | 'readRecent' | 'onAppend'>;
  state(): Readonly<State>;
  /** Time of the cluster in milliseconds. */
  elapsedMs(): number;
  /** Rejects with an `ExpectedError` when this server is no longer the leader. */
  propose(body: CommandBody): Promise<unknown>;
}

const page = { limit: 500, bytesMax: 1024 * 1024 };
/** Older events are skipped, for example after `notify` was not configured for a while. Precise to the hour. */
const behindMsMax = 3 * 60 * 60 * 1000;
/** Time until a write is repeated that the servers did not accept. */
const retryMs = 1_000;
/** Failures of one receiver are logged at most this often. */
const warningIntervalMs = 600_000;
/** An idle run also makes passes, so that one that hangs can be told from it. */
const waitMsMax = 10_000;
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
  /** The last run failed, perhaps because of one of the events. */
  readonly #skipsEvents: boolean;
  readonly #stopped = new AbortController();
  readonly #wake: Notifier;
  /** By receiver. */
  readonly #nextWarningMs = new Map<string, number>();
  #core: NotifyCore | null = null;
  #sending = 0;
  /** No new notifications are sent until it stops, or reads the records in Raft again. */
  #ending: 'stop' | 'reload' | null = null;

  constructor(ports: NotifyRunPorts, config: NotifyConfig, skipsEvents: boolean) {
    this.#ports = ports;
    this.#config = config;
    this.#skipsEvents = skipsEvents;
    this.#wake = new Notifier(ports.clock);
    // Each open request listens to it, and the outboxes limit their number.
    setMaxListeners(0, this.#stopped.signal);
  }

  /** Null until the state of the last leader was read. */
  get core(): NotifyCore | null {
    return this.#core;
  }

  retryFailed(): number {
    const count = this.#core?.retryFailed() ?? 0;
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
      if (this.#ending === null && (await this.#read(core))) this.#ending ??= 'reload';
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
    const { state, random, events, logger } = this.#ports;
    const { notify, events: count } = state();
    const receivers = this.#config.receivers.map((config) =>
      traitsOf(config, this.#receivers.get(config.name)!),
    );
    const core = new NotifyCore(
      {
        config: this.#config,
        receivers,
        logId: events.logId,
        health: healthView(state),
        random: () => random.unit(),
      },
      notify,
      this.#now(),
    );
    const firstUnread = count.hours.findLast(({ offset }) => offset <= core.offset + 1);
    const isNew = !notify.has('position');
    const isFarBehind =
      firstUnread !== undefined && this.#ports.elapsedMs() - firstUnread.elapsedMs > behindMsMax;
    if (isNew || this.#skipsEvents || (isFarBehind && core.offset < count.last)) {
      if (!isNew) logger.info(`notifications: skipped old events from ${core.offset + 1} to ${count.last}`);
      core.skip(count.last);
    }
    return core;
  }

  /** Reads all new events. Returns true after a gap: then the records in Raft may have changed too. */
  async #read(core: NotifyCore): Promise<boolean> {
    const { events, state } = this.#ports;
    while (core.offset < events.last && !this.#stopped.signal.aborted) {
      const gap = events.gapAt(core.offset + 1);
      if (gap !== undefined) {
        core.skip(gap.to);
        return true;
      }
      const stored = await this.#page(core.offset);
      if (stored.length === 0) core.skip(events.last);
      else
        core.take(
          stored.map(({ event }) => event),
          this.#now(),
        );
    }
    // The catalog can be ahead of the event log for a moment.
    if (core.offset === state().events.last) core.compare(this.#now());
    return false;
  }

  /** `[]` when this server does not have the events. */
  async #page(after: number): Promise<readonly StoredEvent[]> {
    const { events } = this.#ports;
    try {
      return events.readRecent(after, page) ?? (await events.read(after, page));
    } catch (error) {
      if (isExpected(error, 'OFFSET_TRIMMED')) return [];
      throw error;
    }
  }

  /** Returns false when there was nothing to save. */
  async #save(core: NotifyCore): Promise<boolean> {
    const batches = core.run(this.#now());
    if (batches === null) return false;
    for (const batch of batches) await this.#write(batch);
    core.saved();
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
    for (const attempt of core.toSend(this.#now())) {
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
    core.settle(attempt, notification.title, result, this.#now());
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

  async #wait(core: NotifyCore): Promise<void> {
    if (this.#ending === null && core.offset < this.#ports.events.last) return;
    const now = this.#now();
    const waitMs = this.#ending === null ? core.dueMs(now) - now.elapsedMs : retryMs;
    // At least 1 ms, because the time of the cluster has no fractions.
    await this.#wake.wait(Math.min(waitMsMax, Math.max(1, waitMs)), this.#stopped.signal);
  }

  #now(): Now {
    return { elapsedMs: this.#ports.elapsedMs(), wallMs: this.#ports.clock.wallMs() };
  }
}

function traitsOf({ name, type }: ReceiverConfig, receiver: Receiver): ReceiverTraits {
  const { refreshMs = null, refreshResolvedMs = 0, ungrouped = false } = receiver;
  const isForPeople = toPeople.has(type);
  const waitingMax = isForPeople ? waitingForPeopleMax : waitingForProgramsMax;
  return { name, refreshMs, refreshResolvedMs, ungrouped, isForPeople, waitingMax };
}
