/**
 * The notifications of one leader. It does no I/O and reads no clock: the leader gives it the state, the time and the answers of the
 * receivers, writes its records to Raft and sends what it returns.
 *
 *     problems ──▶ reconcile ──▶ notice ──▶ saved in Raft ──▶ sent ──▶ result saved in Raft
 *
 * A notice is saved before it is sent. So the next leader sends the same text with the same key if it does not know whether this
 * one was delivered.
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

/** `reconcile` looks at all problems, so with many of them it pauses between calls, and the leader has time for other work. */
const pause = { fromProblems: 100, endedWeight: 0.05, perProblemMs: 0.2, maxMs: 2_000 };

/** Commands without an event, such as the removal of a silence, are noticed within this time. */
const pollMs = 1_000;

/** A receiver that was removed has no routes. Its incidents stay until they end, because it may be configured again. */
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
  /** Cluster times of the last call of `reconcile` and of the next one. */
  #reconciledClusterMs = -never;
  #dueClusterMs = 0;
  #pausedUntilClusterMs = 0;

  /** Continues from the records of the last leader. */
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

  /** Offset of the newest event whose change of the state was taken into account. */
  get offset(): number {
    return this.#offset;
  }

  /** The records to write to Raft, or null. `deliveries.saved` has to be called when that is done, before the next `run`. */
  run(now: Now): readonly RecordBatch[] | null {
    if (this.#reconcileClusterMs() <= now.clusterMs) this.#reconcile(now);
    this.deliveries.combine(now);
    const position: Position = { offset: this.#offset, sequence: this.deliveries.sequence };
    if (!this.#changes.isEmpty) this.#changes.put('position', position);
    return this.takeChanges();
  }

  /** As `run`, but only with the results of deliveries. */
  takeChanges(): readonly RecordBatch[] | null {
    return this.#changes.isEmpty ? null : this.#changes.take();
  }

  /** When `run` or `deliveries.toSend` have something to do, in cluster time. */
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

/** A large incident is written only with its notifications. The next leader reads the state of its members from the problems. */
function isSaved(before: Incident, after: Incident): boolean {
  return before === after || (after.members.length > alertsMax && before.number === after.number);
}
