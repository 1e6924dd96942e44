/**
 * `/v1/events/local` lists the events that this agent has received by gossip, so it works without the
 * servers. `/v1/events/local/stream` sends new events as they arrive, and so does the first path if the
 * `Accept` header asks for a stream. The filters are the same as for the event log, except for `tag` and
 * `label`, which need the catalog.
 */

import { canReadEvent, requireEventRead } from '../../../../proto/acl/event-access.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { compileEventFilter, kindsOf } from '../../../../proto/filter/event-filter.ts';
import type { LocalEvent, LocalRecord } from '../../../../proto/schema/local-event.ts';
import { keepaliveMs } from '../../../../proto/schema/stream-position.ts';
import { localEventsKept, localKinds } from '../../../gossip/events/local-events.ts';
import { namesType } from '../accept.ts';
import { eventFilter } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { requireGossip } from '../require-gossip.ts';
import { type ApiResponse, json, liveStream } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { textForm } from './event-encoding.ts';
import { parseEventRequest } from './event-request.ts';
import { TextSink } from './event-sinks.ts';

export const localEventRoutes = defineRoutes(() => import('./local-events-schemas.ts'), {
  'GET /v1/events/local': {
    summary:
      'Returns the events that this agent has received by gossip. This works even when no server is available.',
    access: { filtered: ['node:read', 'service:read'] },
    query: { limit: 'Maximum number of events.', ...eventFilter },
    answer: 'localEvents',
    handler: listOrStream,
  },
  'GET /v1/events/local/stream': {
    summary:
      'Streams events as this agent receives them by gossip. This works even when no server is available.',
    access: { filtered: ['node:read', 'service:read'] },
    query: eventFilter,
    streamOf: 'localRecord',
    handler: streamLocalEvents,
  },
});

function listOrStream(request: ApiRequest, context: RouteContext): ApiResponse<LocalEvent[]> {
  if (
    ['text/event-stream', 'application/x-ndjson'].some((type) => namesType(request.header('accept'), type))
  ) {
    return streamLocalEvents(request, context);
  }
  const events = requireGossip(context).localEvents.list().filter(compileFilter(request));
  return json(events.slice(-(request.count('limit', 1) ?? localEventsKept)));
}

function streamLocalEvents(request: ApiRequest, context: RouteContext): ApiResponse {
  const { clock } = context;
  const { localEvents } = requireGossip(context);
  const matches = compileFilter(request);
  const { form, headers } = textForm(request);
  const events = localEvents.follow(request.signal);
  return liveStream(headers, async (response) => {
    response.flushHeaders();
    const sink = new TextSink(response, form);
    // Events received by gossip have no event log offsets, so the keepalive message always has position 0.
    const startKeepalive = () => clock.after(keepaliveMs, () => send({ Position: 0 }));
    let keepalive = startKeepalive();
    const send = (record: LocalRecord): boolean => {
      keepalive.cancel();
      keepalive = startKeepalive();
      return sink.write(record);
    };
    for await (const event of events) {
      if (!(await isTokenValid(request))) break;
      if ('missed' in event) send(gap(event.missed));
      else if (matches(event) && !send(event)) await sink.drained();
    }
    keepalive.cancel();
    sink.end();
  });
}

/**
 * Checks again that the token may read events, because it can expire or be deleted while the stream is open.
 */
async function isTokenValid(request: ApiRequest): Promise<boolean> {
  try {
    await request.renewAccess();
    requireEventRead(request.access);
    return true;
  } catch (error) {
    if (isExpected(error)) return false;
    throw error;
  }
}

function gap(missed: number): LocalRecord {
  return { Gap: { From: 0, To: 0, Reason: `missed ${missed} local events: the client reads too slowly` } };
}

function compileFilter(request: ApiRequest): (event: LocalEvent) => boolean {
  requireEventRead(request.access);
  const { filter } = parseEventRequest(request);
  if (filter.tags.length > 0) {
    throw new ExpectedError(
      'BAD_REQUEST',
      'Invalid tag: local events cannot be filtered by tags of services',
    );
  }
  if (filter.labels?.length) {
    throw new ExpectedError('BAD_REQUEST', 'Invalid label: local events cannot be filtered by labels');
  }
  if (filter.sites) throw new ExpectedError('BAD_REQUEST', 'Invalid site: remote hosts have no local events');
  const unknown = filter.kinds.find((pattern) => !kindsOf(pattern).some((kind) => localKinds.includes(kind)));
  if (unknown !== undefined) {
    throw new ExpectedError(
      'BAD_REQUEST',
      `Invalid kind: only the servers write ${unknown}. The local events are ${localKinds.join(', ')}`,
    );
  }
  const matches = compileEventFilter(filter, () => undefined);
  return (event) => matches({ ...event, Offset: 0 }) && canReadEvent(request.access, event);
}
