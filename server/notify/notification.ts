/** What a receiver is given, and what it answers. The core in this folder decides, the files in `receivers/` send. */
import type { DeliveryResult } from '../../proto/schema/rpc/notify.ts';

/** The state of one node, service or check in a notification. */
export interface Alert {
  readonly node: string;
  /** Service id; '' for a node or a check of a node. */
  readonly service: string;
  /** For a whole service, `node` and `check` are ''. */
  readonly serviceName?: string | undefined;
  /** Check id; '' for a node. */
  readonly check: string;
  /** Name of the check for people; '' for a node. */
  readonly name: string;
  /** Status of a check (`critical`, `warning`, `stale`, `passing`) or state of a node (`failed`, `left`, `alive`). */
  readonly status: string;
  /** Output of the check. For a node, one sentence: why it was declared failed or, after its return, why it was gone. */
  readonly output: string;
  /** Start of the problem, Unix milliseconds. */
  readonly sinceWallMs: number;
  /** End of the problem, Unix milliseconds; null while it lasts. */
  readonly resolvedWallMs: number | null;
  /** Labels of the check, and `datacenter`. */
  readonly labels: Readonly<Record<string, string>>;
  /** Offset of the event in the event log. */
  readonly offset: number;
}

export const notificationKinds = [
  'firing',
  /** The problem lasts, and `repeat` has passed. */
  'repeat',
  /** Some problems of a group have ended, and others last. `alerts` has those that ended. */
  'partly_resolved',
  'resolved',
  /** A check changes its status too often. */
  'flapping',
  'steady',
  /** The problem was acknowledged; `note` has the name. */
  'acknowledged',
  /** A large share of the nodes or checks failed at once. */
  'outage',
  /** Replaces notifications that have waited for a receiver that people read. `alerts` has the last state of each. */
  'summary',
  /** This server has no quorum: sent without Raft. */
  'quorum_lost',
  'quorum_back',
  /** `rollcall notify test` */
  'test',
] as const;
export type NotificationKind = (typeof notificationKinds)[number];

export interface Notification {
  /**
   * Idempotency key from log id, receiver, incident and number. All attempts to send one notification have the same key, also
   * those of another leader.
   */
  readonly key: string;
  readonly receiver: string;
  /** The same for all notifications about one problem, from its start to `resolved`. */
  readonly incident: string;
  /** 1, 2, 3 … within the incident. */
  readonly number: number;
  readonly kind: NotificationKind;
  readonly severity: 'critical' | 'warning' | 'info';
  /** One line: what and where. */
  readonly title: string;
  /** What, where, since when, the output and the cause. */
  readonly text: string;
  /** The first alerts of the group, at most `alertsMax`. */
  readonly alerts: readonly Alert[];
  /** Number of alerts in the group, also those that `alerts` leaves out. */
  readonly total: number;
  /** Who has acknowledged it, what an outage concerns (`datacenter dc1`), or the server that reports on the quorum. */
  readonly note?: string;
  /** Lines about the cause, or about what still fails. */
  readonly context?: string;
  /** With `partly_resolved`: what still fails. */
  readonly open?: Pick<Notification, 'title' | 'text' | 'severity' | 'alerts' | 'total'>;
  /** Address of the page about it; '' if `page_url` is not set. */
  readonly url: string;
  /** Address that acknowledges the incident; '' if `page_url` is not set or there is nothing to acknowledge. */
  readonly ackUrl: string;
  /** Mail addresses that have got it in earlier attempts. */
  readonly accepted?: readonly string[];
}

/** Maximum number of alerts that a notification lists. */
export const alertsMax = 20;

export type { DeliveryResult };

export interface Receiver {
  readonly name: string;
  /**
   * The receiver keeps alerts in memory only (Alertmanager): while an incident lasts, its newest notification is sent again
   * at this interval, under the same key. Milliseconds.
   */
  readonly refreshMs?: number;
  /** With `refreshMs`: how long `resolved` is sent again as well, in milliseconds. */
  readonly refreshResolvedMs?: number;
  /** The receiver groups alerts itself (Alertmanager): each alert is its own incident, whatever `group` says. */
  readonly ungrouped?: true;
  /** Sends one notification. Always resolves; ends early when the signal is aborted. */
  send(notification: Notification, signal: AbortSignal): Promise<DeliveryResult>;
}
