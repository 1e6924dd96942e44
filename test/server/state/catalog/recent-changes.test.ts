import { expect, test } from 'vitest';
import { Indexes } from '../../../../server/state/catalog/indexes.ts';
import { changesMax } from '../../../../server/state/catalog/recent-changes.ts';

test('changed keys are unknown, not incomplete, when changes were dropped or had no key', () => {
  const indexes = new Indexes();
  const after = (index: number) => indexes.keysChangedAfter(['web'], index);
  indexes.change('web', 1, true, 'a');
  indexes.change('web', 2, true, 'c');
  indexes.change('web', 2, true, 'b');
  expect([0, 1, 2].map(after)).toEqual([['a', 'b', 'c'], ['b', 'c'], []]);
  for (let count = 1; count < changesMax; count++) indexes.change('other', 3, true, 'x');
  expect([1, 2].map(after)).toEqual([null, []]);
  indexes.change('web', 4, true, 'd');
  expect([1, 2].map(after)).toEqual([null, ['d']]);
  indexes.change('web', 5);
  indexes.change('web', 6, true, 'e');
  expect([4, 5].map(after)).toEqual([null, ['e']]);
  indexes.changeAll(7);
  expect(after(6)).toBeNull();
});
