/** Input and output of a pass (see `reconcile.ts`). Times are cluster time in milliseconds. */

import type { NotifyConfig } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Flap } from '../../../state/fsm/notify/flaps.ts';
import type { Incident } from '../../../state/fsm/notify/incidents.ts';
import type { NewNotification } from '../../../state/fsm/notify/notifications.ts';
import type { ProblemRecord } from '../../../state/fsm/notify/problem-records.ts';
import type { ReceiverRecord } from '../../../state/fsm/notify/receipts.ts';
import type { NotifyTables } from '../../../state/fsm/notify/rows.ts';
import type { SubscriberUpdate } from '../../../state/fsm/notify/subscriber-updates.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { ReceiverTraits } from '../../notification.ts';
import type { Now } from '../../now.ts';
import type { IndexedIncident } from './incident-index.ts';

export interface ReceiverInput extends ReceiverTraits {
  /** Says where the receiver is now, and since when. */
  readonly record?: ReceiverRecord | undefined;
  /** The receiver's queue of undelivered notifications. */
  readonly outbox: {
    readonly count: number;
    readonly isUnreachable: boolean;
    readonly isCollecting: boolean;
    isWaiting(lane: string): boolean;
  };
}

export interface ReconcileInput {
  /** The replicated state, from which silences, dependencies, acknowledgements and outages are read. */
  readonly state: Readonly<State>;
  readonly config: Pick<NotifyConfig, 'routes' | 'outage'>;
  readonly receivers: readonly ReceiverInput[];
  readonly logId: string;
  /**
   * Whether the agent of the problem has synced with this leader. See `lost-history.ts`. Default:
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

/** What the receivers were told. All of it is saved in Raft. */
export interface Notified {
  /** The incidents, keyed by `RECEIVER/ID`. */
  readonly incident: ReadonlyMap<string, Incident>;
  /** The notification state of each problem, by problem id. */
  readonly records: ReadonlyMap<string, ProblemRecord>;
  /** The recent failures and untold warnings, keyed by `flapName` and `untoldName`. */
  readonly flap: ReadonlyMap<string, Flap>;
}

export function notifiedOf({ incidents, problems, flaps }: NotifyTables): Notified {
  return { incident: new Map(incidents), records: new Map(problems), flap: new Map(flaps) };
}

/**
 * The entries of `Notified` that a pass has changed. Null stands for an entry that does not exist (any more).
 */
export interface RecordUpdates {
  readonly incident: Map<
    string,
    { readonly before: Incident | null; readonly indexed: IndexedIncident | null }
  >;
  readonly records: Map<string, ProblemRecord | null>;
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
