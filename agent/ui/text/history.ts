/** Types and calculations for the status histories and daily uptime of checks, nodes and services. */
import type { Availability } from '../../../proto/schema/status-page.ts';
import { Calendar } from '../../../proto/time/period.ts';
import { browserZone } from './plans.ts';

/** What the histories of checks, nodes and services have in common. */
export interface Timeline {
  readonly Until: string;
  readonly Spans: readonly Span[];
}
type Span = Availability['Spans'][number];

export const daysShown = 30;

/** The periods that a person can choose, each with the step of the measured values that its chart shows. */
export const ranges = [
  { name: '2 hours', hours: 2, stepSeconds: 60 },
  { name: '24 hours', hours: 24, stepSeconds: 600 },
  { name: '7 days', hours: 7 * 24, stepSeconds: 3_600 },
  { name: '30 days', hours: 30 * 24, stepSeconds: 3_600 },
  { name: '1 year', hours: 365 * 24, stepSeconds: 86_400 },
] as const;
export type Range = (typeof ranges)[number];
/** The history of a check comes from the event log, which does not keep a year. */
export const checkRanges = ranges.filter(({ hours }) => hours <= daysShown * 24);

export interface Period {
  readonly fromWallMs: number;
  readonly toWallMs: number;
}

/**
 * The uptime figures of one day. For services and nodes, the servers compute them. Only checks have
 * `WarningSeconds`, which count as neither up nor down.
 */
export type Day = Availability['Days'][number] & { readonly WarningSeconds?: number };

/** Returns the uptime over these days as a share from 0 to 1, or null if nothing is known about them. */
export function uptimeOf(days: readonly Day[]): number | null {
  const sum = (part: 'UpSeconds' | 'DownSeconds' | 'WarningSeconds') =>
    days.reduce((total, day) => total + (day[part] ?? 0), 0);
  const known = sum('UpSeconds') + sum('DownSeconds') + sum('WarningSeconds');
  return known === 0 ? null : sum('UpSeconds') / known;
}

/** Counts as the report does: an outage goes on through unknown time and maintenance, until something passes. */
export function countOutages(spans: readonly Span[]): number {
  const isDown = (status = '') => ['critical', 'failed', 'stale'].includes(status);
  const known = spans
    .map(({ Status }) => Status)
    .filter((each) => isDown(each) || /^(passing|warning|degraded|alive|flapping)$/.test(each));
  return known.filter((status, at) => isDown(status) && !isDown(known[at - 1])).length;
}

export function periodOf({ From, To }: Span, { Until }: Timeline): Period {
  return { fromWallMs: Date.parse(From), toWallMs: Date.parse(To === '' ? Until : To) };
}

/**
 * Computes a check's daily uptime from its history, by days of the local time zone. The oldest day is first,
 * and today is last.
 */
export function daysOfCheck(history: Timeline, days: number): Day[] {
  const calendar = new Calendar(browserZone);
  const untilWallMs = Date.parse(history.Until);
  const spans = history.Spans.map((span) => ({ status: span.Status, ...periodOf(span, history) }));
  const starts = calendar.dayStarts(calendar.dayStart(untilWallMs, 1 - days), untilWallMs + 1);
  return starts.map((startWallMs, at) => {
    const endWallMs = starts[at + 1] ?? untilWallMs;
    const seconds = (...statuses: string[]) =>
      spans
        .filter(({ status }) => statuses.includes(status))
        .reduce(
          (sum, { fromWallMs, toWallMs }) =>
            sum + Math.max(0, Math.min(toWallMs, endWallMs) - Math.max(fromWallMs, startWallMs)),
          0,
        ) / 1_000;
    return {
      Date: calendar.date(startWallMs),
      UpSeconds: seconds('passing'),
      WarningSeconds: seconds('warning'),
      DownSeconds: seconds('critical', 'stale'),
      MaintenanceSeconds: 0,
      UnknownSeconds: seconds('pending', 'unknown'),
      Estimated: false,
    };
  });
}
