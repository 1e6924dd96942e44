/** Notifications: what was delivered, what waits, and what failed. */

import { z } from 'zod';
import { call, noParams } from './wire.ts';

/** How the leader gets on with telling one receiver. */
export interface ReceiverStatus {
  readonly name: string;
  /** Notifications since the receiver was first configured. */
  readonly delivered: number;
  readonly failed: number;
  /** Notifications that are not delivered yet. */
  readonly waiting: number;
  /** Unix milliseconds of the oldest of them; null if none waits. */
  readonly oldestWallMs: number | null;
  /** Incidents that were sent to the receiver and are not resolved yet. */
  readonly openIncidents: number;
  /** False after several failures without a success. */
  readonly reachable: boolean;
  /** Why the last attempt failed; '' after a success. */
  readonly lastError: string;
}

/** A notification that was delivered or given up. */
export interface NotificationResult {
  /** Unix milliseconds of the result. */
  readonly atWallMs: number;
  readonly receiver: string;
  readonly incident: string;
  /** 1, 2, 3 … within the incident. */
  readonly number: number;
  /** `firing`, `repeat`, `resolved` … */
  readonly kind: string;
  readonly title: string;
  readonly result: 'delivered' | 'failed';
  /** Answer of the receiver, or why it failed. */
  readonly detail: string;
}

export interface NotifyStatus {
  /** False if the leader has no receivers in its configuration. */
  readonly configured: boolean;
  /** One text for each server whose `notify` differs from that of the others. */
  readonly warnings: readonly string[];
  /** Number of events that were not looked at yet. */
  readonly lag: number;
  readonly receivers: readonly ReceiverStatus[];
  /** The last 100, newest first. */
  readonly recent: readonly NotificationResult[];
}

/** Who would be notified if a node or check failed. Durations are in milliseconds. */
export interface NotifyExplanation {
  /** False if the leader has no receivers. */
  readonly configured: boolean;
  /** The silence, maintenance or failed parent that applies now, or ''. */
  readonly suppressed: string;
  /** `start_period` of the check; 0 for a node. */
  readonly startPeriodMs: number;
  /** Receivers that are told if the failure leaves a service with too few instances. */
  readonly serviceReceivers: readonly string[];
  readonly receivers: ReadonlyArray<{
    readonly severity: 'critical' | 'warning';
    readonly receiver: string;
    /** Position in `routes`, from 1. */
    readonly route: number;
    /** From the failure to the notification. */
    readonly afterMs: number;
    /** Only if nobody has acknowledged it by then. */
    readonly escalation: boolean;
    readonly repeatMs: number | null;
    readonly group: readonly string[] | null;
    /** False if the route applies to this receiver only at other hours. */
    readonly activeNow: boolean;
  }>;
}

export type DeliveryResult =
  /** `detail` is the answer for people, such as `HTTP 200`. `warning` names a part that failed, for `rollcall notify status`. */
  | { readonly kind: 'delivered'; readonly detail: string; readonly warning?: string }
  /** Another attempt may succeed. */
  | {
      readonly kind: 'retry';
      readonly reason: string;
      /** What the receiver asked for (`Retry-After`). */
      readonly afterMs?: number;
      /** The credentials are wrong. More attempts may get this address blocked. */
      readonly unauthorized?: true;
      readonly rateLimited?: true;
      /** Mail addresses that have it by now, while the server has deferred others. Never empty. */
      readonly accepted?: readonly string[];
    }
  /** Another attempt would fail too. */
  | { readonly kind: 'rejected'; readonly reason: string };

export const notifyRpc = {
  /**
   * The leader lets a follower make one attempt, unless the monotonic clock of the follower is past `startByMs`. The content is not
   * validated: only the leader may send it.
   */
  'notify.relay': call(
    z.object({ notification: z.looseObject({ receiver: z.string() }), startByMs: z.number() }),
  ).returns<DeliveryResult>(),
  /** `check` is '' for the node. Rejects with NOT_FOUND if the catalog does not have it. */
  'notify.explain': call(z.object({ node: z.string(), check: z.string() })).returns<NotifyExplanation>(),
  'notify.status': call(noParams).returns<NotifyStatus>(),
  /** Notifications that could not be delivered, oldest first. */
  'notify.failed': call(noParams).returns<{ failed: readonly NotificationResult[] }>(),
  /** Sends them again. Returns their number. */
  'notify.retry': call(noParams).returns<{ count: number }>(),
};
