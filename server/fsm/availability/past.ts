/**
 * The part of a track that no longer changes, in little memory. It has every period, so that the days of any time zone can be added up.
 * When there are too many, the busiest UTC days keep only their totals.
 */
import { z } from 'zod';
import { decode, encode } from '../../../proto/codec.ts';
import { someBytes } from '../../../proto/schema/command.ts';
import { joined, measure, noTotals, type Period, statuses, sum, type Totals } from './periods.ts';
import { dayMs, keptFromRecordedMs, type RecordTime, wallOf } from './time.ts';

/** Beyond the first number, periods are reduced to the second. A day keeps two: its totals, and the period that crosses midnight. */
const periodsMax = 1_100;
const reducedMax = 900;
/** These stay, for the history of the last hours. */
const newestKept = 90;

const totalKeys = Object.keys(noTotals()) as Array<keyof Totals>;
const startBytes = 8;
const flapping = statuses.indexOf('flapping');

export const packedPast = z
  .object({
    /** For each period a double: its start times 8, plus the index of its status. It ends where the next one or the recent part begins. */
    starts: someBytes.refine(({ length }) => length > 0 && length % startBytes === 0),
    /** The encoded totals of the `flapping` periods; null without one. */
    totals: someBytes.nullable(),
  })
  .readonly()
  .refine(({ starts, totals }) => {
    const all = unpacked(starts);
    const rows = totals === null ? [] : decode(totals);
    const count = all.filter((start) => indexOf(start) === flapping).length;
    return (
      all.every(Number.isSafeInteger) &&
      Array.isArray(rows) &&
      rows.length === count &&
      rows.every(isTotalsRow)
    );
  }, 'the periods of a track are damaged')
  .nullable();
export type Past = z.infer<typeof packedPast>;

/** `untilRecordedMs` is the end of the last period. */
export function pastPeriods(past: Past, untilRecordedMs: number): Period[] {
  if (past === null) return [];
  const rows = past.totals === null ? [] : (decode(past.totals) as number[][]);
  let row = 0;
  return unpacked(past.starts).map((start, at, starts) => {
    const next = starts[at + 1];
    return {
      fromMs: timeOf(start),
      untilMs: next === undefined ? untilRecordedMs : timeOf(next),
      status: statuses[indexOf(start)]!,
      totals: indexOf(start) === flapping ? totalsOf(rows[row++]!) : undefined,
    };
  });
}

/** Appends periods, none of them `flapping`. */
export function withPeriods(past: Past, periods: readonly Period[], time: RecordTime): Past {
  const known = past?.starts ?? new Uint8Array();
  const [last] = unpacked(known.subarray(-startBytes));
  const isContinued = last !== undefined && statuses[indexOf(last)] === periods[0]?.status;
  const added = periods.slice(isContinued ? 1 : 0);
  if (added.length === 0) return past;
  const longer = { starts: packed(added, known), totals: past?.totals ?? null };
  if (longer.starts.length <= periodsMax * startBytes) return longer;
  return pastOf(pastPeriods(longer, periods.at(-1)!.untilMs), time);
}

/** Drops what is too old, and reduces the rest if it is too much. */
export function pastOf(all: readonly Period[], time: RecordTime): Past {
  const keptRecordedMs = keptFromRecordedMs(time);
  // An incident that is open at the start needs its earlier periods to be measured.
  const kept = measure(joined(all)).filter(({ untilMs }) => untilMs > keptRecordedMs);
  const periods = kept.length <= reducedMax ? kept : reduced(kept, time);
  if (periods.length === 0) return null;
  const rows = periods.flatMap(({ status, totals }) =>
    status === 'flapping' ? [totalKeys.map((key) => totals[key])] : [],
  );
  // A copy, because the codec returns a part of a larger buffer.
  return { starts: packed(periods), totals: rows.length === 0 ? null : new Uint8Array(encode(rows)) };
}

function reduced(periods: ReturnType<typeof measure>, time: RecordTime): typeof periods {
  const dayOf = (atRecordedMs: number) => Math.floor(wallOf(time, atRecordedMs) / dayMs);
  // Neighbors that are wholly within the same day.
  const groups: Array<{ readonly day: number | null; periods: typeof periods }> = [];
  for (const [at, period] of periods.entries()) {
    const first = dayOf(period.fromMs);
    const day = at < periods.length - newestKept && first === dayOf(period.untilMs - 1) ? first : null;
    if (day === null || groups.at(-1)?.day !== day) groups.push({ day, periods: [] });
    groups.at(-1)!.periods.push(period);
  }
  let count = periods.length;
  for (const group of groups.toSorted((a, b) => b.periods.length - a.periods.length)) {
    if (count <= reducedMax || group.periods.length === 1) break;
    count -= group.periods.length - 1;
    const [{ fromMs }, { untilMs }] = [group.periods[0]!, group.periods.at(-1)!];
    const { totals } = sum(group.periods, fromMs, untilMs);
    group.periods = [{ fromMs, untilMs, status: 'flapping', totals }];
  }
  // There are more only if long gaps have kept more than the promised days.
  return groups.flatMap((group) => group.periods).slice(-reducedMax);
}

/** Copies what a snapshot has brought: its bytes are parts of a much larger buffer. */
export function loadedPast(past: Past): Past {
  return past && { starts: new Uint8Array(past.starts), totals: past.totals && new Uint8Array(past.totals) };
}

function packed(periods: readonly Period[], before: Uint8Array = new Uint8Array()): Uint8Array {
  const bytes = new Uint8Array(before.length + periods.length * startBytes);
  bytes.set(before);
  const view = new DataView(bytes.buffer, before.length);
  for (const [at, { fromMs, status }] of periods.entries())
    view.setFloat64(at * startBytes, fromMs * 8 + statuses.indexOf(status));
  return bytes;
}

function unpacked(bytes: Uint8Array): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const starts: number[] = [];
  for (let at = 0; at + startBytes <= bytes.length; at += startBytes) starts.push(view.getFloat64(at));
  return starts;
}

function isTotalsRow(row: unknown): boolean {
  return Array.isArray(row) && row.length === totalKeys.length && row.every(Number.isSafeInteger);
}

function timeOf(start: number): number {
  return Math.floor(start / 8);
}

function indexOf(start: number): number {
  return start - timeOf(start) * 8;
}

function totalsOf(row: readonly number[]): Totals {
  const totals = noTotals();
  for (const [at, key] of totalKeys.entries()) totals[key] = row[at]!;
  return totals;
}
