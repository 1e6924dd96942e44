import { requireEventRead } from '../../../../proto/acl/event-access.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { eventsOf, StoredEvent } from '../../../../proto/rpc/event-page.ts';
import type { EventFilter } from '../../../../proto/rpc/rpc.ts';
import type { HealthEvent, StreamMessage } from '../../../../proto/schema/event.ts';
import { isRewind, positionOf } from '../../../../proto/schema/stream-position.ts';
import { eventLogStatus, followEvents } from '../../../link/servers/event-feed.ts';
import type { HttpContext } from '../context.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json, text } from '../response.ts';
import type { RouteContext } from '../route.ts';
import { textForm } from './event-encoding.ts';
import {
  futureOffsetTimeoutMs,
  isTrimmedStart,
  parseEventRequest,
  positionHeaders,
  resolveStart,
} from './event-request.ts';

export const pageEventsMax = 1_000;
/**
 * How long a long poll waits after its first event, so that events that follow closely are returned in the
 * same response.
 */
const gatherMs = 10;
/** Extra time beyond `?wait` that a request may spend reading events that already existed when it arrived. */
const catchUpMs = 10_000;

const lineFeed = Buffer.from('\n');

type GapNotice = Extract<StreamMessage, { Gap: unknown }>;

interface PageRequest {
  readonly after: number;
  readonly logId: string;
  /** Offset of the newest event when the request arrived. */
  readonly lastOffset: number;
  readonly limit: number;
  readonly waitMs: number;
  readonly filter: EventFilter;
  /**
   * How to report gaps, that is, offsets that are missing from the event log. If true, the page contains a
   * record for each gap. If false, the page ends before the first gap.
   */
  readonly withGaps: boolean;
}

export async function pollEvents(
  request: ApiRequest,
  context: RouteContext,
): Promise<ApiResponse<readonly HealthEvent[]>> {
  // The servers check this permission too, but a request without `?wait` may end before their answer arrives.
  requireEventRead(request.access);
  const status = await eventLogStatus(context.rpc);
  const { logId, lastOffset } = status;
  try {
    const { after, filter, cursor } = resolveStart(parseEventRequest(request), status);
    if (cursor !== undefined) {
      throw new ExpectedError('BAD_REQUEST', 'Invalid cursor: only /v1/events/stream reads with a cursor');
    }
    const start = after ?? lastOffset;
    const waitMs = request.waitMs(0);
    const { records, position } = await readPage(context, request.signal, {
      after: start,
      logId,
      lastOffset,
      limit: Math.min(pageEventsMax, request.count('limit', 1) ?? pageEventsMax),
      // Wait longer if the requested offset is beyond the end of the log. The server that this agent uses may
      // only be lagging, and only the leader knows whether the offset exists.
      waitMs: start > lastOffset ? Math.max(futureOffsetTimeoutMs, waitMs) : waitMs,
      filter,
      withGaps: textForm(request).form === 'lines',
    });
    // Look up the ACL token again, so that the request fails if the token was deleted during the wait.
    if (waitMs > 0) await request.renewAccess();
    return pageResponse(request, records, logId, position);
  } catch (error) {
    // Send no offset with a 403 or 5xx error: the client would continue from that offset and skip events that
    // it never received.
    if (!isExpected(error) || error.status >= 500 || error.status === 403) throw error;
    const { first = lastOffset + 1 } = (error.data ?? {}) as { first?: number };
    return text(error.status, error.message, positionHeaders(logId, first - 1));
  }
}

/**
 * Responds with a JSON array of the events, or with JSON lines that end with the position if the client asks
 * for those.
 */
export function pageResponse(
  request: ApiRequest,
  records: Page['records'],
  logId: string,
  position: number,
): ApiResponse<readonly HealthEvent[]> {
  const headers = positionHeaders(logId, position);
  if (textForm(request).form !== 'lines')
    return json(
      records.flatMap((record) => (record instanceof StoredEvent ? [record.event] : [])),
      headers,
    );
  const lines = [...records, { Position: position }].flatMap((record) => [
    record instanceof StoredEvent ? record.json : Buffer.from(JSON.stringify(record)),
    lineFeed,
  ]);
  return text(200, Buffer.concat(lines), { 'Content-Type': 'application/x-ndjson', ...headers });
}

interface Page {
  readonly records: ReadonlyArray<StoredEvent | GapNotice>;
  /** Offset of the last event that was read, even if that event did not match the filter. */
  readonly position: number;
}

/**
 * Reads one page of events. The servers apply the filter, and report how far they have read so that the
 * position also moves past skipped events.
 */
async function readPage(context: HttpContext, signal: AbortSignal, request: PageRequest): Promise<Page> {
  const { rpc, clock } = context;
  const { after, logId, lastOffset, waitMs, filter } = request;
  const records: Array<StoredEvent | GapNotice> = [];
  let events = 0;
  let position = after;
  const abort = new AbortController();
  const stop = () => abort.abort();
  signal.addEventListener('abort', stop, { once: true });
  const endMs = clock.nowMs() + waitMs;
  const timers = [
    clock.after(waitMs, () => position >= lastOffset && stop()),
    clock.after(waitMs + catchUpMs, stop),
  ];
  const ports = { clock, signal: abort.signal };
  try {
    for await (const record of followEvents(rpc, { after, logId, filter, positions: true }, ports)) {
      if ('Error' in record) throw new ExpectedError('CONNECTION_LOST', record.Error.Message);
      if ('Gap' in record && !isTrimmedStart(after, record)) {
        if (request.withGaps) records.push(record);
        else if (position > after) break;
        else throw trimmed(record);
      }
      if ('Lines' in record) {
        const taken = eventsOf(record).slice(0, request.limit - events);
        records.push(...taken);
        events += taken.length;
        position = taken.at(-1)!.offset;
      } else position = positionOf(record, position);
      if (events >= request.limit || abort.signal.aborted) break;
      if (position < lastOffset) continue;
      if (clock.nowMs() >= endMs) break;
      if (records.length > 0 && timers.length === 2) timers.push(clock.after(gatherMs, stop));
    }
  } finally {
    for (const timer of timers) timer.cancel();
    signal.removeEventListener('abort', stop);
  }
  return { records, position };
}

function trimmed(gap: GapNotice): ExpectedError {
  const { From, To, Reason } = gap.Gap;
  const first = To + 1;
  const message = isRewind(gap)
    ? Reason
    : `event ${From} is no longer stored; the next available event is ${first}`;
  return new ExpectedError('OFFSET_TRIMMED', message, { data: { first } });
}
