import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { shareFields } from '../../../../server/state/catalog/shared-values.ts';

function sharedOf(value: unknown): unknown {
  const row = { value };
  shareFields(row, ['value']);
  return row.value;
}

test('equal lists and maps become one value', () => {
  const make = () => ({ Labels: { team: 'db' }, tags: ['a', 'b'] });
  expect(sharedOf(make())).toBe(sharedOf(make()));
});

test('values that differ in any way stay apart', () => {
  const long = Array.from({ length: 200 }, () => 'tag');
  const values = [
    [],
    {},
    Object.create(null),
    { a: undefined },
    { a: null },
    { a: 1 },
    { a: '1' },
    [['a', 1]],
    { a: 1, b: 2 },
    { b: 2, a: 1 },
    ['a', 'b'],
    ['a1"b'],
    [1, 2],
    [12],
    [[1], 2],
    [[1, 2]],
    [...long, 'one'],
    [...long, 'other'],
  ];
  const textOf = (value: unknown) => inspect(value, { maxArrayLength: null });
  expect(values.map(sharedOf).map(textOf)).toEqual(values.map(textOf));
});
