/**
 * What the model remembers about one receiver and one subject. Points in time are seconds since the start of
 * the history.
 */
import type { Route } from './history.ts';
import { never } from './subject.ts';

/** The last message of an open incident, not counting reminders. */
interface LastMessage {
  readonly severity: 'warning' | 'critical';
  /** The kind of the message, such as `firing` or `flapping`. */
  readonly kind: string;
}

export class ReceiverView {
  // What the receiver was told.

  /** The incidents in which the receiver believes that the subject is failing, by incident id. */
  readonly openIncidents = new Map<string, LastMessage>();
  /** How many messages have reported a failure of the subject, not counting reminders. */
  failureMessages = 0;
  /** When the receiver last got any message about the subject. */
  lastMessageS = never;
  /** When a message last arrived for an incident in which the subject was critical. */
  lastKnownCriticalS = never;

  // What the receiver should be told.

  /** The last second in which a message about a failure was allowed. */
  lastAllowedS = never;
  /**
   * The last second in which rollcall had a reason to hold back news of a failure, such as a silence or the
   * `delay` of the route.
   */
  lastExcusedS = 0;
  /** The most that any route so far could add by grouping: its `group_wait` plus its `group_interval`. */
  groupDelayS = 0;
  /** The critical failure that the receiver has to learn of, or null if there is none. */
  owed: OwedFailure | null = null;

  believesCritical(): boolean {
    for (const { severity } of this.openIncidents.values()) if (severity === 'critical') return true;
    return false;
  }
}

/** A critical failure that nothing suppresses. Short breaks do not end it. */
export interface OwedFailure {
  /** The route that sends the failure to the receiver. With another route, the waiting time begins again. */
  readonly route: Route;
  readonly firstS: number;
  lastS: number;
  /** The seconds of failure from `firstS` to `lastS`, without the breaks. */
  durationS: number;
}
