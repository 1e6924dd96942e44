/**
 * Tells subscribers of the warnings about the servers. Like `warning-sender.ts`, this must work while the
 * notification task is stuck.
 */

import { everything } from '../../../proto/schema/affected.ts';
import type { ProblemEvidence } from '../../../proto/schema/event.ts';
import type { NotifyConfig } from '../../../proto/schema/notify/config.ts';
import {
  endWithoutProblem,
  subscriberUpdateOf,
  suppressedText,
} from '../../notify/decide/subscribers/event-content.ts';
import { plainTitle } from '../../notify/word/render.ts';
import { openWarnings, type ServerWarning } from '../../state/fsm/cluster/server-warnings.ts';
import type { SubscriberUpdate } from '../../state/fsm/notify/subscriber-updates.ts';
import { delayLeftMs, namesOf, serverProblem } from '../../state/fsm/problems/servers.ts';
import { plannedOf } from '../../state/fsm/silences/planned-suppression.ts';
import type { State } from '../../state/fsm/state.ts';
import { warningContent } from './warning-sender.ts';

/** Returns what subscribers do not know yet about the warnings at `wallMs` (Unix milliseconds). */
export function warningUpdates(
  state: Readonly<State>,
  config: NotifyConfig | null,
  wallMs: number,
): SubscriberUpdate[] {
  const titleOf = (warning: ServerWarning, isEnd: boolean) =>
    plainTitle(undefined, warningContent(state, config, warning, isEnd, wallMs));
  const current = openWarnings(state).flatMap((warning) => {
    const problem = serverProblem(state, warning, wallMs);
    const planned = plannedForWarning(state, warning, wallMs);
    const suppressed = planned === null ? '' : suppressedText(problem, planned);
    const alert = subscriberUpdateOf(`alert ${problem.id}`, problem, problem.severity);
    // This warning stands for all remote hosts, and receivers get it whatever their routes are.
    if (warning.kind === 'remote') alert.subject!.Evidence.Affects = [everything];
    return [
      subscriberUpdateOf(`problem ${problem.id}`, problem, problem.severity, suppressed),
      ...(delayLeftMs(warning, wallMs) > 0 ? [] : [{ ...alert, Title: titleOf(warning, false) }]),
    ];
  });
  const ends: SubscriberUpdate[] = [];
  for (const [name, { Evidence, Output }] of state.announced) {
    const { Kind, ID } = Evidence as ProblemEvidence;
    if (Kind !== 'server' || current.some((each) => each.name === name)) continue;
    const ended = name.startsWith('alert ') ? state.serverWarnings.get(Number(ID)) : undefined;
    ends.push({
      ...endWithoutProblem(name, `No longer applies: ${Output}`),
      ...(ended && { Title: titleOf(ended, true) }),
    });
  }
  const isKnown = ({ name, Suppressed }: SubscriberUpdate) => {
    const known = state.announced.get(name);
    return known?.Suppressed === Suppressed && known.Offset > state.lostHistory.offset;
  };
  return [...ends, ...current.filter((each) => !isKnown(each))];
}

/**
 * Returns the silence or maintenance that suppresses the warning, or null. Only warnings about a server's
 * host (a voter is down, a disk is nearly full) can be suppressed. Otherwise maintenance on the leader's host
 * would also hide the warning that notifications are failing.
 */
export function plannedForWarning(
  state: Readonly<State>,
  warning: Pick<ServerWarning, 'kind' | 'node' | 'subject'>,
  wallMs: number,
) {
  const isAboutHost = warning.kind === 'voter' || warning.kind === 'disk';
  return isAboutHost ? plannedOf(state, { ...namesOf(warning), labels: {} }, wallMs) : null;
}
