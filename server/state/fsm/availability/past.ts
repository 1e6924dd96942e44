/**
 * Compact storage for the older part of a service's or node's uptime history, which no longer changes. The
 * history is a list of periods with one status each. Every period is kept, so that daily totals can be
 * computed in any time zone. When there are too many periods, the UTC days with the most periods keep only
 * their totals.
 */
import * as z from 'zod';
import { decode, encode } from '../../../../proto/encoding/codec.ts';
import { someBytes } from '../../../../proto/schema/command.ts';
import { ownBytes } from '../plain-data.ts';
import { joined, measure, noTotals, type Period, statuses, sum, type Totals } from './periods.ts';
import { dayMs, keptFromRecordedMs, type RecordTime, wallOf } from './time.ts';

/**
 * Limits the size of the uptime history of one service or node. When the history has more than `periodsMax`
 * periods, the days with the most status changes are replaced with their daily totals, until `reducedMax`
 * periods remain.
 */
const periodsMax = 1_100;
const reducedMax = 900;
/**
 * Number of the newest periods that are never reduced to daily totals, so that the history of the last hours
 * stays exact.
 */
const newestKept = 90;

const totalKeys = Object.keys(noTotals()) as Array<keyof Totals>;
const startBytes = 8;
const flapping = statuses.indexOf('flapping');

export const packedPast = z
  .object({
    /**
     * One 64-bit float for each period: its start time multiplied by 8, plus the index of its status. A
     * period ends where the next period begins. The last period ends where the recent, unpacked part of the
     * history begins.
     */
    starts: someBytes.refine(({ length }) => length > 0 && length % startBytes === 0),
    /**
     * The encoded up time, down time and interruption counts of each period with the status `flapping`. Such a
     * period replaces many status changes of one day to save space. Null if there is no such period.
     */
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

/** Unpacks the stored periods. `untilRecordedMs` is the end of the last period. */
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

/** Returns `past` with the periods appended. None of the new periods may have the status `flapping`. */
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

/**
 * Packs the periods of an uptime history for storage. Drops the periods that are older than the retention
 * time. If too many periods remain, replaces the busiest days with their totals.
 */
export function pastOf(all: readonly Period[], time: RecordTime): Past {
  const keptRecordedMs = keptFromRecordedMs(time);
  // Compute the totals before dropping old periods. An interruption may span the cutoff, and its full length can
  // only be computed with the old periods.
  const kept = measure(joined(all)).filter(({ untilMs }) => untilMs > keptRecordedMs);
  const periods = kept.length <= reducedMax ? kept : reduced(kept, time);
  if (periods.length === 0) return null;
  const rows = periods.flatMap(({ status, totals }) =>
    status === 'flapping' ? [totalKeys.map((key) => totals[key])] : [],
  );
  // Copy the encoded bytes, because the codec returns a view that would keep a larger buffer in memory.
  return { starts: packed(periods), totals: rows.length === 0 ? null : new Uint8Array(encode(rows)) };
}

function reduced(periods: ReturnType<typeof measure>, time: RecordTime): typeof periods {
  const dayOf = (atRecordedMs: number) => Math.floor(wallOf(time, atRecordedMs) / dayMs);
  // Group the consecutive periods that lie entirely within the same UTC day.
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
  // Drop the oldest periods if there are still too many. That can happen after long times without a leader,
  // which do not count toward the retention time, so that the history covers more days than usual.
  return groups.flatMap((group) => group.periods).slice(-reducedMax);
}

/** Returns a `Past` of a snapshot that keeps no larger buffer in memory. */
export function loadedPast(past: Past): Past {
  return past && { starts: ownBytes(past.starts), totals: past.totals && ownBytes(past.totals) };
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
