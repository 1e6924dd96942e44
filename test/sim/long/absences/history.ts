/** Draws what fails around the absences of the servers. All times are seconds since everything was healthy. */
import { SeededRandom } from '../../machine/random.ts';
import { dayS } from '../../model/truth.ts';

export interface Span {
  readonly fromS: number;
  readonly toS: number;
}

export interface Subject {
  readonly name: string;
  /** A website `of the server` is checked only by the server's own agent, so nobody sees it in an absence. */
  readonly kind: 'service' | 'website' | 'website of the server';
  readonly instances: number;
  readonly minPassing?: number;
}

export const subjects: readonly Subject[] = [
  { name: 'db', kind: 'service', instances: 1 },
  { name: 'shop', kind: 'service', instances: 3 },
  { name: 'queue', kind: 'service', instances: 3, minPassing: 2 },
  { name: 'blog', kind: 'website', instances: 1 },
  { name: 'wiki', kind: 'website of the server', instances: 1 },
];

export interface Failure extends Span {
  readonly subject: Subject;
  readonly instance: number;
}

export interface Absence extends Span {
  /** Otherwise some servers keep running, but are too few to elect a leader. */
  readonly areAllStopped: boolean;
  /** Each begins before the absence or in its first half, and ends in its second half or after it. */
  readonly failures: readonly Failure[];
  /** The order in which the agents of the instances report afterwards. */
  readonly reporters: readonly number[];
}

export function randomAbsences(seed: number | string, days: number): Absence[] {
  const random = new SeededRandom(`absences ${seed}`);
  const absences: Absence[] = [];
  for (
    let fromS = dayS / 2;
    fromS < days * dayS;
    fromS = absences.at(-1)!.toS + random.int(3_600, 4 * dayS)
  ) {
    // Minutes are as likely as hours and days.
    const halfS = Math.round(30 * (dayS / 30) ** random.unit());
    const toS = fromS + 2 * halfS;
    const distanceS = (): number => (random.chance(0.5) ? random.int(10, 600) : -random.int(10, halfS - 10));
    const failures = subjects.flatMap((subject) =>
      Array.from({ length: subject.instances }, (_, instance) => ({
        subject,
        instance,
        fromS: fromS - distanceS(),
        toS: toS + distanceS(),
      })).filter(() => random.chance(0.85)),
    );
    const turns = [0, 1, 2].map(() => random.unit());
    const reporters = [0, 1, 2].sort((a, b) => turns[a]! - turns[b]!);
    absences.push({ fromS, toS, areAllStopped: random.chance(0.5), failures, reporters });
  }
  return absences;
}

/** What could be seen of rollcall from outside. */
export interface Observed {
  /** The beginnings and ends of problems. `instance` is undefined for a whole service. */
  readonly timeline: ReadonlyArray<{
    readonly name: string;
    readonly instance: number | undefined;
    readonly isEnd: boolean;
    readonly atS: number;
    readonly isMarkedLate: boolean;
  }>;
  /** By name, the status from each second on; '' is unknown. */
  readonly uptime: ReadonlyMap<string, ReadonlyArray<{ readonly fromS: number; readonly status: string }>>;
}
