/**
 * Limits the time that a client may take to send the body of a request. The limit of Node.js
 * (`requestTimeout`) is the same for all requests of a server and would cut off the upload of a large
 * snapshot.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { announcedBytes, hasBody } from './body.ts';
import { rejectRequest } from './response.ts';

/**
 * Time in which a client must send the whole body. For a streamed body, it is the longest allowed time
 * without progress.
 */
export const bodyTimeoutMs = 60_000;

/** Rejects the request with status 408 if its body is late, and closes the connection. */
export function monitorBody(
  request: IncomingMessage,
  response: Pick<ServerResponse, 'headersSent'>,
  streams: boolean,
): void {
  if (!hasBody(request)) return;
  const { socket } = request;
  // Most bodies arrive together with their headers and need no timer. Node.js has buffered such a body by the
  // next tick.
  process.nextTick(() => {
    const hasArrived = request.complete || request.readableLength >= announcedBytes(request);
    if (!hasArrived && !socket.destroyed) startTimer(request, socket, response, streams);
  });
}

function startTimer(
  request: IncomingMessage,
  socket: Socket,
  response: Pick<ServerResponse, 'headersSent'>,
  streams: boolean,
): void {
  let bytesBefore = socket.bytesRead;
  const timer = setTimeout(() => {
    // Unread bytes in the buffer count as progress, because they mean that this agent is slow, not the
    // client.
    const hasProgress = streams && (socket.bytesRead > bytesBefore || request.readableLength > 0);
    bytesBefore = socket.bytesRead;
    if (hasProgress) {
      timer.refresh();
    } else {
      if (!response.headersSent) rejectRequest({ code: 'ERR_HTTP_REQUEST_TIMEOUT' }, socket);
      socket.destroy();
    }
  }, bodyTimeoutMs);
  const stop = () => {
    clearTimeout(timer);
    socket.off('close', stop);
  };
  // Listen on the socket too: a request that was answered before its body ended emits no event when the
  // connection closes.
  socket.once('close', stop);
  request.once('end', stop);
  request.once('close', stop);
}
