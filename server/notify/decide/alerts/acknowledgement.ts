/**
 * Decides whether an acknowledgement still applies to a problem.
 *
 * The comment of an acknowledgement goes only to the receivers that get everything.
 */

import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/table.ts';
import {
  type Acknowledgement,
  ackKey,
  releasedOffset,
} from '../../../state/fsm/problems/acknowledgements.ts';
import type { State } from '../../../state/fsm/state.ts';

/**
 * Returns the acknowledgement of the problem, or of an incident that contains it, or null if there is none.
 * Of several, it is the one with the newest comment. An acknowledgement ends when the severity changes. It also ends
 * when the check or node recovers and fails again, unless it is flapping or the end of its warning was not
 * told yet, when a warning is told with a further finding, when somebody releases the problem, and when
 * history is lost.
 */
export function acknowledgementOf(
  { acknowledgements, lostHistory }: Readonly<State>,
  problem: Problem,
  entries: ReadonlyArray<{ readonly incident: Pick<Incident, 'id'>; readonly told: ToldAlert }>,
  isFlapping: (told: ToldAlert) => boolean,
): Acknowledgement | null {
  if (acknowledgements.size === 0) return null;
  const flapping = entries.filter(
    ({ told }) =>
      told.flapping !== 'no' &&
      // Acknowledging a flapping check covers its further short failures, but not a later failure that
      // persists.
      isFlapping(told) &&
      (told.severity === 'critical' || problem.severity === 'warning'),
  );
  const warnings = entries.filter(({ told }) => told.warning && problem.severity === 'warning');
  const { improvedOffset = 0 } = problem;
  // An acknowledgement from before the problem improved may have been about its critical time.
  const lasting = warnings.filter(
    ({ told }) =>
      told.warning!.endsAfterMs > 0 && (told.isAcknowledged || told.notifiedOffset >= improvedOffset),
  );
  const fromOffset = Math.min(
    Math.max(problem.severityOffset, improvedOffset),
    ...[...flapping, ...lasting].map(({ told }) => told.notifiedOffset + 1),
  );
  const endedOffset = Math.max(
    lostHistory.offset,
    releasedOffset({ acknowledgements }, problem.key),
    // One receiver has been told again of a failure that lasted, while the group of another may still wait.
    ...flapping.map(({ told }) =>
      told.flapping === 'lasting' && !told.isAcknowledged ? told.notifiedOffset : 0,
    ),
    ...warnings.map(({ told }) => (told.warning!.addedClusterMs === null ? 0 : told.notifiedOffset)),
  );
  const by = (key: string, afterOffset = 0) => {
    const found = acknowledgements.get(key);
    return found !== undefined &&
      found.offset >= fromOffset &&
      found.offset > Math.max(afterOffset, endedOffset)
      ? [found]
      : [];
  };
  const found = [
    by(problem.id),
    by(ackKey({ incident: '', node: problem.node, check: problem.check })),
    ...entries.map(({ incident, told }) => by(incident.id, told.notifiedOffset)),
  ].flat();
  return newestComment(found) ?? found[0] ?? null;
}

export function newestComment(all: readonly Acknowledgement[]): Acknowledgement | undefined {
  return all.filter(({ comment }) => comment !== undefined).sort((a, b) => b.offset - a.offset)[0];
}
