/** What the reasons of `list.ts` are asked, and what they answer. */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { HoldingRoot } from '../../../state/fsm/causes/held-back.ts';
import type { SuppressionKind } from '../../../state/fsm/notify/problem-records.ts';
import type { Recipient } from '../routing/routing.ts';

/**
 * The answer of a reason that applies to all receivers. It has no time, because it lasts until the state
 * changes. A suppressed problem gets no reminders either, but a receiver that was told of it still hears of
 * its end.
 */
export interface Suppression {
  readonly kind: SuppressionKind;
  /** The reason in words, such as `router-1 is down`. */
  readonly reason: string;
  /** The root that holds the problem back. Set only for the kind `parent`. */
  readonly parent?: HoldingRoot;
  /** Set if the suppression has ended, and lasts only until the check has a new result. */
  readonly isRechecking?: true;
  /** Set while the problem gets time to recover: the name of the parent that is back, or '' if it is unknown. */
  readonly returnedParent?: string;
}

/** May this receiver be told that the problem has this severity? */
export interface Question {
  readonly problem: Problem;
  /** Worse than `problem.severity` if the problem has improved before the receiver was told. */
  readonly severity: Severity;
  /** The receiver, and the route that notifies it soonest at this hour. */
  readonly recipient: Recipient;
}

/** The answer of a reason that applies to one receiver. */
export interface Wait {
  /** `never` if waiting alone leads to no notification. A time in the past holds nothing back. */
  readonly untilClusterMs: number;
  /**
   * Returns the reason in words. `who` is a sentence about the receivers that wait for it, such as
   * `ops will be told in 2 s, boss in 15 min`, and `names` has only their names.
   */
  why(who: string, names: string): string;
  /** Set if the later reasons of the list do not apply. */
  readonly isFinal?: true;
}
