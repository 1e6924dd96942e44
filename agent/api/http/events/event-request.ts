/** The parameters that all ways of reading the event log share: where to start, which log, which events. */

import { requireEventRead } from '../../../../proto/acl/event-access.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { compileEventFilter } from '../../../../proto/filter/event-filter.ts';
import { requirePossibleMatch } from '../../../../proto/filter/possible-events.ts';
import { requireProblemEnds } from '../../../../proto/filter/problem-ends.ts';
import { parseCount } from '../../../../proto/parse/query-parameters.ts';
import type { PageOrMessage } from '../../../../proto/rpc/event-page.ts';
import type { EventFilter, ServerStatus } from '../../../../proto/rpc/rpc.ts';
import { isCursorName } from '../../../../proto/schema/cursor-name.ts';
import { parseWarnAfter } from '../../../../proto/schema/warn-after.ts';
import type { EventStreamRequest } from '../../../link/servers/event-feed.ts';
import type { ApiRequest } from '../request.ts';

/**
 * How long the agent waits for the servers to reject a requested offset as being in the future. The wait
 * applies when the offset is beyond the end of the event log on the server that the agent uses, because that
 * server may only be lagging.
 */
export const futureOffsetTimeoutMs = 1_000;

export interface EventRequest extends EventStreamRequest {
  /** Number of most recent events to start with (`?last`), or null to start at `after`. */
  readonly last: number | null;
}

/**
 * Parses `after=N` or `last=N`, `log=ID`, `cursor=NAME`, one `filter`, and any number of `kind`, `node`,
 * `site`, `service`, `check`, `status`, `tag` and `label`. The `Last-Event-ID` header overrides `after`: a
 * browser reconnects with the old URL and puts its new position in that header. Throws BAD_REQUEST.
 */
export function parseEventRequest(request: ApiRequest): EventRequest {
  const filter = parseEventFilter(request);
  requireProblemEnds(filter);
  const lastId = request.header('last-event-id');
  return {
    after: parseAfter(request, lastId),
    last: lastId === '' ? parseLast(request) : null,
    logId: request.get('log'),
    filter,
    cursor: request.has('cursor') ? parseCursorName(request.get('cursor')) : undefined,
    confirms: request.flag('confirms'),
    opens: request.flag('open'),
    warnAfterMs: warnAfterOf(request),
  };
}

function warnAfterOf(request: ApiRequest): number | null | undefined {
  if (!request.has('warn_after')) return undefined;
  if (!request.has('cursor')) throw new ExpectedError('BAD_REQUEST', 'Invalid warn_after: it needs a cursor');
  return parseWarnAfter(request.single('warn_after') ?? '', 'warn_after');
}

/** In a timeline, a service also selects the events of its hosts, which name no service. */
export function parseEventFilter(request: ApiRequest, { isTimeline = false } = {}): EventFilter {
  // Compiling a filter can be expensive, so refuse a caller without credentials first.
  if (!request.access.hasCredentials) requireEventRead(request.access);
  const filter: EventFilter = {
    kinds: request.all('kind'),
    nodes: request.all('node'),
    ...(request.has('site') && { sites: request.all('site') }),
    services: request.all('service'),
    checks: request.all('check'),
    statuses: request.all('status'),
    tags: request.all('tag'),
    labels: request.all('label'),
    expression: request.get('filter'),
    ...(request.isReadOnly && { hidesDefinitions: true }),
  };
  // Compile the filter only to validate it. Once a stream has started, it is too late to respond with an
  // error status.
  compileEventFilter(filter, () => undefined);
  requirePossibleMatch(isTimeline && !filter.services.includes('') ? { ...filter, services: [] } : filter);
  return filter;
}

function parseLast(request: ApiRequest): number | null {
  if (request.single('last') === '') return null;
  if (request.has('after') || request.has('cursor')) {
    throw new ExpectedError('BAD_REQUEST', 'Invalid last: it cannot be used with after or cursor');
  }
  return request.count('last', 0);
}

function parseAfter(request: ApiRequest, lastId: string): number | null {
  if (lastId !== '') return parseOffset(lastId, 'Last-Event-ID');
  return request.has('after') ? parseOffset(request.single('after'), 'after') : null;
}

export function parseCursorName(name: string): string {
  if (isCursorName(name)) return name;
  throw new ExpectedError('BAD_REQUEST', 'Invalid cursor: a name has 1 to 128 characters');
}

export function parseOffset(text: string, name: string): number {
  const shown = JSON.stringify(text.slice(0, 40));
  return parseCount(text, () => `Invalid ${name}: ${shown} is not an offset (a whole number)`);
}

/**
 * Converts `last=N` into the `after` offset that yields the newest N events. Throws OFFSET_TRIMMED if the
 * client names a different log id, because its offsets mean nothing in this log.
 */
export function resolveStart(request: EventRequest, status: ServerStatus): EventRequest {
  const { logId, firstOffset } = status;
  if (request.logId !== '' && request.logId !== logId) {
    const message = `this is log ${logId}, not ${request.logId}; its first available offset is ${firstOffset}`;
    throw new ExpectedError('OFFSET_TRIMMED', message, { data: { first: firstOffset } });
  }
  return request.last === null ? request : { ...request, after: offsetBefore(status, request.last) };
}

/** Returns the offset after which the newest `count` events follow, or 0 if the log has fewer events. */
function offsetBefore({ lastOffset, gaps = [] }: ServerStatus, count: number): number {
  let end = lastOffset;
  let left = count;
  for (const { from, to } of gaps.toReversed()) {
    if (end - to >= left) break;
    left -= end - to;
    end = from - 1;
  }
  return Math.max(0, end - left);
}

export function positionHeaders(logId: string, offset: number) {
  return { 'X-Rollcall-Offset': String(offset), 'X-Rollcall-Log': logId };
}

/**
 * Whether `record` reports the gap of trimmed events at the start of the log to a client that asked for
 * `after=0`. Such a client wants to start at the oldest available event, so the gap is not sent to it.
 */
export function isTrimmedStart(after: number | null, record: PageOrMessage): boolean {
  return after === 0 && 'Gap' in record && record.Gap.From === 1;
}
