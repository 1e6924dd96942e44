/** Notifications: what was delivered, what waits, and what failed. */

import { z } from 'zod';
import { call, noParams } from './wire.ts';

/** The state of the leader's deliveries to one receiver. */
export interface ReceiverStatus {
  readonly name: string;
  /** Number of delivered notifications since the receiver was first configured. `failed` covers the same time. */
  readonly delivered: number;
  readonly failed: number;
  /** Number of notifications that are waiting to be delivered. */
  readonly waiting: number;
  /** Time of the oldest waiting notification in Unix milliseconds, or null if none is waiting. */
  readonly oldestWallMs: number | null;
  /**
   * Number of incidents (problems or groups of problems) that the receiver was notified of and that are not resolved
   * yet.
   */
  readonly openIncidents: number;
  /** Whether the receiver counts as reachable. It becomes false after several failed attempts in a row. */
  readonly reachable: boolean;
  /** Why the last attempt failed; '' after a success. */
  readonly lastError: string;
}

/** The final result of a notification: it was delivered, or the leader gave up on it. */
export interface NotificationResult {
  /** When the notification was delivered or given up, in Unix milliseconds. */
  readonly atWallMs: number;
  readonly receiver: string;
  readonly incident: string;
  /**
   * Sequence number of this notification among all notifications about the same incident (a problem or a group of
   * problems): 1, 2, 3 …
   */
  readonly number: number;
  /** Kind of notification, such as `firing`, `repeat` or `resolved`. */
  readonly kind: string;
  readonly title: string;
  readonly result: 'delivered' | 'failed';
  /** The receiver's answer, or the reason why the delivery failed. */
  readonly detail: string;
}

export interface NotifyStatus {
  /** False if the leader has no receivers in its configuration. */
  readonly configured: boolean;
  /** One warning for each server whose `notify` configuration differs from that of the other servers. */
  readonly warnings: readonly string[];
  /** Number of events in the log that have not been processed for notifications yet. */
  readonly lag: number;
  readonly receivers: readonly ReceiverStatus[];
  /** The results of the last 100 notifications, newest first. */
  readonly recent: readonly NotificationResult[];
}

/** Who would be notified if a node or check failed. Durations are in milliseconds. */
export interface NotifyExplanation {
  /** False if the leader has no receivers. */
  readonly configured: boolean;
  /**
   * Describes the silence, maintenance or failed dependency that currently suppresses notifications, or is '' if there
   * is none.
   */
  readonly suppressed: string;
  /** `start_period` of the check; 0 for a node. */
  readonly startPeriodMs: number;
  /** Receivers that are told if the failure leaves a service with too few instances. */
  readonly serviceReceivers: readonly string[];
  readonly receivers: ReadonlyArray<{
    readonly severity: 'critical' | 'warning';
    readonly receiver: string;
    /** Position of the matching route in `notify.routes`, starting at 1. */
    readonly route: number;
    /** Time from the failure until this receiver is notified. */
    readonly afterMs: number;
    /** True if this is an escalation, which is sent only if nobody has acknowledged the problem by then. */
    readonly escalation: boolean;
    readonly repeatMs: number | null;
    readonly group: readonly string[] | null;
    /** Whether the route applies right now. It is false outside the route's hours and weekdays. */
    readonly activeNow: boolean;
  }>;
}

export type DeliveryResult =
  /**
   * The notification was delivered. `detail` is the receiver's answer in readable form, such as `HTTP 200`. If a part
   * of the delivery failed, `warning` describes it for `rollcall notify status`.
   */
  | { readonly kind: 'delivered'; readonly detail: string; readonly warning?: string }
  /** The attempt failed, but another attempt may succeed. */
  | {
      readonly kind: 'retry';
      readonly reason: string;
      /** How long the receiver asked to wait before the next attempt (`Retry-After`). */
      readonly afterMs?: number;
      /**
       * Set if the receiver rejected the credentials. Repeating the attempt could make the receiver block the sender's
       * IP address.
       */
      readonly unauthorized?: true;
      readonly rateLimited?: true;
      /**
       * The email recipients that the mail server has accepted so far, while it has deferred the others. If present,
       * the list is not empty.
       */
      readonly accepted?: readonly string[];
    }
  /** The receiver rejected the notification, and another attempt would fail too. */
  | { readonly kind: 'rejected'; readonly reason: string };

export const notifyRpc = {
  /**
   * Asks a follower to make one delivery attempt for the leader. The follower does not start the attempt if its
   * monotonic clock is past `startByMs`. The notification is not validated, because only the leader may send it.
   */
  'notify.relay': call(
    z.object({ notification: z.looseObject({ receiver: z.string() }), startByMs: z.number() }),
  ).returns<DeliveryResult>(),
  /**
   * Explains who would be notified if this check failed, or the node itself if `check` is ''. Rejects with NOT_FOUND if
   * the node or check is not in the catalog.
   */
  'notify.explain': call(z.object({ node: z.string(), check: z.string() })).returns<NotifyExplanation>(),
  'notify.status': call(noParams).returns<NotifyStatus>(),
  /** Notifications that could not be delivered, oldest first. */
  'notify.failed': call(noParams).returns<{ failed: readonly NotificationResult[] }>(),
  /** Sends the failed notifications again, and returns how many there are. */
  'notify.retry': call(noParams).returns<{ count: number }>(),
};
