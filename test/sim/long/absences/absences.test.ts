import { expect, test } from 'vitest';
import { randomAbsences } from './history.ts';
import { judgeAbsences } from './judge.ts';
import { playAbsences } from './play.ts';

test.each([1, 2])('the timeline and the uptime are true across the absences of seed %i', (seed) => {
  const absences = randomAbsences(seed, 30);
  const observed = playAbsences(absences);
  expect(observed.timeline.filter(({ isMarkedLate }) => isMarkedLate).length).toBeGreaterThan(0);
  expect(judgeAbsences(absences, observed)).toEqual([]);
});
