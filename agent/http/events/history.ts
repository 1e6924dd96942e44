/** `/v1/events/history`: the changes of one node, check or service over time, and its uptime. */
import { ExpectedError } from '../../../proto/errors.ts';
import type { Rpc, RpcCalls, SubjectKind } from '../../../proto/rpc.ts';
import type { Availability } from '../../../proto/schema/status-page.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import type { Calendar } from '../../../proto/text/period.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { positionHeaders } from './event-request.ts';
import type { ApiHistory } from './history-schemas.ts';
import { calendarOf, recordedDays, timeOf } from './periods.ts';
import { figuresJson } from './report.ts';

const schemas = () => import('./history-schemas.ts');

export const historyRoutes = defineRoutes(schemas, {
  'GET /v1/events/history': { access: { inHandler: ['node:read', 'service:read'] }, handler: history },
  'GET /v1/events/history/service/{service}': {
    access: { inHandler: ['service:read'] },
    handler: (request, context) => availability('service', request, context),
  },
  'GET /v1/events/history/node/{node}': {
    access: { inHandler: ['node:read'] },
    handler: (request, context) => availability('node', request, context),
  },
});

const sinceDefaultMs = 24 * 3_600_000;
/** After its start, a server needs some seconds to index a million events. */
export const indexTimeoutMs = 60_000;

/**
 * `node=NAME[&check=ID][&since=24h|RFC3339]`; without `check`, the history of the node itself. `Uptime` is the share of the known time in
 * which the status was good, from 0 to 1, or null if nothing is known. `Leaderless` lists the times without a leader: a failure of a node
 * is missing there if the agent that saw it no longer runs.
 */
async function history(request: ApiRequest, { rpc, clock }: RouteContext): Promise<ApiResponse<ApiHistory>> {
  const node = request.get('node');
  if (node === '') throw new ExpectedError('BAD_REQUEST', 'Missing node name');
  const check = request.get('check');
  const sinceMs = sinceOf(request, calendarOf(request), clock.wallMs());
  const found = await rpc.call('events.history', { node, check, sinceMs }, { timeoutMs: indexTimeoutMs });
  return json(historyJson(node, check, sinceMs, found), positionHeaders(found.logId, found.offset));
}

async function availability(
  kind: SubjectKind,
  request: ApiRequest,
  { rpc, clock }: RouteContext,
): Promise<ApiResponse<Availability>> {
  const name = request.required(`Missing ${kind} name`);
  const calendar = calendarOf(request);
  const nowMs = clock.wallMs();
  return json(
    await readAvailability(rpc, kind, name, daysSince(calendar, sinceOf(request, calendar, nowMs), nowMs)),
  );
}

/** A period until now, in Unix milliseconds, and its days. */
export interface Days {
  readonly sinceMs: number;
  readonly dayStartsMs: readonly number[];
  readonly dates: readonly string[];
}

export function daysSince(calendar: Calendar, sinceMs: number, nowMs: number): Days {
  const dayStartsMs = recordedDays(calendar, sinceMs, nowMs, nowMs);
  return { sinceMs, dayStartsMs, dates: dayStartsMs.map((startMs) => calendar.date(startMs)) };
}

export async function readAvailability(
  rpc: Rpc,
  kind: SubjectKind,
  name: string,
  { sinceMs, dayStartsMs, dates }: Days,
): Promise<Availability> {
  const found = await rpc.call('availability.read', { kind, name, sinceMs, dayStartsMs });
  const starts = found.spans.map(({ fromMs }) => isoTime(fromMs));
  const { Uptime, Estimated } = figuresJson(found.figures);
  return {
    Status: found.status,
    StatusSince: found.statusSinceMs === null ? '' : isoTime(found.statusSinceMs),
    Since: isoTime(sinceMs),
    Until: isoTime(found.untilMs),
    Uptime,
    Estimated,
    Spans: found.spans.map(({ status }, at) => ({
      Status: status,
      From: starts[at]!,
      To: starts[at + 1] ?? '',
    })),
    Days: found.days.map((day, at) => {
      const { UpSeconds, DownSeconds, MaintenanceSeconds, UnknownSeconds, Estimated } = figuresJson(day);
      return { Date: dates[at]!, UpSeconds, DownSeconds, MaintenanceSeconds, UnknownSeconds, Estimated };
    }),
  };
}

function historyJson(
  node: string,
  check: string,
  sinceMs: number,
  found: RpcCalls['events.history']['answer'],
): ApiHistory {
  const { spans, untilMs, knownMs } = found;
  return {
    Node: node,
    Check: check,
    Since: isoTime(sinceMs),
    Until: isoTime(untilMs),
    Truncated: found.truncated,
    Leaderless: found.leaderless.map(({ fromMs, toMs }) => ({ From: isoTime(fromMs), To: isoTime(toMs) })),
    Status: spans.at(-1)?.status ?? '',
    StatusSince: found.statusSinceMs === null ? '' : isoTime(found.statusSinceMs),
    Changes: found.changes,
    Uptime: knownMs === 0 ? null : found.upMs / knownMs,
    Spans: spans.map((span) => ({
      Status: span.status,
      From: isoTime(span.fromMs),
      To: span.toMs === null ? '' : isoTime(span.toMs),
      Seconds: Math.max(0, (span.toMs ?? untilMs) - span.fromMs) / 1000,
      Offset: span.offset,
      Output: span.output,
    })),
  };
}

function sinceOf(request: ApiRequest, calendar: Calendar, nowMs: number): number {
  return timeOf(request, 'since', calendar, nowMs) ?? nowMs - sinceDefaultMs;
}
