/**
 * The types of notifications and of receivers (destinations such as Slack or PagerDuty). The code in this
 * folder decides what to send, and the files in `deliver/receivers/` send it.
 */

import type { Endpoint } from '../../proto/runtime/host.ts';
import type { NotifyConfig } from '../../proto/schema/notify/config.ts';
import type { ReceiverConfig } from '../../proto/schema/notify/receivers.ts';
import type { DeliveryResult } from '../../proto/schema/rpc/notify.ts';
import type { NodeFacts } from '../../proto/wording/problem-title.ts';
import type { Alert, NotificationKind } from '../state/fsm/notify/notifications.ts';

export { eventLogReceiver } from '../state/fsm/notify/fields.ts';
export type { Alert, NotificationKind };

/** An alert with the facts that are looked up when its notification is sent. They are not stored. */
export type ShownAlert = Alert & NodeFacts & { readonly isSinceEstimated?: boolean };

export type Phase = 'firing' | 'acknowledged' | 'resolved';

const phases: Readonly<Record<NotificationKind, Phase>> = {
  firing: 'firing',
  repeat: 'firing',
  partly_resolved: 'firing',
  flapping: 'firing',
  summary: 'firing',
  outage: 'firing',
  quorum_lost: 'firing',
  restored: 'firing',
  test: 'firing',
  acknowledged: 'acknowledged',
  resolved: 'resolved',
  steady: 'resolved',
  quorum_back: 'resolved',
};

/**
 * Returns the state of the incident after such a notification, for receivers that track incidents, such as
 * PagerDuty.
 */
export function phaseOf(kind: NotificationKind): Phase {
  return phases[kind];
}

export interface Notification {
  /**
   * Idempotency key, built from the id of the event log, the receiver, the incident and `number`. All
   * attempts to send one notification use the same key, even after a change of leader.
   */
  readonly key: string;
  readonly receiver: string;
  /**
   * Id of the incident. All notifications about one problem share this id, from the first one to `resolved`.
   */
  readonly incident: string;
  /** Sequence number of this notification among the notifications of its incident: 1, 2, 3 … */
  readonly number: number;
  readonly kind: NotificationKind;
  readonly severity: 'critical' | 'warning' | 'info';
  /** One line that says what happened and where. */
  readonly title: string;
  /** Body of the message: the cause, then the time, and then further details. */
  readonly text: string;
  /**
   * The nodes, services and checks that this notification is about. Only the first `alertsMax` are listed.
   */
  readonly alerts: readonly ShownAlert[];
  /** Total number of alerts that this notification covers, including those that `alerts` leaves out. */
  readonly total: number;
  /**
   * A detail that depends on `kind`: the person who acknowledged the problem, the scope of an outage
   * (`datacenter dc1`), or the server that reports on the quorum.
   */
  readonly note?: string;
  /** Additional lines of text that name the cause, or what is still failing. */
  readonly context?: string;
  /**
   * Describes the problems that are still open when some of the problems that were notified together have
   * ended. Set only for the kind `partly_resolved`.
   */
  readonly open?: Pick<Notification, 'title' | 'text' | 'severity' | 'alerts' | 'total'>;
  /** Link to the web page about the problem; '' if `page_url` is not set. */
  readonly url: string;
  /**
   * URL with which a person can acknowledge the incident; '' if `page_url` is not set or there is nothing to
   * acknowledge.
   */
  readonly ackUrl: string;
  /** `notify.timezone`, for the templates that a receiver fills in itself. Default: UTC. */
  readonly timezone?: string | undefined;
  /** Mail addresses for which the mail server already accepted this notification in an earlier attempt. */
  readonly accepted?: readonly string[];
  /** See `QueuedNotification.informedPlaces`. */
  readonly informedPlaces?: readonly string[] | undefined;
}

/** Maximum number of alerts that a notification lists. */
export const alertsMax = 20;

export type { DeliveryResult };

export interface Receiver {
  readonly name: string;
  /**
   * Interval in milliseconds at which the newest notification of an open incident is sent again, with the
   * same key. Set for receivers that keep alerts only in memory (Alertmanager).
   */
  readonly refreshMs?: number;
  /** See `placesOf`. Empty while this server cannot read the receiver's secrets. Default: those of its settings. */
  readonly places?: readonly string[] | undefined;
  /** Returns the server to which the receiver sends, or undefined for a program. */
  peer?(): Endpoint | undefined;
  /** How long the `resolved` notification keeps being sent again every `refreshMs`, in milliseconds. */
  readonly refreshResolvedMs?: number;
  /**
   * Sends one notification. The promise never rejects, and resolves early when the AbortSignal is aborted.
   */
  send(notification: Notification, signal: AbortSignal): Promise<DeliveryResult>;
}

/**
 * The properties of a receiver that a pass needs. `refreshMs` and `refreshResolvedMs` are
 * explained in the `Receiver` interface.
 */
export interface ReceiverTraits {
  readonly name: string;
  /** Hash of the receiver's destination, such as its URL. Used to recognize a receiver that was renamed. */
  readonly destination?: string;
  readonly places?: Receiver['places'];
  /** Interval at which open incidents are sent again; null if the receiver does not need that. */
  readonly refreshMs: number | null;
  readonly refreshResolvedMs: number;
  /**
   * Whether the receiver groups alerts itself (Alertmanager). Each alert then becomes its own incident,
   * regardless of the route's `group`.
   */
  readonly ungrouped: boolean;
  /**
   * Whether people read this receiver's messages (chat, mail, ntfy). A long queue of them becomes a summary.
   */
  readonly isForPeople: boolean;
  /** Whether the receiver gets everything. Any other may be a customer's, and gets no comments. */
  readonly isGeneral?: boolean;
  /** Whether the receiver never pages again for an incident once it was acknowledged (PagerDuty). */
  readonly staysAcknowledged?: boolean;
  /** Whether the receiver ignores the end of an incident whose start it has not got (PagerDuty). */
  readonly needsStart?: boolean;
  /** Once this many notifications are queued for the receiver, rollcall combines notifications into one. */
  readonly waitingMax: number;
}

/** The functions that the agent provides to its server for sending notifications. */
export interface NotifyPorts {
  /** Returns the current notification settings; null if the configuration has no `notify` section. */
  config(): NotifyConfig | null;
  /**
   * Creates a receiver from its configuration. Called once for each receiver after an election or a reload.
   */
  makeReceiver(config: ReceiverConfig): Promise<Receiver>;
  /** Sends a GET request. Rejects when the answer is not 2xx. */
  ping(url: string): Promise<void>;
  /** See `NotifyRules.peers`. Default: none. */
  peers?(): Promise<readonly Endpoint[]>;
}
