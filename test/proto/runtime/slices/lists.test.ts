import { expect, test } from 'vitest';
import { filterSliced, mapSliced, sortSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';

const items = Array.from({ length: 5_001 }, (_, at) => at);
const isOdd = (item: number) => item % 2 === 1;
const byRest = (a: number, b: number) => (a % 37) - (b % 37);

test.each([
  ['map', () => mapSliced(items, String), items.map(String)],
  ['filter', () => filterSliced(items, isOdd), items.filter(isOdd)],
  ['sort', () => sortSliced(items, byRest), items.toSorted(byRest)],
])('%s pauses, and has the result of the array method', (_name, work, expected) => {
  expect([...work()].length).toBeGreaterThan(10);
  expect(runAtOnce<unknown>(work())).toEqual(expected);
});
