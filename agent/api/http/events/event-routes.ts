/** `/v1/events…`: the event log, and a snapshot of the catalog to start from. */

import { createTokenCommand, subscriberOption } from '../../../../proto/acl/refusal-advice.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { StoredEvent } from '../../../../proto/rpc/event-page.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { Calendar } from '../../../../proto/time/period.ts';
import { eventFilter } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { pageEventsMax, pageResponse, pollEvents } from './event-long-poll.ts';
import { parseEventFilter, parseOffset } from './event-request.ts';
import type { ApiFoundEvents } from './event-routes-schemas.ts';
import { snapshot } from './event-snapshot.ts';
import { streamEvents } from './event-stream.ts';
import { indexTimeoutMs } from './history.ts';
import { clusterTimezone, invalid, timeOf } from './periods.ts';

const positionQuery = {
  after: 'Offset of the last event that you have read. The response begins with the next event.',
  last: 'Begin with this number of the newest events. Use it instead of `after`.',
  log: 'Id of the event log to which your offset belongs, from the response header `X-Rollcall-Log`.',
};

export const eventRoutes = defineRoutes(() => import('./event-routes-schemas.ts'), {
  'GET /v1/events': {
    summary:
      'Returns events from the event log, oldest first. To get the next events, pass the value of the response header `X-Rollcall-Offset` as the parameter `after` of your next request.',
    access: { filtered: ['node:read', 'service:read'] },
    query: {
      ...positionQuery,
      wait: 'If there is no new event, wait at most this long for one.',
      limit: 'Maximum number of events.',
      ...eventFilter,
    },
    answer: 'event[]',
    handler: pollEvents,
  },
  'GET /v1/events/stream': {
    summary:
      'Keeps the connection open, and sends events as they happen: as JSON lines, as server-sent events, or over a WebSocket.',
    access: { filtered: ['node:read', 'service:read'] },
    query: {
      ...positionQuery,
      cursor: 'Continue after the acknowledged offset of this cursor.',
      confirms:
        'With `cursor`: the subscriber acknowledges its events. If it leaves one unacknowledged for 10 s, a waiting subscriber gets the cursor.',
      open: 'With `cursor`, for a subscriber that begins with the open problems. The stream sends a record with `Takeover` when it becomes the active subscriber. It does not create a missing cursor: do that with a `PUT`.',
      warn_after:
        'Sets how long an event may wait for the cursor before the servers warn: a duration, or `never`. A new cursor has `5m`.',
      ...eventFilter,
    },
    streamOf: 'streamRecord',
    handler: (request, context) =>
      streamEvents(request, context).catch((error: unknown) => adviseSubscriber(error, request)),
  },
  'GET /v1/events/search': {
    summary: 'Searches the whole event log, and returns the newest events that match.',
    access: { filtered: ['node:read', 'service:read'] },
    query: {
      ...eventFilter,
      q: 'Only events that contain all of these words, in their names, kind, status or output.',
      since: 'Only events that were written at this time or later, such as `2026-11-01T03:00:00Z`.',
      timeline:
        'Sort by the time at which each change was observed, and begin with the `newest` or the `oldest`. `since` then refers to that time too, and `service` also selects the events of hosts that have affected the service.',
      until: 'With `timeline`: only events that were observed before this time.',
      before: 'Only events before this offset. With `timeline`: continue after this event.',
      after: 'Only events after this offset.',
      limit: 'Maximum number: at most 1,000; default 100.',
    },
    answer: 'foundEvents',
    handler: search,
  },
  'GET /v1/events/snapshot': {
    summary:
      'Returns the nodes, services and checks that the filter selects, with the offset of the last event that they reflect. To keep your copy up to date, follow the events after that offset with the same filter.',
    access: { filtered: ['node:read', 'service:read'] },
    query: eventFilter,
    answer: 'snapshot',
    handler: snapshot,
  },
  'GET /v1/events/problems': {
    summary:
      'Returns one `problem.opened` event for each current problem, such as a failing check or a failed host. The fields `To`, `Output` and `Suppressed` have their current values, not those from when the problem began. To follow later changes, pass the value of the response header `X-Rollcall-Offset` as the parameter `after` of `/v1/events/stream`. The request fails while the servers have no leader.',
    access: { filtered: ['node:read', 'service:read'] },
    query: eventFilter,
    answer: 'event[]',
    handler: openProblems,
  },
});

/** A program only passes on the text of a refusal, so that text must have the remedy. */
function adviseSubscriber(error: unknown, request: ApiRequest): never {
  if (!isExpected(error, 'PERMISSION_DENIED')) throw error;
  const command = `${createTokenCommand} ${subscriberOption(request.get('cursor') || 'NAME')}`;
  const advice = `A subscriber needs a token. Create one on a server, and give its secret to the program:\n  ${command}`;
  throw new ExpectedError('PERMISSION_DENIED', `${error.message}\n${advice}`);
}

const searchLimitDefault = 100;

async function search(
  request: ApiRequest,
  { rpc, clock }: RouteContext,
): Promise<ApiResponse<ApiFoundEvents>> {
  const offsetOf = (name: string) => parseOffset(request.single(name) || '0', name);
  const calendar = new Calendar(
    request.get('since') || request.get('until') ? await clusterTimezone(rpc) : 'UTC',
  );
  const untilWallMs = timeOf(request, 'until', calendar, clock.wallMs());
  const timeline = (['newest', 'oldest'] as const).find((each) => each === request.get('timeline'));
  if (timeline === undefined && (request.get('timeline') !== '' || untilWallMs !== null))
    throw invalid('timeline', 'newest or oldest');
  const sinceWallMs = timeOf(request, 'since', calendar, clock.wallMs());
  const params = {
    filter: parseEventFilter(request, { isTimeline: timeline !== undefined }),
    text: request.get('q'),
    after: offsetOf('after'),
    before: offsetOf('before') || null,
    ...(sinceWallMs !== null && { sinceWallMs }),
    ...(untilWallMs !== null && { untilWallMs }),
    ...(timeline && { timeline }),
    limit: Math.min(pageEventsMax, request.count('limit', 1) ?? searchLimitDefault),
  };
  const found = await rpc.call('events.search', params, { timeoutMs: indexTimeoutMs });
  return json({
    Events: found.events.map(({ event, checkName, titles, services }) => ({
      Event: event,
      CheckName: checkName,
      ...(titles && { Titles: titles }),
      ...(services && { Services: services }),
    })),
    Before: found.before,
    Since: found.since,
    Gaps: found.gaps.map(({ from, to, reason, time }) => ({
      From: from,
      To: to,
      Reason: reason,
      ...(time && { Time: time }),
    })),
    Offset: found.offset,
    Log: found.logId,
  });
}

/**
 * Returns the open problems as events, in the format of `/v1/events`. A subscriber then follows `problem.*`
 * after the returned offset.
 */
async function openProblems(
  request: ApiRequest,
  { rpc }: RouteContext,
): Promise<ApiResponse<readonly HealthEvent[]>> {
  const { events, offset, logId } = await rpc.call('problems.opened', { filter: parseEventFilter(request) });
  return pageResponse(request, events.map(StoredEvent.from), logId, offset);
}
