/** The rows of the notifications that wait, were given up, or were sent last. */

import * as z from 'zod';
import type { ShapeOf } from '../../../../proto/schema/bounded.ts';
import type { ResultCause } from '../../../../proto/schema/result-cause.ts';
import type { NotificationResult } from '../../../../proto/schema/rpc/notify.ts';
import { alertFields, list, number, text } from './fields.ts';

/** The state of one node, service or check in a notification. */
export interface Alert {
  readonly node: string;
  /** Service id; '' for a node or a check of a node. */
  readonly service: string;
  /** Name of the service. In an alert about a whole service, `node` and `check` are ''. */
  readonly serviceName?: string | undefined;
  /** Check id; '' for a node. */
  readonly check: string;
  /** Display name of the check; '' for a node. */
  readonly name: string;
  /**
   * Status of a check (`critical`, `warning`, `stale`, `passing`) or state of a node (`failed`, `left`,
   * `alive`).
   */
  readonly status: string;
  /**
   * Output of the check. For a node, one sentence: why it was declared failed or, after its return, why it
   * was gone.
   */
  readonly output: string;
  readonly resultCause?: ResultCause | undefined;
  /** Start of the problem, Unix milliseconds. */
  readonly sinceWallMs: number;
  /** End of the problem, Unix milliseconds; null while it lasts. */
  readonly resolvedWallMs: number | null;
  /**
   * Milliseconds since `sinceWallMs` in which the node, service or check was healthy between two failures.
   * Default: 0.
   */
  readonly healthyMs?: number | undefined;
  /**
   * True if the text must state no duration, because the servers' clock may be wrong after a boot, or history
   * was lost.
   */
  readonly isDurationUncertain?: boolean | undefined;
  /**
   * In the notification that tells that a critical problem has become a warning: for how long it was
   * critical.
   */
  readonly criticalMs?: number | undefined;
  /** For a whole service, the host under which it is listed and queued. See `hostOfProblem`. */
  readonly host?: string | undefined;
  /** Labels of the check, plus the label `datacenter`. */
  readonly labels: Readonly<Record<string, string>>;
  /** Offset of the event that this alert is based on, in the event log. */
  readonly offset: number;
}

export const notificationKinds = [
  'firing',
  /** A reminder: the problem is still open, and the route's `repeat` interval has passed. */
  'repeat',
  /**
   * Some of the problems that were notified together have ended, while others are still open. `alerts` lists
   * the problems that ended.
   */
  'partly_resolved',
  'resolved',
  /** A check changes its status too often. */
  'flapping',
  'steady',
  /** Someone has acknowledged the problem; `note` contains that person's name. */
  'acknowledged',
  /** A large share of the nodes or checks failed at once. */
  'outage',
  /**
   * One message that replaces many queued notifications. It is used only for receivers that people read, such
   * as a chat. `alerts` lists the latest state of each node and check.
   */
  'summary',
  /** The sending server cannot reach a quorum. This notification is sent without being saved in Raft. */
  'quorum_lost',
  'quorum_back',
  /** The servers have lost history. `alerts` lists all that is open for the receiver now. */
  'restored',
  /** A sample notification sent by `rollcall notify test`. */
  'test',
] as const;
export type NotificationKind = (typeof notificationKinds)[number];

/**
 * The stored form of a notification: its content, without the title and text that the templates generate from
 * it.
 */
export interface QueuedNotification {
  readonly sequence: number;
  readonly receiver: string;
  readonly incident: string;
  /**
   * Name of the sub-queue in which this notification waits. There is one sub-queue for each check or group,
   * and its notifications are sent strictly in order.
   */
  readonly lane: string;
  readonly number: number;
  /** Becomes a part of the key of the notification, unless it is 0. See `epochOf`. */
  readonly epoch?: number;
  readonly kind: NotificationKind;
  readonly severity: 'critical' | 'warning' | 'info';
  readonly alerts: readonly Alert[];
  readonly total: number;
  /** `note`, `context` and `open` mean the same as in `Notification`. */
  readonly note?: string;
  readonly context?: string;
  readonly open?: Pick<QueuedNotification, 'severity' | 'alerts' | 'total'>;
  /** True if the receiver must not get the link that acknowledges. */
  readonly hasNoAckLink?: boolean;
  /** In a summary: the open incidents for which it stands, each with the number of its newest notification. */
  readonly covers?: ReadonlyArray<readonly [incident: string, number: number]> | undefined;
  /** The places of the receiver that have got these alerts already, such as the earlier recipients of a mail. */
  readonly informedPlaces?: readonly string[] | undefined;
  /** Creation time of the notification, in Unix milliseconds. A summary has that of the oldest one in it. */
  readonly createdWallMs: number;
}

export type NewNotification = Omit<QueuedNotification, 'sequence'>;

export interface FailedNotification {
  readonly notification: QueuedNotification;
  readonly result: RecentNotification;
  /** Set if the notification is a mail that has reached some of its recipients. */
  readonly isPartlyAccepted?: true;
}

export interface RecentNotification extends NotificationResult {
  readonly sequence: number;
}

/** Whether the notification says of all open alerts of its incidents that they fail. */
export function reportsFailures({ kind }: Pick<QueuedNotification, 'kind'>): boolean {
  return ['firing', 'flapping', 'outage', 'repeat', 'summary'].includes(kind);
}

/** Returns the ids of the incidents that a notification is about, each with the notification's number there. */
export function incidentsOf({
  incident,
  number,
  covers,
}: QueuedNotification): NonNullable<QueuedNotification['covers']> {
  return covers ?? [[incident, number]];
}

const alert = z.object({ ...alertFields, criticalMs: number.optional() } satisfies ShapeOf<Alert>);

const content = { severity: z.enum(['critical', 'warning', 'info']), alerts: list(alert), total: number };
export const queuedNotification = z.object({
  sequence: number,
  receiver: text,
  incident: text,
  lane: text,
  epoch: number.exactOptional(),
  number,
  kind: z.enum(notificationKinds),
  ...content,
  note: text.exactOptional(),
  context: text.exactOptional(),
  open: z.object(content).exactOptional(),
  hasNoAckLink: z.boolean().exactOptional(),
  covers: list(z.tuple([text, number])).optional(),
  informedPlaces: list(text).optional(),
  createdWallMs: number,
} satisfies ShapeOf<QueuedNotification>);

export const recentNotification = z.object({
  atWallMs: number,
  receiver: text,
  incident: text,
  number,
  kind: text,
  title: text,
  result: z.enum(['delivered', 'failed']),
  detail: text,
  sequence: number,
} satisfies ShapeOf<RecentNotification>);

export const failedNotification = z.object({
  notification: queuedNotification,
  result: recentNotification,
  isPartlyAccepted: z.literal(true).exactOptional(),
} satisfies ShapeOf<FailedNotification>);
