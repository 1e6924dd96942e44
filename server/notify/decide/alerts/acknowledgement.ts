/**
 * Decides which acknowledgements still apply to a problem, and which routes they stop.
 *
 * The comment of an acknowledgement goes only to the receivers that get everything.
 */

import { receiversIn } from '../../../../proto/schema/notify/routes.ts';
import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import type { Incident, ToldAlert } from '../../../state/fsm/notify/incidents.ts';
import {
  type Acknowledgement,
  type AckTarget,
  releasedOffset,
  storedAcknowledgements,
} from '../../../state/fsm/problems/acknowledgements.ts';
import type { State } from '../../../state/fsm/state.ts';
import type { Recipient } from '../routing/routing.ts';

/**
 * Returns the acknowledgements of the problem and of the incidents that contain it. An acknowledgement ends
 * when the severity changes. It also ends when the check or node recovers and fails again, unless it is
 * flapping or the end of its warning was not told yet, when a warning is told with a further finding, when
 * a stale check turns out to be down, when somebody releases the problem, and when history is lost.
 */
export function acknowledgementsOf(
  { acknowledgements, lostHistory }: Readonly<State>,
  problem: Problem,
  entries: ReadonlyArray<{ readonly incident: Pick<Incident, 'id' | 'receiver'>; readonly told: ToldAlert }>,
  isFlapping: (told: ToldAlert) => boolean,
): Acknowledgement[] {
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
    (problem.downOffset ?? 0) - 1,
    releasedOffset({ acknowledgements }, problem.key),
    // One receiver has been told again of a failure that lasted, while the group of another may still wait.
    ...flapping.map(({ told }) =>
      told.flapping === 'lasting' && !told.isAcknowledged ? told.notifiedOffset : 0,
    ),
    ...warnings.map(({ told }) => (told.warning!.addedClusterMs === null ? 0 : told.notifiedOffset)),
  );
  const of = (target: Partial<AckTarget>, afterOffset = 0) =>
    storedAcknowledgements({ acknowledgements }, { incident: '', node: '', check: '', ...target }).filter(
      ({ offset }) => offset >= fromOffset && offset > Math.max(afterOffset, endedOffset),
    );
  return [
    ...of({ incident: problem.id }),
    ...of({ node: problem.node, check: problem.check }),
    ...entries.flatMap(({ incident: { id, receiver }, told }) => [
      ...of({ incident: id }, told.notifiedOffset),
      ...of({ incident: id, receiver }, told.notifiedOffset),
    ]),
  ];
}

/** Returns the acknowledgements of a service's causes that stop their routes for every cause. */
export function sharedByAll(ofCauses: readonly Acknowledgement[][]): Acknowledgement[] {
  const isShared = (receiver: string | undefined) =>
    ofCauses.every((all) => all.some((each) => each.receiver === undefined || each.receiver === receiver));
  return [...Map.groupBy(ofCauses.flat(), ({ receiver }) => receiver)].flatMap(([receiver, all]) =>
    isShared(receiver) ? all : [],
  );
}

/** Returns the newest acknowledgement of each person, or the newest with a comment. The oldest comes first. */
export function oneForEachPerson(all: readonly Acknowledgement[]): Acknowledgement[] {
  const byPerson = Map.groupBy(all, ({ by, receiver }) => `${receiver ?? ''}/${by}`);
  return [...byPerson.values()].map((own) => leadingOf(own)!).sort((a, b) => a.offset - b.offset);
}

/** Returns the acknowledgement with the newest comment, or else the newest one. */
export function leadingOf(all: readonly Acknowledgement[]): Acknowledgement | undefined {
  const sorted = all.toSorted((a, b) => b.offset - a.offset);
  return sorted.find(({ comment }) => comment !== undefined) ?? sorted[0];
}

/**
 * Whether an acknowledgement stops the route of a recipient. One that is limited to a receiver stops the
 * written routes that name it. All receivers share the default routes, so there it stops only that receiver.
 */
export function stops({ receiver }: Pick<Acknowledgement, 'receiver'>, recipient: Recipient): boolean {
  if (receiver === undefined || receiver === recipient.receiver) return true;
  return recipient.route.nameable === undefined && receiversIn([recipient.route]).includes(receiver);
}

/** Leaves out the stopped routes of each receiver that has another route, which then decides alone. */
export function withoutStopped(
  recipients: readonly Recipient[],
  acknowledgements: readonly Acknowledgement[],
): readonly Recipient[] {
  const going = recipients.filter((each) => !acknowledgements.some((given) => stops(given, each)));
  if (going.length === 0 || going.length === recipients.length) return recipients;
  return recipients.filter(
    (each) => going.includes(each) || !going.some(({ receiver }) => receiver === each.receiver),
  );
}
