/**
 * Compares the timeline and the uptime with what has happened around the absences of the servers. It imports
 * nothing of rollcall, so that it cannot share a bug with it.
 */
import { type Violation, Violations } from '../../checkers/violations.ts';
import { type Absence, type Observed, type Span, type Subject, subjects } from './history.ts';

const rules = {
  timeline: 'the timeline has the times at which things happened',
  uptime: 'the uptime agrees with what happened in an absence of the servers',
};

export function judgeAbsences(absences: readonly Absence[], observed: Observed): Violation[] {
  const violations = new Violations();
  for (const absence of absences)
    for (const subject of subjects) {
      const add = (rule: string) => (text: string) =>
        violations.add(
          rule,
          `around the absence from ${absence.fromS} s to ${absence.toS} s, ${subject.name} ${text}`,
        );
      judgeUptime(absence, subject, observed, add(rules.uptime));
      for (let instance = 0; instance < subject.instances; instance++)
        judgeTimeline(absence, subject, instance, observed, add(rules.timeline));
      if (subject.kind === 'service')
        judgeTimeline(absence, subject, undefined, observed, add(rules.timeline));
    }
  return violations.list;
}

function contains({ fromS, toS }: Span, atS: number): boolean {
  return fromS < atS && atS < toS;
}

/** Returns the time in which at least `count` of the failures last, which all overlap. */
function overlapOf(failures: readonly Span[], count: number): Span | undefined {
  const fromS = failures.map((each) => each.fromS).sort((a, b) => a - b)[count - 1];
  const toS = failures.map((each) => each.toS).sort((a, b) => b - a)[count - 1];
  return fromS === undefined || toS === undefined ? undefined : { fromS, toS };
}

function judgeUptime(
  absence: Absence,
  subject: Subject,
  { uptime }: Observed,
  add: (text: string) => void,
): void {
  const failures = absence.failures.filter((each) => each.subject === subject);
  const down = overlapOf(failures, subject.instances);
  const changesS = [absence, ...failures].flatMap(({ fromS, toS }) => [fromS, toS]);
  for (const atS of changesS.flatMap((changeS) => [changeS - 0.5, changeS + 0.5])) {
    const { status = '' } = uptime.get(subject.name)!.findLast(({ fromS }) => fromS <= atS) ?? {};
    const isDown = down !== undefined && contains(down, atS);
    const lastsS = [down?.fromS, down?.toS].filter((endS) => endS !== undefined && !contains(absence, endS));
    // The leader learns only of the last change of a website, and of none that only the server checks.
    const endsNeeded = { service: 0, website: 1, 'website of the server': 2 }[subject.kind];
    const hasRecovered = down !== undefined && contains(absence, down.toS) && down.toS < atS;
    const isKnown = !contains(absence, atS) || ((isDown || hasRecovered) && lastsS.length >= endsNeeded);
    const isRight = (status === 'critical') === isDown && status !== '';
    if (!isRight && (isKnown || status !== ''))
      add(`${isDown ? 'is down' : 'works'} at ${atS} s, but counts as ${status || 'unknown'}`);
  }
}

function judgeTimeline(
  absence: Absence,
  subject: Subject,
  instance: number | undefined,
  { timeline }: Observed,
  add: (text: string) => void,
): void {
  const isWhole = instance === undefined;
  const failures = absence.failures.filter(
    (each) => each.subject === subject && (isWhole || each.instance === instance),
  );
  const truth = overlapOf(failures, isWhole ? subject.instances - (subject.minPassing ?? 1) + 1 : 1);
  const around = { fromS: absence.fromS - 900, toS: absence.toS + 1_500 };
  const shown = timeline.filter(
    (each) => each.name === subject.name && each.instance === instance && contains(around, each.atS),
  );
  const isInside = ({ fromS, toS }: Span): boolean => contains(absence, fromS) && contains(absence, toS);
  // Only the problem of an agent's check is reconstructed if it is over before the servers return.
  const isReconstructed = subject.kind === 'service' && !isWhole;
  if (shown.length === 0 && (truth === undefined || (isInside(truth) && !isReconstructed))) return;
  const shownOf = (atS: number): number =>
    subject.kind === 'website of the server' && contains(absence, atS) ? absence.toS : atS;
  const expectedS = truth === undefined ? [] : [shownOf(truth.fromS), shownOf(truth.toS)];
  // The problem of a service counts only the instances that are down according to the reports so far. With
  // `min_passing`, another instance can take the place of one that has recovered in the absence.
  const isHandedOver =
    isWhole &&
    subject.minPassing !== undefined &&
    failures.some(({ fromS }) => contains(absence, fromS)) &&
    failures.some(({ toS }) => contains(absence, toS));
  const mayMove = (atS: number, at: number): boolean =>
    isHandedOver &&
    (at === 0 || failures.some(isInside)) &&
    [atS, expectedS[at]!].every((eachS) => contains(absence, eachS)) &&
    expectedS[0]! <= atS &&
    atS <= expectedS[1]!;
  const fits = ({ atS, isEnd }: (typeof shown)[number], at: number): boolean =>
    isEnd === (at === 1) && (atS === expectedS[at] || mayMove(atS, at));
  const what = isWhole ? 'as a whole' : `number ${instance}`;
  if (shown.length !== expectedS.length || !shown.every(fits))
    add(`${what} has a problem at [${expectedS}], but the timeline says [${shown.map(({ atS }) => atS)}]`);
  for (const { atS, isMarkedLate } of isWhole ? shown : [])
    if (isMarkedLate !== contains(absence, atS))
      add(`${what} is ${isMarkedLate ? '' : 'not '}marked as late at ${atS} s`);
}
