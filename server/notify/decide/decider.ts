/**
 * Decides which notifications the leader sends, and when. This class does no I/O and reads no clock. Its
 * caller passes in the state, the time and the receivers' responses. The caller also writes the returned
 * changes to Raft, and sends the returned notifications.
 *
 *   problems ──▶ reconcile ──▶ queued ──▶ saved in Raft ──▶ sent ──▶ result saved in Raft
 *
 * A notification is saved before it is sent. If the next leader cannot tell whether a notification was
 * delivered, it can therefore send the same text again with the same idempotency key.
 */

import type { ReceiverStatus } from '../../../proto/rpc/rpc.ts';
import { generalReceivers } from '../../../proto/schema/notify/audience.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import { defaultReceivers } from '../../../proto/schema/notify/routes.ts';
import { type Incident, nameOf, type ToldAlert } from '../../state/fsm/notify/incidents.ts';
import type { NotifyBatch, Position } from '../../state/fsm/notify/rows.ts';
import { ChangeFeed, noChanges } from '../../state/fsm/problems/change-feed.ts';
import { Deliveries, type DeliveriesOptions } from '../deliver/deliveries.ts';
import { alertsMax, eventLogReceiver } from '../notification.ts';
import { type Now, never } from '../now.ts';
import { tablesFor } from '../records/receivers.ts';
import { RecordChanges } from '../records/records.ts';
import { namedIncident } from './incidents/named.ts';
import { lossMessage, lossMessageClusterMs } from './loss-message.ts';
import { isBeforeLoss } from './lost-history.ts';
import { Reconciler } from './reconcile/reconcile.ts';
import type { Steps } from './reconcile/steps.ts';
import { notifiedOf, type ReceiverInput, type Reconciled, type ReconcileInput } from './reconcile/types.ts';
import { eventLogRoutes } from './subscribers/alert-events.ts';

export interface CoreOptions extends DeliveriesOptions, Pick<ReconcileInput, 'isConfirmed' | 'isRechecked'> {
  readonly config: NotifyConfig;
}

/**
 * Limits how often passes (see `reconcile/reconcile.ts`) run while the cluster keeps changing, because nearly
 * every pass writes a Raft entry. A pass counts as 250 ms, or as 0.2 ms for each item that it has looked at
 * if that is more, up to 2 s. The next pass waits only when the passes are more than 2 s ahead of the clock.
 * So eight passes can follow each other at once, and after that there are four a second, or one a second
 * while 5,000 failures wait to be combined.
 */
const pace = { minMs: 250, perItemMs: 0.2, maxMs: 2_000, aheadMs: 2_000 };

/** The pause after the first pass. It leaves time to send while the rules keep changing. */
const pause = { perItemMs: 0.1, maxMs: 1_000 };

/**
 * Interval at which `Decider` checks whether the server's state has changed. Polling is needed because
 * some changes, such as the removal of a silence, add no event to the event log.
 */
const pollMs = 1_000;

/**
 * Interval at which a pass looks at all open problems and incidents, and not only at those that have changed.
 * If a bug keeps a change from being noticed, its notification is then late instead of missing.
 */
export const reviewMs = 300_000;

/**
 * The settings of the event log, and of a receiver that this leader lacks while other servers may still have it.
 * See `records/receivers.ts`.
 */
const withoutOutbox: Omit<ReceiverInput, 'name'> = {
  refreshMs: null,
  refreshResolvedMs: 0,
  ungrouped: true,
  isForPeople: false,
  waitingMax: never,
  outbox: { count: 0, isUnreachable: false, isCollecting: false, isWaiting: () => false },
};

export class Decider {
  readonly deliveries: Deliveries;
  /**
   * The cluster time from which a decider with newer rules may take over: after the first pass, and a pause in
   * proportion to its work. `never` until that pass has ended.
   */
  replaceableClusterMs = never;
  readonly #options: CoreOptions;
  readonly #receivers: readonly ReceiverInput[];
  readonly #changes = new RecordChanges();
  #reconciler: Reconciler;
  #feed: ChangeFeed;
  /** The remaining steps of the work that `#reconciler` has begun; null if there are none. */
  #steps: Steps | null = null;
  #offset: number;
  #lossOffset: number | undefined;
  /** See `adopt`. */
  readonly #adopted: Incident[] = [];
  /** Raft index at the last pass. */
  #index = 0;
  /** Cluster time of the last pass. `#dueClusterMs` below is the time at which the next pass is due. */
  #reconciledClusterMs = -never;
  #dueClusterMs = 0;
  /** The time up to which the passes so far count. See `pace`. */
  #pacedClusterMs = -never;
  /**
   * The first pass from this cluster time on looks at all open problems. A pass runs at least once a minute.
   */
  #reviewClusterMs: number;

