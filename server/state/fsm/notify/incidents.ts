/** The rows that say what each receiver was told of each problem. They are stored by incident. */

import * as z from 'zod';
import { count } from '../table.ts';
import { alertFields, findings, list, number, severity, text } from './fields.ts';
import { receipt } from './receipts.ts';

/**
 * What one receiver was told of one problem. The alert stays in its incident until its end has been told.
 * `server/notify/decide/alerts/states.ts` names its states.
 */
const toldAlert = z.object({
  /** Key that identifies the failing node, check or service. `problem` below is the id of its problem. */
  key: text,
  problem: text,
  /**
   * The number of the incident's notification that reports this failure. `deliveryOf` says what has become of it.
   * Without a number, the receiver has the alert already.
   */
  number: count.optional(),
  /** What notifications show of the alert. */
  alert: z.object(alertFields),
  /**
   * The part of `alert.healthyMs` that lies before the start of `problem`. It is set when the alert
   * continues with a new problem, as a flapping check does. It is negative if the alert leaves out earlier
   * failures of `problem`.
   */
  earlierHealthyMs: number.optional(),
  /** The severity with which this failure was notified to the receiver. */
  severity,
  /** The severity that the problem has now; null once it has recovered. */
  current: severity.nullable(),
  /**
   * Cluster time at which the failure last ended or began again, in milliseconds. A critical failure also
   * ends with a warning.
   */
  changedClusterMs: number,
  /**
   * Cluster time at which the failure was notified. `notifiedOffset` is the offset of the newest event at
   * that time.
   */
  notifiedClusterMs: number,
  notifiedOffset: count,
  /** Whether the receiver was told that someone has acknowledged the problem. */
  isAcknowledged: z.boolean(),
  /** The `offset` of the newest acknowledgement whose comment the receiver was told. */
  commentOffset: count.optional(),
  /**
   * What the receiver was told: that the problem is flapping, or with `lasting`, that it keeps failing. In both
   * cases, short recoveries are not told while the problem flaps.
   */
  flapping: z.enum(['no', 'yes', 'lasting']),
  /**
   * Whether the receiver is told when the problem ends. This is the `resolved` setting of the route that
   * notified the failure.
   */
  notifiesEnd: z.boolean(),
  /** Set if the receiver was last told of a warning. */
  warning: z
    .object({
      /** How long the check must pass before the end of the warning is told. */
      endsAfterMs: number,
      /** What the receiver was told of. */
      findings,
      /** When the receiver was last told of a further finding; null if never. */
      addedClusterMs: number.nullable(),
      /** Set if a critical problem has improved to this warning: when it did. */
      improvedClusterMs: number.optional(),
    })
    .optional(),
});
export type ToldAlert = Readonly<z.infer<typeof toldAlert>>;

/**
 * An incident: the alerts that one receiver was told of under one id. It is created with its
 * first notification.
 */
export const incident = z.object({
  id: text,
  receiver: text,
  /** Name of the queue that keeps this incident's notifications in order. See `QueuedNotification.lane`. */
  lane: text,
  /**
   * How the incident groups problems. `single` holds one problem. `group` holds the problems that have the
   * same values in the fields that the route's `group` setting lists. `combined` holds many problems that
   * began at about the same time.
   */
  kind: z.enum(['single', 'group', 'combined']),
  /** Scope of the outage that the incident reports, such as `datacenter dc1`; '' if it is not an outage. */
  scope: text,
  hasEnded: z.boolean(),
  /** Number of the incident's newest notification, counted from 1. */
  number: count,
  /** Cluster time at which the newest notification was created, in milliseconds. */
  notifiedClusterMs: number,
  alerts: list(toldAlert),
  /** The receiver's answers. Once it is stored, only `NotifyBatch.receipts` changes it. */
  receipt: receipt.optional(),
});
export type Incident = Readonly<z.infer<typeof incident>>;
/** An incident without its alerts. */
export type IncidentHead = Omit<Incident, 'alerts'>;

/**
 * An incident in the command `notify.store`. A number stands for the alert at that position in the stored
 * incident.
 */
export const writtenIncident = incident.extend({
  alerts: list(z.union([count, toldAlert])),
});
export type WrittenIncident = Readonly<z.infer<typeof writtenIncident>>;

/** Whether the receiver has read of the incident's problem only in a warning about the servers. */
export function isOnlyNamed({ number }: IncidentHead): boolean {
  return number === 0;
}

/** Returns `RECEIVER/ID`, the key of an incident. */
export function nameOf({ receiver, id }: Pick<Incident, 'receiver' | 'id'>): string {
  return `${receiver}/${id}`;
}
