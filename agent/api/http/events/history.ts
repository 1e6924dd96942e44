/** `/v1/events/history`: the changes of one node, check or service over time, and its uptime. */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Rpc, RpcCalls, SubjectKind } from '../../../../proto/rpc/rpc.ts';
import type { Availability } from '../../../../proto/schema/status-page.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import type { Calendar } from '../../../../proto/time/period.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { positionHeaders } from './event-request.ts';
import type { ApiHistory } from './history-schemas.ts';
import { calendarOf, recordedDays, timeOf, timezoneOf } from './periods.ts';
import { figuresJson } from './report.ts';

const since =
  'Start of the period: a duration before now, such as `24h` (the default) or `30d`, or a day such as `2026-11-01`, or a time.';
const timezone =
  'Time zone for days and for times without an offset, such as `Europe/Berlin`. Default: that of the cluster.';

export const historyRoutes = defineRoutes(() => import('./history-schemas.ts'), {
  'GET /v1/events/history': {
    summary: 'Returns the status changes and the uptime of one node or check for a period.',
    access: { inHandler: ['node:read', 'service:read'] },
    rights:
      'the token needs `node:read` for the node. For a check of a service, it also needs `service:read` for that service. For a check that is no longer registered, it needs `service:read` for all services.',
    query: {
      node: 'Name of the node.',
      check: 'Id of a check; default: the node itself.',
      since,
      timezone,
    },
    answer: 'history',
    handler: history,
  },
  'GET /v1/events/history/service/{service}': {
    summary: 'Returns when a service was up and down in a period.',
    access: { inHandler: ['service:read'] },
    query: { since, timezone },
    answer: 'availability',
    handler: (request, context) => availability('service', request, context),
  },
  'GET /v1/events/history/node/{node}': {
    summary: 'Returns when a node was up and down in a period.',
    access: { inHandler: ['node:read'] },
    query: { since, timezone },
    answer: 'availability',
    handler: (request, context) => availability('node', request, context),
  },
});

const sinceDefaultMs = 24 * 3_600_000;
/**
 * Timeout of RPC calls that look up events in the index that a server builds over its event log. It is long
 * because a server that has just started needs several seconds to index a million events.
 */
export const indexTimeoutMs = 60_000;

/**
 * Returns the status history of a check, or of the node itself if `check` is missing. The parameters are
 * `node=NAME[&check=ID][&since=24h|RFC3339]`.
 * `Uptime` is the share of the known time in which the status was good, from 0 to 1, or null if nothing is
 * known. `Leaderless` lists the periods without a leader. A node failure in such a period is missing from the
 * history if the agent that saw it no longer runs.
 */
async function history(request: ApiRequest, { rpc, clock }: RouteContext): Promise<ApiResponse<ApiHistory>> {
  const node = request.get('node');
  if (node === '') throw new ExpectedError('BAD_REQUEST', 'Missing node name');
  const check = request.get('check');
  const sinceWallMs = sinceOf(request, calendarOf(await timezoneOf(request, rpc)), clock.wallMs());
  const found = await rpc.call('events.history', { node, check, sinceWallMs }, { timeoutMs: indexTimeoutMs });
  return json(historyJson(node, check, sinceWallMs, found), positionHeaders(found.logId, found.offset));
}

async function availability(
  kind: SubjectKind,
  request: ApiRequest,
  { rpc, clock }: RouteContext,
): Promise<ApiResponse<Availability>> {
  const name = request.required(`Missing ${kind} name`);
  const calendar = calendarOf(await timezoneOf(request, rpc));
  const nowWallMs = clock.wallMs();
  const days = daysSince(calendar, sinceOf(request, calendar, nowWallMs), nowWallMs);
  const { title: _, ...found } = await readAvailability(rpc, kind, name, days);
  return json(found);
}

/** A period that ends now, with the start time and date of each of its days. Times are Unix milliseconds. */
export interface Days {
  readonly sinceWallMs: number;
  readonly dayStartsWallMs: readonly number[];
  readonly dates: readonly string[];
}

export function daysSince(calendar: Calendar, sinceWallMs: number, nowWallMs: number): Days {
  const dayStartsWallMs = recordedDays(calendar, sinceWallMs, nowWallMs, nowWallMs);
  return {
    sinceWallMs,
    dayStartsWallMs,
    dates: dayStartsWallMs.map((startWallMs) => calendar.date(startWallMs)),
  };
}

export async function readAvailability(
  rpc: Rpc,
  kind: SubjectKind,
  name: string,
  { sinceWallMs, dayStartsWallMs, dates }: Days,
): Promise<Availability & { readonly title?: string }> {
  const found = await rpc.call('availability.read', { kind, name, sinceWallMs, dayStartsWallMs });
  const starts = found.spans.map(({ fromWallMs }) => isoTime(fromWallMs));
  const { Uptime, Estimated } = figuresJson(found.figures);
  return {
    ...(found.title && { title: found.title }),
    Status: found.status,
    StatusSince: isoTime(found.statusSinceWallMs),
    ...(found.isUnmonitored && { Unmonitored: true }),
    Since: isoTime(sinceWallMs),
    Until: isoTime(found.untilWallMs),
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
  sinceWallMs: number,
  found: RpcCalls['events.history']['answer'],
): ApiHistory {
  const { spans, untilWallMs, knownMs } = found;
  return {
    Node: node,
    Check: check,
    Since: isoTime(sinceWallMs),
    Until: isoTime(untilWallMs),
    Truncated: found.truncated,
    Leaderless: found.leaderless.map(({ fromWallMs, toWallMs }) => ({
      From: isoTime(fromWallMs),
      To: isoTime(toWallMs),
    })),
    Status: spans.at(-1)?.status ?? '',
    StatusSince: isoTime(found.statusSinceWallMs),
    Changes: found.changes,
    Uptime: knownMs === 0 ? null : found.upMs / knownMs,
    Spans: spans.map((span) => ({
      Status: span.status,
      From: isoTime(span.fromWallMs),
      ...(span.isEstimated && { FromEstimated: true }),
      To: isoTime(span.toWallMs),
      Seconds: Math.max(0, (span.toWallMs ?? untilWallMs) - span.fromWallMs) / 1000,
      Offset: span.offset,
      Output: span.output,
    })),
  };
}

function sinceOf(request: ApiRequest, calendar: Calendar, nowWallMs: number): number {
  return timeOf(request, 'since', calendar, nowWallMs) ?? nowWallMs - sinceDefaultMs;
}
