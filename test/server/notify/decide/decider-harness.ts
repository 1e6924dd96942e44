/**
 * The core with a real state machine, in virtual time and without servers: the harness writes its records and
 * answers as the receivers.
 */

import { encode } from '../../../../proto/encoding/codec.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import type { ProblemNotifications } from '../../../../proto/schema/rpc/problems.ts';
import { Decider } from '../../../../server/notify/decide/decider.ts';
import type { ReconcileInput } from '../../../../server/notify/decide/reconcile/types.ts';
import { notificationsOf } from '../../../../server/notify/decide/withheld.ts';
import { placesOf } from '../../../../server/notify/deliver/places.ts';
import type { DeliveryResult, Notification, ReceiverTraits } from '../../../../server/notify/notification.ts';
import { notificationOf } from '../../../../server/notify/word/render.ts';
import { commandBytesMax } from '../../../../server/raft/consensus/proposal-queue.ts';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { destinationOf } from '../../../../server/state/fsm/notify/destination.ts';
import type { QueuedNotification } from '../../../../server/state/fsm/notify/notifications.ts';
import { dueCommand } from '../../../../server/state/fsm/problems/deadlines.ts';
import { listProblems } from '../../../../server/state/fsm/problems/list.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { type CheckFields, setCheck } from '../commands.ts';

const delivered: DeliveryResult = { kind: 'delivered', detail: 'ok' };

export class CoreHarness {
  readonly fsm: FsmHarness;
  /** All attempts, in order. */
  readonly sent: QueuedNotification[] = [];
  answer: (queued: QueuedNotification) => DeliveryResult = () => delivered;
  waitingMax = 10_000;
  traits: Partial<ReceiverTraits> = {};
  /** Whether the agents have synced with the leader. */
  hasComparedAll = false;
  /** Whether a check has had a new result after its suppression. By default, no check waits for one. */
  isRechecked: ReconcileInput['isRechecked'];
  core!: Decider;
  #settings: NotifySettings;

  constructor(settings: NotifySettings, level?: number) {
    this.fsm = new FsmHarness(level);
    this.#settings = settings;
    this.restart();
  }

  /** Another leader continues with the records in Raft. With other settings, this is a reload. */
  restart(settings = this.#settings): void {
    this.#settings = settings;
    const config = notifyConfigOf(settings);
    const receivers = config.receivers.map((receiver) => ({
      name: receiver.name,
      destination: destinationOf(receiver),
      places: placesOf(receiver),
      refreshMs: null,
      refreshResolvedMs: 0,
      ungrouped: false,
      isForPeople: false,
      waitingMax: this.waitingMax,
      ...this.traits,
    }));
    const state = () => this.fsm.fsm.state;
    this.core = new Decider(
      {
        config,
        receivers,
        logId: 'log-1234',
        state,
        random: () => 0.5,
        isConfirmed: () => this.hasComparedAll,
        isRechecked: this.isRechecked,
      },
      this.#now,
    );
  }

  /** With title and text. */
  render(queued: QueuedNotification): Notification {
    return notificationOf(queued, notifyConfigOf(this.#settings), {
      estimates: this.fsm.fsm.state,
      logId: 'log-1234',
      linkKey: 'key',
      catalog: this.fsm.fsm.state.catalog,
    });
  }

  /** What the lists for people say about the open problem with this check id, or else this service name. */
  listed(name: string): ProblemNotifications {
    const { state } = this.fsm.fsm;
    const problems = listProblems(state, this.#now);
    const problem = problems.find(
      ({ check, serviceName, ended }) => (check || serviceName) === name && !ended,
    )!;
    return runAtOnce(notificationsOf(state, problems, notifyConfigOf(this.#settings), this.#now, true))(
      problem,
    );
  }

  /** Unlike `fsm.commit`, it takes no time. */
  write(...bodies: CommandBody[]): void {
    for (const body of bodies) {
      this.fsm.clusterMs -= 1_000;
      this.fsm.wallMs -= 1_000;
      this.fsm.commit(body);
    }
  }

  /** Registers an external node with one check, or changes its status. */
  set(node: string, status: string, fields: CheckFields = {}): void {
    this.fsm.commit(setCheck(node, status, fields));
    this.settle();
  }

  /** Does everything that is due now. */
  settle(): void {
    const { fsm, core } = this;
    const due = dueCommand(fsm.fsm.state, fsm);
    if (due !== null) this.write(due);
    for (;;) {
      const changes = core.run(this.#now);
      for (const batch of changes ?? []) {
        // Throws for a command that Raft would reject.
        encode(batch, { bytesMax: commandBytesMax });
        this.write({ kind: 'notify.store', ...batch });
      }
      core.deliveries.saved();
      const attempts = core.deliveries.toSend(this.#now);
      for (const attempt of attempts) {
        this.sent.push(attempt.shown);
        core.deliveries.settle(attempt, 'title', this.answer(attempt.shown), this.#now);
      }
      if (changes === null && attempts.length === 0) return;
    }
  }

  /** Lets time pass, as the leader would: it wakes up when the core wants it. */
  pass(ms: number): void {
    const endMs = this.fsm.clusterMs + ms;
    while (this.fsm.clusterMs < endMs) {
      const dueMs = Math.max(this.fsm.clusterMs + 1, Math.ceil(this.core.dueClusterMs(this.#now)));
      const stepMs = Math.min(dueMs, endMs) - this.fsm.clusterMs;
      this.fsm.clusterMs += stepMs;
      this.fsm.wallMs += stepMs;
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
    return { clusterMs: this.fsm.clusterMs, wallMs: this.fsm.wallMs };
  }
}
