/** Notifications: what was delivered, what waits, and what failed. */

import * as z from 'zod';
import { notifyRoutes } from '../../rpc/forwarded-routes.ts';
import type { SampleResult } from '../api/notify.ts';
import { appliedNotifyMax } from '../notify/applied.ts';
import { rpcOfRoutes } from './forwarded.ts';
import { call } from './wire.ts';

/** The state of the leader's deliveries to one receiver. */
export interface ReceiverStatus {
  readonly name: string;
  /**
   * Number of delivered notifications since the receiver was first configured. `failed` covers the same time.
   */
  readonly delivered: number;
  readonly failed: number;
  /** Number of notifications that are waiting to be delivered. */
  readonly waiting: number;
  /** Time of the oldest waiting notification in Unix milliseconds, or null if none is waiting. */
  readonly oldestWallMs: number | null;
  /**
   * Number of incidents (problems or groups of problems) that the receiver was notified of and that are not
   * resolved yet.
   */
  readonly openIncidents: number;
  /** Whether the receiver counts as reachable. In the API, that ends with the first failed attempt. */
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
   * Sequence number of this notification among all notifications about the same incident (a problem or a
   * group of problems): 1, 2, 3 …
   */
  readonly number: number;
  /** Kind of notification, such as `firing`, `repeat` or `resolved`. */
  readonly kind: string;
  readonly title: string;
  readonly result: 'delivered' | 'failed';
  /** The receiver's answer, or the reason why the delivery failed. */
  readonly detail: string;
}

export type DeliveryResult =
  /**
   * The notification was delivered. `detail` is the receiver's answer in readable form, such as `HTTP 200`.
   * If a part of the delivery failed, `warning` describes it for `rollcall notify status`.
   */
  | { readonly kind: 'delivered'; readonly detail: string; readonly warning?: string }
  /** The attempt failed, but another attempt may succeed. */
  | {
      readonly kind: 'retry';
      readonly reason: string;
      /** How long the receiver asked to wait before the next attempt (`Retry-After`). */
      readonly afterMs?: number;
      /**
       * Set if the receiver rejected the credentials. Repeating the attempt could make the receiver block the
       * sender's IP address.
       */
      readonly unauthorized?: true;
      readonly rateLimited?: true;
      /**
       * The email recipients that the mail server has accepted so far, while it has deferred the others. If
       * present, the list is not empty.
       */
      readonly accepted?: readonly string[];
    }
  /** The receiver rejected the notification, and another attempt would fail too. */
  | { readonly kind: 'rejected'; readonly reason: string };

/** What one server says about the `notify` block of `rollcall apply`. */
export interface NotifyFindings {
  /** What the server cannot use, such as `the receiver ops`, and why. */
  readonly refused: ReadonlyArray<readonly [name: string, reason: string]>;
  /** The server's configuration files whose rules the block overrides. */
  readonly files: readonly string[];
  readonly hasOwnReceivers: boolean;
}

export const notifyRpc = {
  ...rpcOfRoutes(notifyRoutes),
  /** Asks a server whether it could use this JSON of a `notify` block. */
  'notify.examine': call(
    z.object({ source: z.string().max(appliedNotifyMax.length) }),
  ).returns<NotifyFindings>(),
  /** Makes the leader send a sample. Rejects with NOT_FOUND for an unknown receiver. */
  'notify.test': call(
    z.object({
      receiver: z.string().max(256),
      severity: z.enum(['critical', 'warning', 'info']),
      resolve: z.boolean(),
      by: z.string().max(256),
    }),
  ).returns<{ results: readonly SampleResult[] }>(),
  /**
   * Asks a follower to make one delivery attempt for the leader. The follower does not start the attempt if
   * its monotonic clock is past `startByMs`. The notification is not validated, because only the leader may
   * send it.
   */
  'notify.relay': call(
    z.object({ notification: z.looseObject({ receiver: z.string() }), startByMs: z.number() }),
  ).returns<DeliveryResult>(),
};
