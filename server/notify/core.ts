/**
 * Decides which notifications the leader sends, and when. This class does no I/O and reads no clock. Its caller passes
 * in the state, the time and the receivers' responses. The caller also writes the returned changes to Raft, and sends
 * the returned notifications.
 *
 *   problems ──▶ reconcile ──▶ notice ──▶ saved in Raft ──▶ sent ──▶ result saved in Raft
 *
 * A notice is the stored form of a notification, and is saved before it is sent. If the next leader cannot tell whether
 * a notice was delivered, it can therefore send the same text again with the same idempotency key.
 */

import type { ReceiverStatus } from '../../proto/rpc.ts';
import type { NotifyConfig } from '../../proto/schema/notify/settings.ts';
import { isSameData } from '../fsm/plain-data.ts';
import { listProblems } from '../fsm/problems/list.ts';
import type { State } from '../fsm/state.ts';
import type { Incident, RecordBatch } from '../fsm/tables/notify.ts';
import { Deliveries, type DeliveriesOptions } from './deliveries.ts';
import { alertsMax } from './notification.ts';
import { type Now, never } from './now.ts';
import { reconcile } from './reconcile/reconcile.ts';
import { type Notified, notifiedOf, type ReceiverInput } from './reconcile/types.ts';
import { type Position, RecordChanges } from './records.ts';
import { withCurrentNames } from './renamed-receivers.ts';

export interface CoreOptions extends DeliveriesOptions {
  readonly config: Pick<NotifyConfig, 'routes' | 'outage'>;
  state(): Readonly<State>;
}

/**
 * Settings for the pause between two calls of `reconcile`, the function that decides what to notify.
 * `reconcile` looks at every problem, so without a pause it would keep the leader from other work. Each
 * problem beyond the first 100 adds 0.2 ms, up to 2 s: 5,100 open problems mean a pause of 1 s. An ended
 * problem counts as a twentieth of an open problem.
 */
const pause = { fromProblems: 100, endedWeight: 0.05, perProblemMs: 0.2, maxMs: 2_000 };

/**
 * Interval at which `NotifyCore` checks whether the server's state has changed. Polling is needed because some changes,
 * such as the removal of a silence, add no event to the event log.
 */
const pollMs = 1_000;

/**
 * Stand-in settings for a receiver that was removed from the configuration and therefore has no routes. Its incidents
 * are kept until they end, because the operator may add the receiver again.
 */
const removedReceiver: Omit<ReceiverInput, 'name'> = {
  refreshMs: null,
  refreshResolvedMs: 0,
  ungrouped: true,
  isForPeople: false,
  waitingMax: never,
  outbox: { count: 0, isWaiting: () => false },
};

export class NotifyCore {
  readonly deliveries: Deliveries;
  readonly #options: CoreOptions;
  readonly #receivers: readonly ReceiverInput[];
  readonly #changes = new RecordChanges();
  #notified: Notified;
  #offset: number;
  /** Raft index at the last call of `reconcile`. */
  #index = 0;
  /** Cluster time of the last call of `reconcile`. `#dueClusterMs` below is the time at which the next call is due. */
  #reconciledClusterMs = -never;
  #dueClusterMs = 0;
  #pausedUntilClusterMs = 0;

