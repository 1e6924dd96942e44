/** Input and output of a pass (see `reconcile.ts`). Times are cluster time in milliseconds. */

import type { NotifyConfig, Severity } from '../../../../proto/schema/notify/settings.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { State } from '../../../state/fsm/state.ts';
import { entriesOf, type Incident, type SavedRecords } from '../../../state/fsm/tables/notify.ts';
import type { SubscriberUpdate } from '../../../state/fsm/tables/subscriber-updates.ts';
import type { QueuedNotification } from '../../records/records.ts';
import type { Now } from '../now.ts';
import type { Flap } from '../suppression/flapping.ts';
import type { Suppression } from '../suppression/suppression.ts';
import type { IndexedIncident } from './incident-index.ts';

/**
 * The properties of a receiver that a pass needs. `refreshMs`, `refreshResolvedMs` and `ungrouped` are
 * explained in the `Receiver` interface.
 */
export interface ReceiverTraits {
  readonly name: string;
  /** Hash of the receiver's destination, such as its URL. Used to recognize a receiver that was renamed. */
  readonly destination?: string;
  /** Interval at which open incidents are sent again; null if the receiver does not need that. */
  readonly refreshMs: number | null;
  readonly refreshResolvedMs: number;
  readonly ungrouped: boolean;
  /**
   * Whether people read this receiver's messages (chat, mail, ntfy). A long queue of them becomes a summary.
   */
  readonly isForPeople: boolean;
  /** Whether the receiver never pages again for an incident once it was acknowledged (PagerDuty). */
  readonly staysAcknowledged?: boolean;
  /** Whether the receiver ignores the end of an incident whose start it has not got (PagerDuty). */
  readonly needsStart?: boolean;
  /** Once this many notifications are queued for the receiver, rollcall combines notifications into one. */
  readonly waitingMax: number;
}

export interface ReceiverInput extends ReceiverTraits {
  /** The receiver's queue of undelivered notifications. */
  readonly outbox: { readonly count: number; isWaiting(lane: string): boolean };
}

export interface ReconcileInput {
  /** The replicated state, from which silences, dependencies, acknowledgements and outages are read. */
  readonly state: Readonly<State>;
  readonly config: Pick<NotifyConfig, 'routes' | 'outage'>;
  readonly receivers: readonly ReceiverInput[];
  readonly logId: string;
  /**
   * Whether the agent of the problem has synced with this leader. See `suppression/lost-history.ts`. Default:
   * no agent has.
   */
  readonly isConfirmed?: ((problem: Problem) => boolean) | undefined;
  /**
   * Whether the failing check has had a result since `releasedClusterMs`, or the wait for one is over. See
   * `rechecks.ts`. Default: no check waits.
   */
  readonly isRechecked?: ((problem: Problem, releasedClusterMs: number) => boolean) | undefined;
  readonly now: Now;
  /**
   * Facts about the previous pass: its time, the offset of the newest event it saw, and the sequence
   * number of the newest notification after that pass.
   */
  readonly previous: { readonly atClusterMs: number; readonly offset: number; readonly sequence: number };
}

/**
 * Records when one receiver is to be notified of a failure. Once that time is reached, the failure is
 * notified even if it ends before the notification is created.
 */
export interface Due {
  readonly receiver: string;
  readonly severity: Severity;
  /**
   * Offset of the event with which the problem last began to fail or became critical. Copied from
   * `Problem.severityOffset`.
   */
  readonly severityOffset: number;
  /**
   * Cluster time at which the notification became due. It is -1 if no notification was needed, because the
   * receiver had already been told that this check or node is failing.
   */
  readonly atClusterMs: number;
  readonly isNotified: boolean;
}

/**
 * The notification state of one problem. It is kept until the problem has ended and no notification about it
 * is outstanding.
 */
export interface Progress {
  /** Severity of the problem at the last pass; null if the problem had ended. */
  readonly severity: Severity | null;
  readonly suppressedBy: Suppression['kind'] | null;
  readonly isAcknowledged: boolean;
  /**
   * Earliest cluster time at which the problem may be notified after its suppression or acknowledgement has
   * ended; null if no suppression or acknowledgement of this problem has ended.
   */
  readonly releasedClusterMs: number | null;
  /**
   * The failed parent (from `depends_on`) that suppresses or has suppressed the problem, such as
   * `node router-1`; '' if there is none.
   */
  readonly parent: string;
  readonly due: readonly Due[];
  /**
   * What the `problem.*` events last said, with the offset of the newest event when that was decided. Null
   * before the first event.
   */
  readonly announced: {
    readonly status: SubscriberUpdate['To'];
    readonly suppressed: string;
    readonly serviceName: string;
    /** The length of the problem's failures before the one that was opened, which the end leaves out. */
    readonly earlierMs: number;
    readonly offset: number;
  } | null;
  /**
   * A copy of the problem once it has ended; null before. The copy is needed because the server drops ended
   * problems after a while, possibly before this notification is created.
   */
  readonly ended: Problem | null;
  /** Set while the problem is a warning that nothing suppresses. See `warnings.ts`. */
  readonly warning?:
    | {
        readonly findings: readonly string[];
        /** Since when the warning has had these findings without a break. */
        readonly sinceClusterMs: number;
        /** What the warning said when it was acknowledged. */
        readonly acknowledgedFindings?: readonly string[] | undefined;
      }
    | undefined;
  /** The `receivers` of the problem's definition. */
  readonly receivers?: readonly string[] | undefined;
}

/** What the receivers were told. All of it is saved in Raft. */
export interface Notified {
  /** The incidents, keyed by `RECEIVER/ID`. */
  readonly incident: ReadonlyMap<string, Incident>;
  /** The notification state of each problem, by problem id. */
  readonly progress: ReadonlyMap<string, Progress>;
  /**
   * The flap detection state, keyed by `flapName`.
   * Flapping is detected separately for each receiver, counting only the status changes that are routed to
   * that receiver.
   */
  readonly flap: ReadonlyMap<string, Flap>;
}

export function notifiedOf(records: SavedRecords): Notified {
  return {
    incident: new Map(entriesOf(records, 'incident')),
    progress: new Map(entriesOf(records, 'progress')),
    flap: new Map(entriesOf(records, 'flap')),
  };
}

export type NewNotification = Omit<QueuedNotification, 'sequence'>;

/**
 * The entries of `Notified` that a pass has changed. Null stands for an entry that does not exist (any more).
 */
export interface RecordUpdates {
  readonly incident: Map<
    string,
    { readonly before: Incident | null; readonly holder: IndexedIncident | null }
  >;
  readonly progress: Map<string, Progress | null>;
  readonly flap: Map<string, Flap | null>;
  /** What subscribers must be told, in order, each with the key of the record with which it must be saved. */
  readonly subscriberUpdates: Array<readonly [SubscriberUpdate, record: string]>;
}

export interface Reconciled {
  readonly updates: RecordUpdates;
  /** How many keys, incidents and waiting failures the pass has looked at. */
  readonly work: number;
  readonly notifications: readonly NewNotification[];
  /**
   * Periodic repeats of the newest notification of an incident, for receivers such as Alertmanager. See
   * `Attempt.isRefresh`.
   */
  readonly refreshes: readonly NewNotification[];
  /** Cluster time at which the next pass must run if the state does not change. */
  readonly dueClusterMs: number;
}
