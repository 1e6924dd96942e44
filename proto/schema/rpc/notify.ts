/** Notifications: what was delivered, what waits, and what failed. */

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
  readonly oldestMs: number | null;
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
  readonly atMs: number;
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
  /** Number of events that were not looked at yet. */
  readonly lag: number;
  readonly receivers: readonly ReceiverStatus[];
  /** The last 100, newest first. */
  readonly recent: readonly NotificationResult[];
}

export const notifyRpc = {
  'notify.status': call(noParams).returns<NotifyStatus>(),
  /** Notifications that could not be delivered, oldest first. */
  'notify.failed': call(noParams).returns<{ failed: readonly NotificationResult[] }>(),
  /** Sends them again. Returns their number. */
  'notify.retry': call(noParams).returns<{ count: number }>(),
};
