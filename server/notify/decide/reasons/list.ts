/**
 * The reasons why a notification has to wait. The leader, `rollcall notify explain` and the lists of problems
 * all read this list. "Why a notification waits" in docs/internals/architecture.md has the same names
 * and order.
 */

import type { Severity } from '../../../../proto/schema/notify/config.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { never } from '../../now.ts';
import type { Pass } from '../reconcile/pass.ts';
import type { Recipient } from '../routing/routing.ts';
import type { Question, Suppression, Wait } from './reason.ts';
import {
  failedParent,
  recheck,
  silenceOrMaintenance,
  startPeriod,
  suppressedCauses,
  unconfirmed,
} from './suppressions.ts';
import {
  acknowledged,
  causeIsTold,
  escalation,
  furtherFinding,
  mayBeStopping,
  noInstances,
  noRoute,
  parentRecovery,
  parentVerdict,
  routeDelay,
  suppressedUntilGone,
} from './waits.ts';

interface Reason {
  readonly name: string;
  /** For a reason that applies to all receivers. The first one that applies decides. */
  suppression?(pass: Pass, problem: Problem): Suppression | null;
  /** For a reason that applies to one receiver. The one that waits longest decides. */
  wait?(pass: Pass, question: Question): Wait | null;
}

export const reasons: readonly Reason[] = [
  { name: 'unconfirmed', suppression: unconfirmed },
  { name: 'silence_or_maintenance', suppression: silenceOrMaintenance },
  { name: 'parent', suppression: failedParent },
  { name: 'start_period', suppression: startPeriod },
  { name: 'recheck', suppression: recheck },
  { name: 'suppressed_causes', suppression: suppressedCauses },
  { name: 'no_route', wait: noRoute },
  { name: 'suppressed_until_gone', wait: suppressedUntilGone },
  { name: 'further_finding', wait: furtherFinding },
  { name: 'acknowledged', wait: acknowledged },
  { name: 'cause', wait: causeIsTold },
  { name: 'no_instances', wait: noInstances },
  { name: 'delay', wait: routeDelay },
  { name: 'parent_verdict', wait: parentVerdict },
  { name: 'stopping', wait: mayBeStopping },
  { name: 'parent_recovery', wait: parentRecovery },
  { name: 'escalation', wait: escalation },
];

/**
 * Returns the first suppression that applies, or null. Call it through `Pass.suppression`, which remembers
 * it.
 */
export function suppressionOf(pass: Pass, problem: Problem): Suppression | null {
  for (const reason of reasons) {
    const found = reason.suppression?.(pass, problem);
    if (found) return found;
  }
  return null;
}

/**
 * Returns the reason that makes the receiver wait longest, with its name. The alert is due if that wait is
 * over. `recipient` is undefined if no route selects the receiver. `pass.record` must have the problem's
 * current record.
 */
export function longestWait(
  pass: Pass,
  problem: Problem,
  severity: Severity,
  recipient: Recipient | undefined,
): Wait & { readonly name: string } {
  const suppression = pass.suppression(problem);
  if (suppression !== null)
    return { name: suppression.kind, untilClusterMs: never, why: () => suppression.reason };
  // `no_route` ends the loop, so the later reasons always have a recipient.
  const question = { problem, severity, recipient: recipient! };
  let longest: (Wait & { name: string }) | undefined;
  for (const { name, wait } of reasons) {
    const found = wait?.(pass, question);
    if (!found) continue;
    if (longest === undefined || found.untilClusterMs > longest.untilClusterMs) longest = { name, ...found };
    if (found.isFinal || found.untilClusterMs === never) break;
  }
  // `delay` always has an answer.
  return longest!;
}
