/**
 * `/v1/events/stream`: sends events as they happen, as server-sent events or as JSON lines. An invalid
 * request gets an HTTP error status. An error after the stream has started is sent as the stream's last
 * record.
 */

import { requireEventRead } from '../../../../proto/acl/event-access.ts';
import { eventLogStatus, followEvents } from '../../../link/servers/event-feed.ts';
import type { HttpContext } from '../context.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, liveStream, text } from '../response.ts';
import type { RouteContext } from '../route.ts';
import { textForm } from './event-encoding.ts';
import { futureOffsetTimeoutMs, parseEventRequest, positionHeaders, resolveStart } from './event-request.ts';
import { TextSink } from './event-sinks.ts';
import { EventSubscriber, type SubscriberStart } from './event-subscriber.ts';

/**
 * Delay before a browser reconnects to the stream. It is sent in the `retry:` field of server-sent events.
 */
const reconnectMs = 1_000;

const lostUpgrade =
  'This WebSocket request arrived without the header "Upgrade: websocket" or "Connection: upgrade". Let the proxy in front of the agent pass on both headers, with HTTP/1.1.';

export async function streamEvents(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  // A complete WebSocket request goes to `event-websocket.ts`, and never arrives here.
  if (request.header('sec-websocket-key') !== '') return text(426, lostUpgrade, { Upgrade: 'websocket' });
  const { signal } = request;
  const start = await startSubscription(request, context, signal);
  const { form, headers } = textForm(request);
  return liveStream({ ...headers, ...positionHeaders(start.logId, start.position) }, async (response) => {
    // Send the headers at once, so that the client knows that its request was accepted even if no event
    // happens.
    if (form === 'lines') response.flushHeaders();
    else response.write(`retry: ${reconnectMs}\n\n`);
    const { rpc, clock } = context;
    const fanOut = context.fanOutOf(request.token);
    await new EventSubscriber({ rpc, clock, fanOut }, new TextSink(response, form), start, signal).run();
  });
}

/**
 * Validates a stream request and finds the offset at which the stream starts. Rejects if the request is
 * invalid (BAD_REQUEST, PERMISSION_DENIED, OFFSET_TRIMMED, OFFSET_FUTURE) or if there are no servers.
 */
export async function startSubscription(
  request: ApiRequest,
  { rpc, clock }: HttpContext,
  signal: AbortSignal,
): Promise<SubscriberStart> {
  const { access } = request;
  const parsed = parseEventRequest(request);
  // The servers check both permissions again, but by then the response already has status 200.
  requireEventRead(access);
  if (parsed.cursor !== undefined) access.require('cursor:write', parsed.cursor);
  const status = await eventLogStatus(rpc);
  const { logId, lastOffset } = status;
  const resolved = resolveStart(parsed, status);
  const { after, cursor } = resolved;
  let position = after ?? lastOffset;
  if (after === null && cursor !== undefined) {
    const { cursors } = await rpc.call('cursor.list', { name: cursor });
    position = cursors.find(({ name }) => name === cursor)?.offset ?? lastOffset;
  }
  const start = { request: resolved, position, lastOffset, logId };
  if (after !== null && after > lastOffset) await rejectIfFuture(start, { rpc, clock }, signal);
  return start;
}

/**
 * Rejects if the start offset does not exist yet. The server that this agent uses may only be lagging, so the
 * agent waits up to `futureOffsetTimeoutMs` while that server asks the other servers.
 */
async function rejectIfFuture(
  { request, position, logId }: SubscriberStart,
  { rpc, clock }: Pick<HttpContext, 'rpc' | 'clock'>,
  signal: AbortSignal,
): Promise<void> {
  const abort = new AbortController();
  const stop = () => abort.abort();
  const timer = clock.after(futureOffsetTimeoutMs, stop);
  // Leave out the cursor in this test read, because another subscriber may be using it.
  const feedRequest = { ...request, cursor: undefined, after: position, logId };
  const feed = followEvents(rpc, feedRequest, { clock, signal: AbortSignal.any([signal, abort.signal]) });
  try {
    await feed.next();
  } finally {
    timer.cancel();
    stop();
    void feed.return().catch(() => {});
  }
}
