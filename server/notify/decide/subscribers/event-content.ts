/** Builds the fields of the events that tell subscribers of a problem. */

import type { Dependency } from '../../../../proto/schema/check-labels.ts';
import type { ProblemEvidence } from '../../../../proto/schema/event.ts';
import { isHostDependency } from '../../../../proto/schema/kubernetes-nodes.ts';
import { severitySinceWallMs } from '../../../../proto/schema/problem-json.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { withoutMiddle } from '../../../../proto/text/shorten.ts';
import { durationText } from '../../../../proto/time/duration.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { causeLine } from '../../../../proto/wording/check-output.ts';
import { problemSentence } from '../../../../proto/wording/problem-sentence.ts';
import { uplinkRemark } from '../../../../proto/wording/uplink-doubt.ts';
import type { SubscriberUpdate } from '../../../state/fsm/notify/subscriber-updates.ts';
import { mayStateDurations } from '../../../state/fsm/unconfirmed-stop.ts';
import { spansLoss } from '../lost-history.ts';
import type { Suppression } from '../reasons/reason.ts';
import type { Pass } from '../reconcile/pass.ts';

/** Announces that the problem has the severity `To`. */
export function subscriberUpdateOf(
  name: string,
  problem: Problem,
  To: Problem['severity'],
  Suppressed = '',
): SubscriberUpdate {
  const ObservedAt = isoTime(Math.max(problem.reopenedWallMs ?? 0, severitySinceWallMs(problem, To)));
  return { name, subject: namesOf(problem), To, Output: outputOf(problem, problem), Suppressed, ObservedAt };
}

/**
 * Announces the end of a failure. Its stated length counts from `sinceWallMs` (Unix milliseconds), without
 * `healthyMs`.
 */
export function endOf(
  { input, now }: Pass,
  name: string,
  problem: Problem,
  { sinceWallMs, healthyMs = 0 }: Pick<Problem, 'sinceWallMs' | 'healthyMs'>,
): SubscriberUpdate {
  // An alert also ends when its problem continues as a warning.
  const { ended } = problem;
  const downMs =
    ended !== null && mayStateDurations(input.state, now.wallMs) && !spansLoss(input.state, problem)
      ? ended.atWallMs - sinceWallMs - healthyMs
      : 0;
  const Output = outputOf(problem, ended ?? problem, downMs);
  return {
    name,
    subject: namesOf(problem),
    To: 'passing',
    Output,
    Suppressed: '',
    ObservedAt: ended === null ? '' : isoTime(ended.atWallMs),
  };
}

/** Announces the end of a problem that the servers no longer store. */
export function endWithoutProblem(
  name: string,
  Output = 'The servers no longer have this problem.',
): SubscriberUpdate {
  return { name, subject: null, To: 'passing', Output, Suppressed: '', ObservedAt: '' };
}

/** Returns a text such as `maintenance: new disk` or `parent: node router-1`. */
export function suppressedText({ node }: Problem, { kind, reason, parent }: Suppression): string {
  const dependency = parent?.dependency;
  if (dependency === undefined) return `${kind}: ${reason}`;
  // Name the entry of `depends_on` and not the root cause behind it, which the reader of the event may not be
  // allowed to see. A token for a whole service may not even read what its instances depend on.
  return `parent: ${node === '' ? 'something that its instances depend on' : dependencyText(dependency, node)}`;
}

function dependencyText({ node, service, check }: Dependency, ownNode: string): string {
  if (service !== '') return node === '' ? `service ${service}` : `service ${service} on ${node}`;
  return check === '' || isHostDependency({ node, service, check })
    ? `node ${node}`
    : `check ${check} on ${node || ownNode}`;
}

/** Maximum number of characters that an event takes from the output of a check. */
const detailLengthMax = 400;

/**
 * Returns a sentence about the problem and one line of the output, such as
 * `blog: home is critical. HTTP 503`.
 */
function outputOf(
  problem: Problem,
  { status, output }: Pick<Problem, 'status' | 'output'>,
  downMs = 0,
): string {
  // The other lines are long, and for a whole service they name nodes that the reader may not be allowed to
  // see.
  const detail = causeLine(output);
  // Some warnings of the servers are about the whole cluster and have no node.
  const names = problem.kind === 'server' && problem.node === '' ? { ...problem, node: 'servers' } : problem;
  const sentence = problemSentence({ ...names, checkName: problem.checkName || problem.check }, status);
  const after = downMs > 0 ? ` after ${durationText(downMs)}` : '';
  const remark = uplinkRemark([problem], problem.ended !== null);
  return `${sentence}${after}${remark && ` (${remark})`}. ${withoutMiddle(detail, detailLengthMax)}`.trimEnd();
}

/** The fields that say what a problem is about. */
function namesOf({ id, kind, node, service, serviceName, check, sinceWallMs, tags, labels }: Problem) {
  // A whole service has the tags and labels of one of its instances, which a token for the service alone may
  // not read.
  const Evidence: ProblemEvidence = {
    ID: id,
    Kind: kind,
    Since: isoTime(sinceWallMs),
    Tags: kind === 'service' ? [] : [...tags],
    Labels: kind === 'service' ? {} : labels,
  };
  return { Node: node, Service: service, ServiceName: serviceName, Check: check, Evidence };
}