  /** Loads the notification state that the previous leader saved in Raft, and continues from there. */
  constructor(options: CoreOptions, now: Now) {
    const { notify, events } = options.state();
    const records = withCurrentNames(notify, options.receivers, this.#changes);
    this.#options = options;
    this.#notified = notifiedOf(records);
    this.#offset = (records.get('position') as Position | undefined)?.offset ?? events.last;
    this.deliveries = new Deliveries(options, records, this.#changes, now);
    const { outboxes } = this.deliveries;
    const names = new Set([...this.#notified.incident.values()].map(({ receiver }) => receiver));
    this.#receivers = [
      ...options.receivers.map((traits) => ({ ...traits, outbox: outboxes.get(traits.name)! })),
      ...[...names].filter((name) => !outboxes.has(name)).map((name) => ({ ...removedReceiver, name })),
    ];
  }

  /** Offset of the newest event that has been taken into account in deciding which notifications to send. */
  get offset(): number {
    return this.#offset;
  }

  /**
   * Decides on new notifications by calling `reconcile`, if that call is due. Returns the changes to the notification
   * state that must be written to Raft, or null if there are none. After writing the changes, the caller must call
   * `deliveries.saved` before it calls `run` again.
   */
  run(now: Now): readonly RecordBatch[] | null {
    if (this.#reconcileClusterMs() <= now.clusterMs) this.#reconcile(now);
    this.deliveries.combine(now);
    const position: Position = { offset: this.#offset, sequence: this.deliveries.sequence };
    if (!this.#changes.isEmpty) this.#changes.put('position', position);
    return this.takeChanges();
  }

  /**
   * Returns the changes that must be written to Raft, such as delivery results, or null if there are none. Unlike
   * `run`, this method creates no new notifications.
   */
  takeChanges(): readonly RecordBatch[] | null {
    return this.#changes.isEmpty ? null : this.#changes.take();
  }

  /** Returns the cluster time at which `run` or `deliveries.toSend` next has something to do. */
  dueClusterMs(now: Now): number {
    return this.#changes.isEmpty
      ? Math.min(this.#reconcileClusterMs(), this.deliveries.dueClusterMs(now), now.clusterMs + pollMs)
      : now.clusterMs;
  }

  status(): ReceiverStatus[] {
    const open = [...this.#notified.incident.values()].filter(({ hasEnded }) => !hasEnded);
    return this.deliveries.status().map((status) => ({
      ...status,
      openIncidents: open.filter(({ receiver }) => receiver === status.name).length,
    }));
  }

  #reconcileClusterMs(): number {
    const { events, index } = this.#options.state();
    const dueClusterMs = Math.min(
      this.#dueClusterMs,
      index === this.#index ? never : this.#reconciledClusterMs + pollMs,
    );
    return Math.max(events.last === this.#offset ? dueClusterMs : 0, this.#pausedUntilClusterMs);
  }

  #reconcile(now: Now): void {
    const { config, logId } = this.#options;
    const state = this.#options.state();
    const problems = listProblems(state, now);
    const previous = {
      atClusterMs: this.#reconciledClusterMs,
      offset: this.#offset,
      sequence: this.deliveries.sequence,
    };
    const before = this.#notified;
    const input = { problems, state, config, receivers: this.#receivers, logId, now, previous };
    const { notified, notices, refreshes, dueClusterMs } = reconcile(input, before);
    this.#changes.putDifference('incident', before.incident, notified.incident, isSaved);
    for (const notice of notices) this.deliveries.add(notice, now);
    for (const notice of refreshes)
      this.deliveries.outboxes.get(notice.receiver)!.refresh({ ...notice, sequence: 0 });
    this.#changes.putDifference('progress', before.progress, notified.progress, isSameData);
    this.#changes.putDifference('flap', before.flap, notified.flap, Object.is);
    this.#notified = notified;
    this.#offset = state.events.last;
    this.#index = state.index;
    this.#reconciledClusterMs = now.clusterMs;
    this.#dueClusterMs = dueClusterMs;
    const count = notified.progress.size + problems.length * pause.endedWeight;
    const pauseMs = Math.min((count - pause.fromProblems) * pause.perProblemMs, pause.maxMs);
    this.#pausedUntilClusterMs = now.clusterMs + pauseMs;
  }
}

/**
 * Whether a change to an incident (from `before` to `after`) can be left out of the Raft log. To keep the log
 * small, an incident with more than `alertsMax` problems is written only when it produces a notification. The
 * next leader rebuilds the skipped changes from the current problems.
 */
function isSaved(before: Incident, after: Incident): boolean {
  return before === after || (after.members.length > alertsMax && before.number === after.number);
}
