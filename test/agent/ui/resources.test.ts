import { expect, test } from 'vitest';
import type { ApiValue } from '../../../agent/api/http/ui/check-values-schemas.ts';
import { readingsOf, shownCheck } from '../../../agent/ui/text/resources.ts';

function value(Name: string, amount: number, atSeconds = 600): ApiValue {
  return {
    Name,
    Unit: '%',
    Warning: '85',
    Critical: '95',
    Last: amount,
    Periods: [{ StepSeconds: 60, Points: [[atSeconds, 0, amount / 2, amount]] }],
  };
}

test('each file system of the last run has its highest value, the fullest first', () => {
  const values = [
    value('', 100),
    value('/ used', 40),
    value('/ inodes', 5),
    value('/my mail used', 10),
    value('/my mail inodes', 90),
    value('/gone used', 99, 540),
  ];
  expect(readingsOf(values)).toMatchObject([
    { label: '/my mail inodes', amount: 90, tone: 'warn' },
    { label: '/', amount: 40, tone: 'good' },
  ]);
});

test('a run that has measured nothing has no readings', () => {
  expect(readingsOf([value('', 10), value('used', 40, 540)])).toEqual([]);
});

test.each([
  ['data', 'passing', 'host-disks'],
  ['data', 'critical', 'data'],
  ['host-disks:/var', 'critical', 'host-disks'],
])('if the first check %s is %s, the page shows %s', (ID, Status, shown) => {
  expect(
    shownCheck([
      { ID, Status },
      { ID: 'host-disks', Status: 'passing' },
    ]).ID,
  ).toBe(shown);
});
