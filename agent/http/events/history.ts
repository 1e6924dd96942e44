/** `/v1/events/history`: the changes of one node, check or service over time, and its uptime. */
import { ExpectedError } from '../../../proto/errors.ts';
import type { Rpc, RpcCalls } from '../../../proto/rpc.ts';
import type { Availability } from '../../../proto/schema/status-page.ts';
import { parseDuration } from '../../../proto/text/duration.ts';
import { isoTime } from '../../../proto/text/iso-time.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { positionHeaders } from './event-request.ts';
import type { ApiHistory } from './history-schemas.ts';

const schemas = () => import('./history-schemas.ts');

export const historyRoutes = defineRoutes(schemas, {
  'GET /v1/events/history': { access: { inHandler: ['node:read', 'service:read'] }, handler: history },
  'GET /v1/events/history/service/{service}': {
    access: { inHandler: ['service:read'] },
    handler: serviceHistory,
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
  const sinceMs = parseSince(request.get('since'), clock.wallMs());
  const found = await rpc.call('events.history', { node, check, sinceMs }, { timeoutMs: indexTimeoutMs });
  return json(historyJson(node, check, sinceMs, found), positionHeaders(found.logId, found.offset));
}

/** `[?since=24h|RFC3339]`. The response names no nodes, so the right to the service is enough. */
async function serviceHistory(
  request: ApiRequest,
  { rpc, clock }: RouteContext,
): Promise<ApiResponse<Availability>> {
  const name = request.required('Missing service name');
  return json(await readAvailability(rpc, name, parseSince(request.get('since'), clock.wallMs())));
}

export async function readAvailability(rpc: Rpc, name: string, sinceMs: number): Promise<Availability> {
  const { status, spans, untilMs } = await rpc.call(
    'events.serviceHistory',
    { name, sinceMs },
    { timeoutMs: indexTimeoutMs },
  );
  const starts = spans.map(({ fromMs }) => isoTime(fromMs));
  return {
    Status: status,
    Until: isoTime(untilMs),
    Spans: spans.map((span, at) => ({ Status: span.status, From: starts[at]!, To: starts[at + 1] ?? '' })),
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

/** A duration before now, or a time. Returns Unix milliseconds. */
function parseSince(text: string, nowMs: number): number {
  if (text === '') return nowMs - sinceDefaultMs;
  const duration = parseDuration(text);
  if (duration.ok && duration.ms > 0) return Math.max(0, nowMs - duration.ms);
  const timeMs = Date.parse(text);
  if (timeMs >= 0 && /^\d{4}-/.test(text)) return timeMs;
  throw new ExpectedError(
    'BAD_REQUEST',
    'Invalid since: it must be a duration such as 24h or a time such as 2026-11-22T03:00:00Z',
  );
}
