/** The core with a real state machine, in virtual time and without servers: the harness writes its records and answers as the receivers. */
import { encode } from '../../../proto/codec.ts';
import type { NotifySettings } from '../../../proto/schema/notify/settings.ts';
import { notifyConfigOf } from '../../../proto/schema/notify/settings.ts';
import { commandBytesMax } from '../../../server/consensus/proposal-queue.ts';
import { NotifyCore } from '../../../server/notify/core.ts';
import { healthView } from '../../../server/notify/health-view.ts';
import type { ReceiverTraits } from '../../../server/notify/incidents/incident.ts';
import type { Alert, DeliveryResult } from '../../../server/notify/notification.ts';
import type { Notice } from '../../../server/notify/records.ts';
import { type Suppression, suppressedBy } from '../../../server/notify/suppression/suppression.ts';
import { FsmHarness } from '../fsm-harness.ts';
import { type CheckFields, setCheck } from './commands.ts';

const delivered: DeliveryResult = { kind: 'delivered', detail: 'ok' };

export class CoreHarness {
  readonly fsm = new FsmHarness();
  /** All attempts, in order. */
  readonly sent: Notice[] = [];
  answer: (notice: Notice) => DeliveryResult = () => delivered;
  suppressedBy: (alert: Alert) => Suppression | null = (alert) =>
    suppressedBy(this.fsm.fsm.state, alert, this.fsm.timeMs);
  waitingMax = 1_000;
  traits: Partial<ReceiverTraits> = {};
  core!: NotifyCore;
  readonly #settings: NotifySettings;

  constructor(settings: NotifySettings) {
    this.#settings = settings;
    this.restart();
  }

  /** Another leader continues with the records in Raft. */
  restart(): void {
    this.core = new NotifyCore(
      {
        config: notifyConfigOf(this.#settings),
        receivers: (this.#settings.receivers ?? []).map(({ name }) => ({
          ...{
            name,
            refreshMs: null,
            refreshResolvedMs: 0,
            ungrouped: false,
            isForPeople: false,
            waitingMax: this.waitingMax,
          },
          ...this.traits,
        })),
        logId: 'log-1234',
        health: {
          ...healthView(() => this.fsm.fsm.state),
          suppressedBy: (alert) => this.suppressedBy(alert),
        },
        random: () => 0.5,
      },
      new Map(this.fsm.fsm.state.notify),
      this.#now,
    );
    if (!this.fsm.fsm.state.notify.has('position')) this.core.skip(this.fsm.fsm.state.events.last);
  }

  /** Registers an external node with one check, or changes its status. */
  set(node: string, status: string, fields: CheckFields = {}): void {
    this.fsm.commit(setCheck(node, status, fields));
    this.settle();
  }

  /** Does everything that is due now. */
  settle(): void {
    const { fsm, core } = this;
    const events = fsm.events.splice(0).filter(({ Offset }) => Offset > core.offset);
    if (events.length > 0) core.take(events, this.#now);
    core.compare(this.#now);
    for (;;) {
      const changes = core.run(this.#now);
      for (const { put, remove } of changes ?? []) {
        // Throws for a command that Raft would reject.
        encode({ put, remove }, { bytesMax: commandBytesMax });
        for (const key of remove) fsm.fsm.state.notify.delete(key);
        for (const [key, value] of put) fsm.fsm.state.notify.set(key, value);
      }
      core.saved();
      const attempts = core.toSend(this.#now);
      for (const attempt of attempts) {
        this.sent.push(attempt.notice);
        core.settle(attempt, 'title', this.answer(attempt.notice), this.#now);
      }
      if (changes === null && attempts.length === 0) return;
    }
  }

  /** Lets time pass, as the leader would: it wakes up when the core wants it. */
  pass(ms: number): void {
    const endMs = this.fsm.elapsedMs + ms;
    while (this.fsm.elapsedMs < endMs) {
      const dueMs = Math.max(this.fsm.elapsedMs + 1, Math.ceil(this.core.dueMs(this.#now)));
      const stepMs = Math.min(dueMs, endMs) - this.fsm.elapsedMs;
      this.fsm.elapsedMs += stepMs;
      this.fsm.timeMs += stepMs;
      this.settle();
    }
  }

  /** What was sent since the last call, as `receiver kind number: nodes (total)`. */
  take(): string[] {
    return this.sent
      .splice(0)
      .map(({ receiver, kind, number, alerts, total }) =>
        [`${receiver} ${kind} ${number}:`, ...alerts.slice(0, 3).map(({ node }) => node), `(${total})`].join(
          ' ',
        ),
      );
  }

  get #now() {
    return { elapsedMs: this.fsm.elapsedMs, wallMs: this.fsm.timeMs };
  }
}
