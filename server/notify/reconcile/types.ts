/** Input and output of `reconcile`. Times are cluster time in milliseconds. */
import type { NotifyConfig, Severity } from '../../../proto/schema/notify/settings.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { State } from '../../fsm/state.ts';
import { entriesOf, type Incident, type SavedRecords } from '../../fsm/tables/notify.ts';
import type { Now } from '../now.ts';
import type { Notice } from '../records.ts';
import type { Flap } from '../suppression/flapping.ts';
import type { Suppression } from '../suppression/suppression.ts';

/** See `Receiver`. */
export interface ReceiverTraits {
  readonly name: string;
  /** Hash of where it sends to. It identifies a receiver that was renamed. */
  readonly destination?: string;
  /** Null: the receiver needs no refresh. */
  readonly refreshMs: number | null;
  readonly refreshResolvedMs: number;
  readonly ungrouped: boolean;
  /** People read its messages, so they are combined sooner. */
  readonly isForPeople: boolean;
  /** It pages nobody for an incident that was acknowledged (PagerDuty). */
  readonly staysAcknowledged?: boolean;
  /** When this many notifications wait, they are combined. */
  readonly waitingMax: number;
}

export interface ReceiverInput extends ReceiverTraits {
  /** Its notifications that are not delivered yet. */
  readonly outbox: { readonly count: number; isWaiting(lane: string): boolean };
}

export interface ReconcileInput {
  /** Open and recently ended. */
  readonly problems: readonly Problem[];
  /** For silences, dependencies, acknowledgements and outages. */
  readonly state: Readonly<State>;
  readonly config: Pick<NotifyConfig, 'routes' | 'outage'>;
  readonly receivers: readonly ReceiverInput[];
  readonly logId: string;
  readonly now: Now;
  /** Time of the previous call, and the newest event and notice after it. */
  readonly previous: { readonly atClusterMs: number; readonly offset: number; readonly sequence: number };
}

/** A failure has lasted long enough for a receiver. From then on it is notified even if it ends first. */
export interface Due {
  readonly receiver: string;
  readonly severity: Severity;
  /** See `Problem`. */
  readonly severityOffset: number;
  /** -1 if the receiver knew it from an earlier problem. */
  readonly atClusterMs: number;
  readonly isNotified: boolean;
}

/** How far the notification of a problem has come. It is kept until the problem has ended and nothing is due. */
export interface Progress {
  /** At the last call; null if it had ended. */
  readonly severity: Severity | null;
  readonly suppressedBy: Suppression['kind'] | null;
  readonly isAcknowledged: boolean;
  /** When it could first be notified after a suppression or an acknowledgement; null if it had none. */
  readonly releasedClusterMs: number | null;
  /** The failed parent that it waits or has waited for, such as `node router-1`, or ''. */
  readonly parent: string;
  readonly due: readonly Due[];
  /** Set after its end, because a notification can wait longer than the list of problems keeps it. */
  readonly ended: Problem | null;
}

/** What the receivers were told. All of it is saved in Raft. */
export interface Notified {
  /** By `RECEIVER/ID`. */
  readonly incident: ReadonlyMap<string, Incident>;
  /** By id of the problem. */
  readonly progress: ReadonlyMap<string, Progress>;
  /** By `RECEIVER/KEY`: only the changes that concern this receiver count as flapping. */
  readonly flap: ReadonlyMap<string, Flap>;
}

export function notifiedOf(records: SavedRecords): Notified {
  return {
    incident: new Map(entriesOf(records, 'incident')),
    progress: new Map(entriesOf(records, 'progress')),
    flap: new Map(entriesOf(records, 'flap')),
  };
}

export type NewNotice = Omit<Notice, 'sequence'>;

export interface Reconciled {
  readonly notified: Notified;
  readonly notices: readonly NewNotice[];
  /** See `Attempt.isRefresh`. */
  readonly refreshes: readonly NewNotice[];
  /** When to call it again if the state does not change. */
  readonly dueClusterMs: number;
}
