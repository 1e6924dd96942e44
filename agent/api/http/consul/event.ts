/** `/v1/event/…`: user events in Consul's form, and `/v1/agent/user-event/`: plain user events of Serf. */

import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { compileRegex } from '../../../../proto/filter/regex.ts';
import {
  type ConsulEvent,
  consulEventPrefix,
  consulPrefix,
  encodeConsulEvent,
} from '../../../../proto/gossip/serf/consul-event.ts';
import { makeUuid } from '../../../../proto/parse/uuid.ts';
import { consulEventIndex, ownEventPrefix, payloadText } from '../../../gossip/events/user-events.ts';
import { error500 } from '../consul-errors.ts';
import { blocking } from '../openapi/parameters.ts';
import type { ApiRequest } from '../request.ts';
import { requireGossip } from '../require-gossip.ts';
import { type ApiResponse, json } from '../response.ts';
import { defineRoutes, type RouteContext } from '../route.ts';
import { blockingIndex } from './blocking-query.ts';
import type { ApiUserEvent, SerfEvent } from './event-schemas.ts';

export const userEventRoutes = defineRoutes(() => import('./event-schemas.ts'), {
  'PUT /v1/event/fire/{name}': {
    summary:
      'Sends a user event by gossip, as `consul event` does. The request body is the payload of the event.',
    access: 'event:write',
    query: {
      node: 'Deliver the event only to nodes whose name matches this regular expression.',
      service: 'Deliver the event only to nodes with a service whose name matches this regular expression.',
      tag: 'With `service`: the service must also have a tag that matches this regular expression.',
    },
    body: 'application/octet-stream',
    answer: 'userEvent',
    handler: fire,
  },
  'GET /v1/event/list': {
    summary: 'Lists the newest user events that this agent has received.',
    access: { filtered: ['event:read'] },
    query: { name: 'Only events of this name.', index: blocking.index, wait: blocking.wait },
    answer: 'userEvent[]',
    handler: list,
  },
  'PUT /v1/agent/user-event/{name}': {
    summary:
      'Sends a user event to all members by gossip, as `serf event` does. The request body is the payload of the event.',
    access: 'event:write',
    query: {
      coalesce:
        'Allow Serf agents to combine several user events of this name before they run their event handlers. rollcall agents do not combine events.',
    },
    body: 'application/octet-stream',
    answer: 'serfEvent',
    handler: fireSerfEvent,
  },
});

async function fire(request: ApiRequest, context: RouteContext): Promise<ApiResponse<ApiUserEvent>> {
  const name = request.required('Missing name');
  const event: ConsulEvent = {
    id: makeUuid(context.random),
    name,
    payload: request.body,
    nodeFilter: parseRegex(request, 'node'),
    serviceFilter: parseRegex(request, 'service'),
    tagFilter: parseRegex(request, 'tag'),
    version: 1,
  };
  if (event.tagFilter !== '' && event.serviceFilter === '') {
    throw error500('Cannot provide tag filter without service filter');
  }
  await send(context, `${consulEventPrefix}${name}`, encodeConsulEvent(event), false);
  return json({
    ID: event.id,
    Name: name,
    Payload: payloadText(event.payload),
    NodeFilter: event.nodeFilter,
    ServiceFilter: event.serviceFilter,
    TagFilter: event.tagFilter,
    Version: event.version,
    LTime: 0,
  });
}

/**
 * Lists the recent user events. With `?index=`, the request blocks while the newest event is the one that the
 * client already knows.
 */
async function list(request: ApiRequest, context: RouteContext): Promise<ApiResponse<ApiUserEvent[]>> {
  const { clock } = context;
  const { userEvents } = requireGossip(context);
  const knownIndex = blockingIndex(request);
  const endMs = clock.nowMs() + (knownIndex === 0n ? 0 : request.waitMs());
  for (;;) {
    const events = userEvents
      .list(request.get('name'))
      .filter(({ Name }) => request.access.allows('event:read', Name));
    const index = consulEventIndex(events);
    const leftMs = endMs - clock.nowMs();
    if (index !== knownIndex || leftMs <= 0 || request.signal.aborted) {
      return json(events, { 'X-Consul-Index': String(index) });
    }
    await userEvents.waitForEvent(leftMs, request.signal);
    await request.renewAccess();
  }
}

/**
 * Sends a plain Serf user event. With `?coalesce`, Serf's event handlers may combine several events with this
 * name.
 */
async function fireSerfEvent(request: ApiRequest, context: RouteContext): Promise<ApiResponse<SerfEvent>> {
  const name = request.required('Missing name');
  const reserved = [ownEventPrefix, consulPrefix].find((prefix) => name.startsWith(prefix));
  if (reserved !== undefined) {
    throw new ExpectedError('BAD_REQUEST', `event names that begin with "${reserved}" are reserved`);
  }
  const coalesce = request.flag('coalesce');
  await send(context, name, request.body, coalesce);
  return json({ Name: name, Payload: payloadText(request.body), Coalesce: coalesce });
}

async function send(
  context: RouteContext,
  name: string,
  payload: Uint8Array,
  coalesce: boolean,
): Promise<void> {
  const { membership } = requireGossip(context);
  try {
    // Copy the payload: posting a view to the gossip thread would clone the whole underlying buffer.
    await membership.fireEvent({ name, payload: new Uint8Array(payload), coalesce });
  } catch (error) {
    if (!isExpected(error, 'BAD_REQUEST')) throw error;
    throw error500('user event exceeds configured limit of 512 bytes before encoding');
  }
}

function parseRegex(request: ApiRequest, name: 'node' | 'service' | 'tag'): string {
  const pattern = request.get(name);
  try {
    compileRegex(pattern);
    return pattern;
  } catch (error) {
    throw isExpected(error) ? error500(`Invalid ${name} filter: ${error.message}`) : error;
  }
}
