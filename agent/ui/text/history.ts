/** Uptime by day from the history of a check, node or service. */
import type { Availability } from '../../../proto/schema/status-page.ts';

/** What the histories of checks, nodes and services have in common. */
export interface Timeline {
  readonly Until: string;
  readonly Spans: readonly Span[];
}
type Span = Availability['Spans'][number];

export const daysShown = 30;

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Day extends Period {
  /** Length of the periods with a known status. */
  readonly knownMs: number;
  readonly upMs: number;
  /** Length of the failures; warnings are neither up nor down. */
  readonly downMs: number;
}

/** From 0 to 1; null if nothing is known about these days. */
export function uptimeOf(days: readonly Day[]): number | null {
  const sum = (part: 'knownMs' | 'upMs') => days.reduce((total, day) => total + day[part], 0);
  return sum('knownMs') === 0 ? null : sum('upMs') / sum('knownMs');
}

/** Statuses that count as up, as in `/v1/events/history`. A degraded service has a healthy instance. */
const upStatuses = new Set(['passing', 'alive', 'degraded']);
const unknownStatuses = new Set(['', 'pending']);
const downStatuses = new Set(['critical', 'stale', 'failed']);

export function periodOf({ From, To }: Span, { Until }: Timeline): Period {
  return { fromMs: Date.parse(From), toMs: Date.parse(To === '' ? Until : To) };
}

/** Days of the local time zone, oldest first; the last one is today. */
export function uptimeByDay(history: Timeline, days: number): Day[] {
  const untilMs = Date.parse(history.Until);
  const spans = history.Spans.map((span) => ({ status: span.Status, ...periodOf(span, history) }));
  return Array.from({ length: days }, (_, at) => {
    const start = new Date(untilMs);
    start.setHours(0, 0, 0, 0);
    start.setDate(start.getDate() - (days - 1 - at));
    const end = new Date(start);
    end.setDate(end.getDate() + 1);
    const period = { fromMs: start.getTime(), toMs: Math.min(untilMs, end.getTime()) };
    let upMs = 0;
    let knownMs = 0;
    let downMs = 0;
    for (const { status, fromMs, toMs } of spans) {
      if (unknownStatuses.has(status)) continue;
      const lengthMs = Math.max(0, Math.min(toMs, period.toMs) - Math.max(fromMs, period.fromMs));
      knownMs += lengthMs;
      if (upStatuses.has(status)) upMs += lengthMs;
      if (downStatuses.has(status)) downMs += lengthMs;
    }
    return { ...period, knownMs, upMs, downMs };
  });
}

/** A check has no results while its node is failed, although the catalog keeps its last status. These times become unknown. */
export function withoutNodeFailures(check: Timeline, node: Timeline): Timeline {
  const changes = [check, node]
    .flatMap((of) => of.Spans.map((span) => ({ of, ...span })))
    .sort((a, b) => Date.parse(a.From) - Date.parse(b.From));
  const spans: Span[] = [];
  let status = '';
  let isFailed = false;
  for (const { of, Status, From } of changes) {
    if (of === check) status = Status;
    else isFailed = Status === 'failed';
    const last = spans.at(-1);
    const shown = isFailed ? '' : status;
    if (shown === (last?.Status ?? '')) continue;
    if (last !== undefined) last.To = From;
    spans.push({ Status: shown, From, To: '' });
  }
  return { Until: check.Until, Spans: spans };
}
