/**
 * `/v1/events/stream`: events as they happen, as server-sent events or as JSON lines. A wrong request gets an error status. After
 * the stream has started, an error is its last record.
 */

import { requireEventRead } from '../../../proto/acl/event-access.ts';
import { eventLogStatus, followEvents } from '../../server-client/event-feed.ts';
import type { HttpContext } from '../context.ts';
import type { ApiRequest } from '../request.ts';
import { type ApiResponse, stream } from '../response.ts';
import type { RouteContext } from '../route.ts';
import { textForm } from './event-encoding.ts';
import { futureOffsetTimeoutMs, parseEventRequest, positionHeaders, resolveStart } from './event-request.ts';
import { TextSink } from './event-sinks.ts';
import { EventSubscriber, type SubscriberStart } from './event-subscriber.ts';

/** Browsers wait this long before they reconnect. */
const reconnectMs = 1_000;

export async function streamEvents(request: ApiRequest, context: RouteContext): Promise<ApiResponse> {
  const { signal } = request;
  const start = await startSubscription(request, context, signal);
  const { form, headers } = textForm(request);
  return stream({ ...headers, ...positionHeaders(start.logId, start.position) }, async (response) => {
    // The client learns at once that the request was accepted, even if no event happens.
    if (form === 'lines') response.flushHeaders();
    else response.write(`retry: ${reconnectMs}\n\n`);
    const { rpc, clock } = context;
    const fanOut = context.fanOutOf(request.token);
    await new EventSubscriber({ rpc, clock, fanOut }, new TextSink(response, form), start, signal).run();
  });
}

/** Rejects if the request is wrong (BAD_REQUEST, PERMISSION_DENIED, OFFSET_TRIMMED, OFFSET_FUTURE) or if there are no servers. */
export async function startSubscription(
  request: ApiRequest,
  { rpc, clock }: HttpContext,
  signal: AbortSignal,
): Promise<SubscriberStart> {
  const { access } = request;
  const parsed = parseEventRequest(request);
  // The servers check both again, but then the response has status 200 already.
  requireEventRead(access);
  if (parsed.cursor !== undefined) access.require('event:write', parsed.cursor);
  const status = await eventLogStatus(rpc);
  const { logId, lastOffset } = status;
  const resolved = resolveStart(parsed, status);
  const { after, cursor } = resolved;
  let position = after ?? lastOffset;
  if (after === null && cursor !== undefined) {
    const { cursors } = await rpc.call('cursor.list', {});
    position = cursors.find(({ name }) => name === cursor)?.offset ?? lastOffset;
  }
  const start = { request: resolved, position, lastOffset, logId };
  if (after !== null && after > lastOffset) await rejectIfFuture(start, { rpc, clock }, signal);
  return start;
}

/** Rejects an offset that does not exist yet. This agent's server may be behind, so it gets some time to ask the others. */
async function rejectIfFuture(
  { request, position, logId }: SubscriberStart,
  { rpc, clock }: Pick<HttpContext, 'rpc' | 'clock'>,
  signal: AbortSignal,
): Promise<void> {
  // Not `AbortSignal.any`: in older versions of Node.js the signals that it combines are never freed.
  const abort = new AbortController();
  const stop = () => abort.abort();
  signal.addEventListener('abort', stop, { once: true });
  const timer = clock.after(futureOffsetTimeoutMs, stop);
  // Without the cursor, which another subscriber may be using.
  const feedRequest = { ...request, cursor: undefined, after: position, logId };
  const feed = followEvents(rpc, feedRequest, { clock, signal: abort.signal });
  try {
    await feed.next();
  } finally {
    timer.cancel();
    signal.removeEventListener('abort', stop);
    stop();
    void feed.return().catch(() => {});
  }
}
