/**
 * The states of an alert that a receiver has been told of, and the function that changes them. Before its
 * first notification, an alert is pending (see `pending.ts`). `new-alert.ts` then creates it as `firing` or
 * `flapping`.
 *
 * | state | what has happened | what the receiver is told next |
 * | --- | --- | --- |
 * | `firing` | The problem is as the receiver knows it. | a reminder, or that somebody has acknowledged it |
 * | `flapping` | The receiver was told that the check flaps. | after a minute of failing, that it now keeps failing |
 * | `acknowledged` | The receiver was told of an acknowledgement. | the problem again, if the acknowledgement ends |
 * | `worsened` | The warning has become critical. | a new critical alert, which is pending like any other |
 * | `improved` | The critical problem has become a warning. | that it is a warning now; it is then `firing` |
 * | `recovered` | The problem has ended. | its end, unless it fails again while that end waits |
 * | `replaced` | Another incident has taken the problem over. | for a program, the end of this alert |
 *
 * The end of a flapping alert waits until its problem is steady, and that of a warning of the default route
 * waits 15 minutes. See `incidents/follow-up-times.ts`.
 */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import type { Pass } from '../reconcile/pass.ts';
import { toldWarning } from './warnings.ts';

export type AlertState =
  'firing' | 'flapping' | 'acknowledged' | 'worsened' | 'improved' | 'recovered' | 'replaced';

export function stateOf({ key, severity, current, flapping, isAcknowledged }: ToldAlert): AlertState {
  if (key === '') return 'replaced';
  if (current === null) return 'recovered';
  if (current !== severity) return current === 'critical' ? 'worsened' : 'improved';
  if (flapping === 'yes') return 'flapping';
  return isAcknowledged ? 'acknowledged' : 'firing';
}

export type AlertChange =
  /** The problem now has the severity `current`, which is null after its end. */
  | { readonly kind: 'problem changed'; readonly current: Severity | null; readonly details: AlertDetails }
  /** The receiver was told in another incident that this warning has become critical. */
  | { readonly kind: 'moved'; readonly isForPeople: boolean }
  /** The acknowledgement has ended, and the receiver pages only for a new incident, as PagerDuty does. */
  | { readonly kind: 'must page again' }
  /**
   * A notification has listed the alert. If the alert was `improved`, the receiver now knows of the warning.
   */
  | { readonly kind: 'listed' }
  | { readonly kind: 'told that it keeps failing' }
  | { readonly kind: 'told of the acknowledgement' };

/** What notifications show of an alert, and the problem that it follows. These fields decide no state. */
export type AlertDetails = Pick<ToldAlert, 'problem' | 'alert' | 'earlierHealthyMs'>;

/**
 * Returns the alert after a change. No other function changes the state of an alert. If a problem must be
 * told again, as after an acknowledgement has ended, a new pending alert takes the place of this one.
 */
export function nextAlert(pass: Pass, receiver: string, told: ToldAlert, change: AlertChange): ToldAlert {
  const { clusterMs, wallMs } = pass.now;
  switch (change.kind) {
    case 'problem changed': {
      const next = { ...told, ...change.details, current: change.current };
      // An alert that fails again keeps its mark, because its receiver must still hear that it keeps failing.
      if (told.flapping !== 'no' && isOver(next) && pass.flapPhase(told) === 'no') next.flapping = 'no';
      return isOver(next) === isOver(told) ? next : { ...next, changedClusterMs: clusterMs };
    }
    case 'moved':
      // A chat would show the end of the warning in green, right after the critical message. So only programs
      // get that end. Without its key, this alert does not keep the next warning of the check from being
      // told.
      return { ...told, key: '', problem: '', notifiesEnd: told.notifiesEnd && !change.isForPeople };
    case 'must page again': {
      const alert = { ...told.alert, resolvedWallMs: wallMs };
      return { ...told, key: '', problem: '', current: null, flapping: 'no', alert };
    }
    case 'listed': {
      if (stateOf(told) !== 'improved') return told;
      const problem = problemOf(pass, told);
      const warning = { ...toldWarning(pass, problem, receiver), improvedClusterMs: told.changedClusterMs };
      const next = { ...told, severity: 'warning', flapping: 'no', warning } as const;
      // The acknowledgement was about the critical problem. It can end only if the problem says when it has
      // improved, which is optional in the stored row.
      if (problem.improvedOffset === undefined) return next;
      return { ...next, isAcknowledged: false, notifiedOffset: problem.improvedOffset };
    }
    case 'told that it keeps failing':
      return { ...told, flapping: 'lasting' };
    case 'told of the acknowledgement': {
      const commented = pass.commentsFor(problemOf(pass, told), receiver).at(-1);
      return { ...told, isAcknowledged: true, ...(commented && { commentOffset: commented.offset }) };
    }
  }
}

/** Whether the problem of the alert is open, with any severity. False for `recovered` and `replaced`. */
export function isOpen({ current }: ToldAlert): boolean {
  return current !== null;
}

/**
 * Whether the failure that the receiver was told of has ended. A critical failure also ends with a warning.
 */
export function isOver({ severity, current }: Pick<ToldAlert, 'severity' | 'current'>): boolean {
  return current === null || (severity === 'critical' && current === 'warning');
}

/** Returns the problem of an alert that `isOpen`. The problem of any other alert may have been deleted. */
export function problemOf(pass: Pass, told: ToldAlert): Problem {
  return pass.problem(told.problem)!;
}

/**
 * Whether a check or node that fails again before its recovery was told continues as the same alert. That is
 * so in a group, while it is flapping, and while the end of its warning waits.
 */
export function continuesWithNextProblem({ kind }: Pick<Incident, 'kind'>, told: ToldAlert): boolean {
  return kind !== 'single' || told.flapping !== 'no' || (told.warning?.endsAfterMs ?? 0) > 0;
}