  /** Loads the notification state that the previous leader saved in Raft, and continues from there. */
  constructor(options: CoreOptions, now: Now) {
    const state = options.state();
    const config = { ...options.config, routes: [...options.config.routes, ...eventLogRoutes] };
    this.#options = { ...options, config };
    this.#reviewClusterMs = now.clusterMs + reviewMs;
    const defaults = defaultReceivers(config.routes);
    const tables = tablesFor(state, { ...options, defaults }, this.#changes, now);
    const notified = notifiedOf(tables);
    const position = tables.position.get('');
    this.#offset = position?.offset ?? 0;
    this.#lossOffset = position?.lossOffset;
    this.deliveries = new Deliveries(options, tables, this.#changes, now);
    const { outboxes } = this.deliveries;
    const names = new Set([...notified.incident.values()].map(({ receiver }) => receiver)).add(
      eventLogReceiver,
    );
    const general = generalReceivers(options.config);
    this.#receivers = [
      ...options.receivers.map((traits) => ({
        ...traits,
        isGeneral: general.has(traits.name),
        record: tables.receivers.get(traits.name),
        outbox: outboxes.get(traits.name)!,
      })),
      ...[...names].filter((name) => !outboxes.has(name)).map((name) => ({ ...withoutOutbox, name })),
    ];
    this.#feed = new ChangeFeed(state);
    this.#reconciler = new Reconciler({ config, receivers: this.#receivers });
    this.#runStep(this.#reconciler.load(state, notified));
  }

  /** Lets a receiver hear the end of alerts that a warning about the servers has named to it. */
  adopt(receiver: string, alerts: readonly ToldAlert[]): void {
    if (!this.deliveries.outboxes.has(receiver)) return;
    this.#adopted.push(...alerts.map((told) => namedIncident(this.#options.logId, receiver, told)));
    this.#dueClusterMs = 0;
  }

  /** Stops collecting the changes of the state. Call it when this decider is no longer used. */
  close(): void {
    this.#feed.close();
  }

  /** Number of problems that have changed since the last step that looked at them. */
  get changedProblems(): number {
    return this.#feed.rowCount;
  }

  /** Whether `takeChanges` would return something. */
  get hasChanges(): boolean {
    return !this.#changes.isEmpty;
  }

  /** Returns the cluster time up to which all changes have been decided. Call it after `run`. */
  decidedClusterMs({ clusterMs }: Now): number {
    return this.passClusterMs() <= clusterMs ? this.#reconciledClusterMs : clusterMs;
  }

  /** Offset of the newest event that has been taken into account in deciding which notifications to send. */
  get offset(): number {
    return this.#offset;
  }

  /**
   * Decides on new notifications by running the next step of a pass, if one is due. Returns the changes to
   * the notification state that must be written to Raft, or null if there are none. After writing the
   * changes, the caller must call `deliveries.saved` before it calls `run` again.
   */
  run(now: Now): Iterable<NotifyBatch> | null {
    if (this.passClusterMs() <= now.clusterMs) this.#runStep(this.#steps ?? this.#reconcile(now));
    this.deliveries.resend(now);
    this.deliveries.combine(now);
    if (!this.#changes.isEmpty) this.#savePosition();
    return this.takeChanges();
  }

  /**
   * Returns the changes that must be written to Raft, such as delivery results, or null if there are none.
   * Unlike `run`, this method creates no new notifications.
   */
  takeChanges(): Iterable<NotifyBatch> | null {
    return this.#changes.isEmpty ? null : this.#changes.take();
  }

  /** Returns the cluster time at which `run` or `deliveries.toSend` next has something to do. */
  dueClusterMs(now: Now): number {
    return this.#changes.isEmpty
      ? Math.min(this.passClusterMs(), this.deliveries.dueClusterMs(now), now.clusterMs + pollMs)
      : now.clusterMs;
  }

  status(): ReceiverStatus[] {
    const incidents = [...this.#options.state().notify.incidents.values()];
    const open = Map.groupBy(
      incidents.filter(({ hasEnded }) => !hasEnded),
      ({ receiver }) => receiver,
    );
    return this.deliveries
      .status()
      .map((status) => ({ ...status, openIncidents: open.get(status.name)?.length ?? 0 }));
  }

  /** Returns the cluster time at which the next pass, or the next step of the current pass, is due. */
  passClusterMs(): number {
    if (this.#steps !== null || this.#reconciler.isInPass) return 0;
    const { events, index } = this.#options.state();
    const dueClusterMs = Math.min(
      this.#dueClusterMs,
      index === this.#index ? never : this.#reconciledClusterMs + pollMs,
    );
    return Math.max(events.last === this.#offset ? dueClusterMs : 0, this.#pacedClusterMs - pace.aheadMs);
  }

  #savePosition(): void {
    const { sequence } = this.deliveries;
    const position: Position = {
      offset: this.#offset,
      sequence,
      ...(this.#lossOffset && { lossOffset: this.#lossOffset }),
    };
    this.#changes.put('position', '', position);
  }

  #runStep(steps: Steps): void {
    this.#steps = steps.next().done ? null : steps;
  }

  *#reconcile(now: Now): Steps {
    const { config, logId, isConfirmed, isRechecked } = this.#options;
    const state = this.#options.state();
    const previous = {
      atClusterMs: this.#reconciledClusterMs,
      offset: this.#offset,
      sequence: this.deliveries.sequence,
    };
    const receivers = this.#receivers;
    const input = { state, config, receivers, logId, now, previous, isConfirmed, isRechecked };
    const changes = this.#feed.take(state);
    if (changes === null) {
      this.#feed = new ChangeFeed(state);
      this.#reconciler = this.#reconciler.anew(input);
    }
    if (isBeforeLoss(state, this.#offset)) this.#reviewClusterMs = 0;
    if (now.clusterMs >= this.#reviewClusterMs && !this.#reconciler.isInPass) {
      this.#reconciler.reviewAll(state);
      this.#reviewClusterMs = now.clusterMs + reviewMs;
    }
    if (!this.#reconciler.isInPass)
      for (const incident of this.#adopted.splice(0))
        if (this.#reconciler.adopt(incident)) this.#changes.put('incidents', nameOf(incident), incident);
    // The pass does not see what is applied between its remaining steps.
    const seen = { offset: state.events.last, index: state.index };
    const result = yield* this.#reconciler.advance(input, changes ?? noChanges());
    if (result === null) return;
    this.#record(result, now);
    const lossClusterMs = this.#tellOfLoss(now);
    this.#offset = seen.offset;
    this.#index = seen.index;
    this.#reconciledClusterMs = now.clusterMs;
    this.#dueClusterMs = this.#adopted.length > 0 ? 0 : Math.min(result.dueClusterMs, lossClusterMs);
    if (this.replaceableClusterMs === never)
      this.replaceableClusterMs = now.clusterMs + Math.min(result.work * pause.perItemMs, pause.maxMs);
    const countedMs = Math.min(Math.max(pace.minMs, result.work * pace.perItemMs), pace.maxMs);
    this.#pacedClusterMs = Math.max(this.#pacedClusterMs, now.clusterMs) + countedMs;
  }

  /** Tells each receiver once of a loss of history. Returns the cluster time at which that is due, or `never`. */
  #tellOfLoss(now: Now): number {
    const { receivers, logId, state } = this.#options;
    const dueClusterMs = lossMessageClusterMs(state(), this.#lossOffset);
    if (dueClusterMs > now.clusterMs) return dueClusterMs;
    this.#lossOffset = state().lostHistory.offset;
    const incidents = Map.groupBy(
      [...this.#reconciler.notified().incident.values()],
      ({ receiver }) => receiver,
    );
    // Alertmanager ends by itself what is not repeated.
    for (const each of receivers.filter(({ refreshMs }) => refreshMs === null))
      this.deliveries.add(lossMessage(state(), logId, each, incidents.get(each.name) ?? [], now), now);
    // Without receivers, nothing else would be saved, and the first receiver would get old news.
    if (receivers.length === 0) this.#savePosition();
    return never;
  }

  #record({ updates, notifications, refreshes }: Reconciled, now: Now): void {
    const changes = this.#changes;
    for (const [name, { before, indexed }] of updates.incident) {
      if (indexed === null) changes.remove('incidents', name);
      else if (before === null || !isSaved(before, indexed.incident))
        changes.put('incidents', name, indexed.incident);
    }
    for (const queued of notifications)
      if (queued.receiver !== eventLogReceiver) this.deliveries.add(queued, now);
    for (const queued of refreshes)
      this.deliveries.outboxes.get(queued.receiver)!.refresh({ ...queued, sequence: 0 });
    // The records of the problems say what was notified. They must come after the notifications, in case only
    // the first commands are saved.
    for (const each of updates.subscriberUpdates) changes.addUpdate(...each);
    for (const [id, record] of updates.records) changes.put('problems', id, record);
    for (const [name, flap] of updates.flap) changes.put('flaps', name, flap);
  }
}

/**
 * Whether a change to an incident (from `before` to `after`) can be left out of the Raft log. To keep the log
 * small, an incident with more than `alertsMax` problems is written only when it produces a notification. The
 * next leader rebuilds the skipped changes from the current problems.
 */
function isSaved(before: Incident, after: Incident): boolean {
  return after.alerts.length > alertsMax && before.number === after.number;
}
