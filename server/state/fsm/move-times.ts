/**
 * Moves stored wall clock times by a step of the servers' clock, so that the durations that count from them
 * stay the same.
 */
import type { StepOf } from './change.ts';

/** Returns a copy of plain data in which each number whose name ends in `WallMs` is moved, at any depth. */
export function withMovedTimes<Value>(value: Value, stepOf: StepOf): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withMovedTimes(item, stepOf)) as Value;
  const fields = Object.entries(value).map(([name, field]) => [
    name,
    name.endsWith('WallMs') && Number.isFinite(field) ? field + stepOf(field) : withMovedTimes(field, stepOf),
  ]);
  return Object.fromEntries(fields);
}

/** Replaces each row of a table with the result of `withMovedTimes`. */
export function moveTimes<Key, Row>(rows: Map<Key, Row>, stepOf: StepOf): void {
  for (const [key, row] of rows) rows.set(key, withMovedTimes(row, stepOf));
}
