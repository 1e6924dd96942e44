import type { Severity } from '../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { SubscriberUpdate } from '../../state/fsm/notify/subscriber-updates.ts';
import { entriesOf, type SavedRecords } from '../../state/fsm/notify/table.ts';
import { eventLogReceiver } from '../notification.ts';

/** What the leader stores about each problem between two passes. Times are cluster time in milliseconds. */

export type SuppressionKind = 'silence' | 'maintenance' | 'start_period' | 'parent' | 'unconfirmed';

/**
 * What the leader knows of one problem, stored as `progress/ID`. It is kept until the problem has ended and
 * no notification about it is outstanding.
 */
export interface ProblemRecord {
  /** Severity of the problem at the last pass; null if the problem had ended. */
  readonly severity: Severity | null;
  readonly suppressedBy: SuppressionKind | null;
  /** Whether an acknowledgement stops all routes. */
  readonly isAcknowledged: boolean;
  /**
   * The receivers to which an acknowledgement is or was limited. `releasedClusterMs` is null until it ends. For
   * the routes of such a receiver, this takes the place of the two fields around it.
   */
  readonly limited?:
    | ReadonlyArray<{ readonly receiver: string; readonly releasedClusterMs: number | null }>
    | undefined;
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
  /** The reason of the maintenance that holds or has held the problem back, or the name of a parent in maintenance. */
  readonly maintenance?: string | undefined;
  /** The alerts that are due or told, one for each receiver. */
  readonly due: readonly PendingRecord[];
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

/**
 * When the alert for one receiver became due. If the problem also lasts for the `group_wait` of its route, it
 * is told even if it ends before the notification is created.
 */
export interface PendingRecord {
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
 * The recent periods of one check, node or service: its failures (see `decide/alerts/flapping.ts`), or the
 * warnings that one receiver has not been told of (see `decide/alerts/warnings.ts`).
 */
export interface Flap {
  /** When the record was written. */
  readonly atClusterMs: number;
  /** Unused, but a part of the stored format. */
  readonly samples: number;
  /** Whether it was flapping at its last change. */
  readonly flapping: boolean;
  /** Oldest first. A record without periods has expired. */
  readonly periods?: readonly Period[] | undefined;
}

export interface Period {
  readonly fromClusterMs: number;
  /** `never` for a failure that has not ended. */
  readonly lengthMs: number;
  /** When the period stops counting. */
  readonly expiresClusterMs: number;
}

/** Returns the name of the record with the failures of a key. No configured receiver has such a name. */
export function flapName(key: string, severity: Severity): string {
  return `${eventLogReceiver}/${severity === 'warning' ? warningPrefix : ''}${key}`;
}

const warningPrefix = 'warning ';

/** Returns the records that `flapName` names. */
export function flapsOfProblems(
  records: SavedRecords,
): Array<{ key: string; severity: Severity; flap: Flap }> {
  return entriesOf<Flap>(records, `flap/${eventLogReceiver}`).map(([name, flap]) =>
    name.startsWith(warningPrefix)
      ? { key: name.slice(warningPrefix.length), severity: 'warning', flap }
      : { key: name, severity: 'critical', flap },
  );
}

/** Returns the name of the record with the periods of a warning that the receiver has not been told of. */
export function untoldName(receiver: string, key: string): string {
  return `${receiver}/periods ${key}`;
}

/** Whether all periods are too old to count, so that the record can be deleted. */
export function hasExpired({ periods }: Flap, nowClusterMs: number): boolean {
  return (periods?.at(-1)?.expiresClusterMs ?? 0) <= nowClusterMs;
}
