import { expect, expectTypeOf, test } from 'vitest';
import { type Times, withMovedTimes } from '../../../../server/state/fsm/move-times.ts';

interface Row {
  readonly due: number;
  readonly sinceWallMs: number;
  readonly past: ReadonlyArray<{ readonly atWallMs?: number | null }>;
}

test('only the list decides which fields move, at any depth', () => {
  const row: Row = { due: 1, sinceWallMs: 2, past: [{ atWallMs: 3 }, { atWallMs: null }, {}] };
  expect(withMovedTimes(row, () => 10, { due: true, sinceWallMs: false, atWallMs: true })).toStrictEqual({
    due: 11,
    sinceWallMs: 2,
    past: [{ atWallMs: 13 }, { atWallMs: null }, {}],
  });
});

test('the type check finds a forgotten time, and one that was renamed', () => {
  expectTypeOf({ sinceWallMs: true, atWallMs: true }).toExtend<Times<Row>>();
  expectTypeOf({ sinceWallMs: true }).not.toExtend<Times<Row>>();
  expectTypeOf<keyof Times<Row>>().toEqualTypeOf<'due' | 'sinceWallMs' | 'past' | 'atWallMs'>();
});
