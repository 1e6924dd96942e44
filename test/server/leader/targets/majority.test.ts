import { expect, test } from 'vitest';
import { type AgentResult, majorityOf } from '../../../../server/leader/targets/majority.ts';

/**
 * A capital letter is a confirmed result, a small one a first result. `.` runs without a result, `?` has not
 * reported, `x` refuses.
 */
const reported: Readonly<Record<string, AgentResult>> = {
  P: { status: 'passing', isConfirmed: true },
  W: { status: 'warning', isConfirmed: true },
  C: { status: 'critical', isConfirmed: true },
  p: { status: 'passing', isConfirmed: false },
  c: { status: 'critical', isConfirmed: false },
  '.': { status: 'pending', isConfirmed: false },
  x: { status: 'refused', isConfirmed: true },
  s: { status: 'stale', isConfirmed: true },
};
const majority = (current: string, letters: string) =>
  majorityOf(
    current,
    [...letters].map((letter) => reported[letter]),
  );

test.each([
  ['passing', 'CPP', 'passing'],
  ['passing', 'CCP', 'critical'],
  ['critical', 'CCP', 'critical'],
  ['critical', 'CPP', 'passing'],
  ['passing', 'CWP', 'warning'],
  ['passing', 'C', 'critical'],
  ['passing', 'CCCPP', 'critical'],
  ['passing', 'C??', 'passing'],
  ['passing', 'C..', 'passing'],
  ['passing', 'CC?', 'critical'],
  ['critical', 'P.?', 'critical'],
  ['critical', 'PP.', 'passing'],
  ['pending', 'P..', 'pending'],
  ['pending', 'PC.', 'pending'],
  ['pending', 'c', 'pending'],
  ['pending', 'C', 'critical'],
  ['stale', 'cc.', 'critical'],
  ['passing', 'Ccc', 'passing'],
  ['critical', 'pPC', 'critical'],
  ['passing', 'Cxx', 'critical'],
  ['passing', 'Csx', 'critical'],
])('a check that is %s and has the results %s is %s, without a tie', (current, letters, status) => {
  expect(majority(current, letters)).toMatchObject({ status, isTie: false, isChecked: true });
});

test.each([
  ['passing', 'CP', 'passing'],
  ['critical', 'CP', 'critical'],
  ['pending', 'CP', 'pending'],
  ['passing', 'CCPP', 'passing'],
  ['passing', 'CPx', 'passing'],
  // Neither agent sees it passing.
  ['passing', 'CW', 'warning'],
])('a check that is %s and has the tie %s is %s', (current, letters, status) => {
  expect(majority(current, letters)).toMatchObject({ status, isTie: true });
});

test.each(['', '?', 'xx', 's?x'])('with the results "%s" no agent checks', (letters) => {
  expect(majority('passing', letters)).toMatchObject({ status: 'passing', isChecked: false });
});
