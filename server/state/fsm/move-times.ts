/**
 * Moves stored wall clock times by a step of the servers' clock, so that the durations that count from them
 * stay the same.
 */
import type { FieldList } from '../../../proto/schema/field-list.ts';
import type { StepOf } from './change.ts';

/** Says for each wall clock time in a row whether it moves. */
export type Times<Row> = FieldList<Row, `${string}WallMs`>;

/** Returns a copy of plain data in which the fields in `times` are moved, at any depth. */
export function withMovedTimes<Row>(row: Row, stepOf: StepOf, times: NoInfer<Times<Row>>): Row {
  const isTime: Readonly<Record<string, unknown>> = times;
  const moved = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map(moved);
    const fields = Object.entries(value).map(([name, field]) => [
      name,
      isTime[name] === true && Number.isFinite(field) ? field + stepOf(field) : moved(field),
    ]);
    return Object.fromEntries(fields);
  };
  return moved(row) as Row;
}

/** Replaces each row of a table with the result of `withMovedTimes`. */
export function moveTimes<Key, Row>(rows: Map<Key, Row>, stepOf: StepOf, times: NoInfer<Times<Row>>): void {
  for (const [key, row] of rows) rows.set(key, withMovedTimes(row, stepOf, times));
}
