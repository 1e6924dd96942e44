/** `/v1/events/stream` as a WebSocket: the same parameters, one JSON record per message. */
import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import {
  type BudgetedConnection,
  type ConnectionBudget,
  waitForTurn,
} from '../../../../proto/runtime/listeners/connection-budget.ts';
import { PortQueue } from '../../../../proto/runtime/listeners/time-budget.ts';
import { authenticate, forClient, isTrusted } from '../access/authorize.ts';
import { deniedReason } from '../access/blocked-requests.ts';
import { otherSiteReason } from '../access/browser-check.ts';
import { readOnlyReason } from '../access/read-only.ts';
import { decodePath, parseTarget } from '../request.ts';
import type { RouteContext } from '../route.ts';
import { MessageSink } from './event-sinks.ts';
import { startSubscription } from './event-stream.ts';
import { EventSubscriber } from './event-subscriber.ts';

const path = '/v1/events/stream';
/**
 * Maximum size of an incoming message. Subscribers send no messages, so it only has to fit control frames.
 */
const messageBytesMax = 1_024;
/** Estimated memory of one WebSocket subscriber. */
const webSocketBytes = 64 * 1024;

const queue = new PortQueue();

/** Loaded on demand, because most agents never get a WebSocket request. */
const webSocketServer = lazyImport(async () => {
  const { WebSocketServer } = await import('ws');
  return new WebSocketServer({ noServer: true, maxPayload: messageBytesMax });
});

/** Handles the upgrade requests of `server`. Returns the function that ends all WebSockets. */
export function acceptWebSockets(
  server: Server,
  context: RouteContext,
  budget: ConnectionBudget,
  readOnly = false,
): () => void {
  const open = new Set<AbortController>();
  server.on('upgrade', (request, socket: Duplex, head: Buffer) => {
    const abort = new AbortController();
    open.add(abort);
    socket.once('close', () => {
      open.delete(abort);
      abort.abort();
    });
    socket.on('error', () => {});
    const budgeted = budget.find(request.socket);
    serve(request, socket, head, budgeted, context, readOnly, abort.signal).catch(async (error: unknown) => {
      if (isExpected(error)) {
        budgeted?.hold(webSocketBytes);
        if (await waitForTurn(queue, request.socket)) reject(socket, error);
        return;
      }
      socket.destroy();
      context.onBug(error, path);
    });
  });
  return () => {
    for (const abort of open) abort.abort();
  };
}

async function serve(
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
  budgeted: BudgetedConnection | undefined,
  context: RouteContext,
  readOnly: boolean,
  signal: AbortSignal,
): Promise<void> {
  const target = parseTarget(request.url ?? '');
  const { rawPath, query } = target;
  if (decodePath(rawPath) !== path) {
    throw new ExpectedError('NOT_FOUND', `no WebSocket at ${rawPath.slice(0, 100)}`);
  }
  const denied =
    otherSiteReason(request, target, context) ??
    deniedReason(request, path, context.config()) ??
    (readOnly ? readOnlyReason('GET', path, query) : null);
  if (denied !== null) throw new ExpectedError('BAD_REQUEST', denied, { status: 403 });
  const { headers } = request;
  const apiRequest = await authenticate(context, {
    query,
    headers,
    makeSignal: () => signal,
    isReadOnly: readOnly,
  });
  if (isTrusted({ filtered: ['node:read', 'service:read'] }, apiRequest)) budgeted?.release();
  else {
    budgeted?.hold(webSocketBytes);
    if (!(await waitForTurn(queue, request.socket))) return;
  }
  const client = forClient(context, apiRequest);
  const start = await startSubscription(apiRequest, client, signal);
  const server = await webSocketServer();
  const webSocket = await new Promise<WebSocket>((resolve) => {
    server.handleUpgrade(request, socket, head, resolve);
  });
  webSocket.on('error', () => webSocket.terminate());
  webSocket.on('message', () => webSocket.close(1008, 'this WebSocket accepts no messages'));
  const fanOut = context.fanOutOf(apiRequest.token);
  await new EventSubscriber(
    { rpc: client.rpc, clock: context.clock, fanOut },
    new MessageSink(webSocket, socket),
    start,
    signal,
  ).run();
}

function reject(socket: Duplex, { status, code, message }: ExpectedError): void {
  const headers = [
    `HTTP/1.1 ${status} ${code}`,
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(message)}`,
    'Connection: close',
  ];
  socket.end(`${headers.join('\r\n')}\r\n\r\n${message}`, () => socket.destroy());
}
