/**
 * Reads a socket chunk by chunk. A stream's async iterator does the same, but setting it up costs more than reading a
 * small response.
 */
import type { Socket } from 'node:net';
import type { LightAbortSignal } from '../../../proto/light-abort.ts';
import { afterPoll } from '../after-poll.ts';

/**
 * The socket is paused while more than this many bytes are unread. The limit is high enough for a usual response to arrive during
 * `afterPoll`, because Node.js drops what a paused socket has buffered if the server then resets the connection.
 */
const unreadBytesMax = 262_144;

/**
 * Returns a function that resolves with the socket's next chunk, or with null at the end. After a socket error or an
 * abort, the function first returns the chunks that have already arrived, and then rejects. Do not call it again before
 * the previous call has settled.
 */
export function chunksOf(socket: Socket, signal: LightAbortSignal): () => Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let unreadBytes = 0;
  let isFirstWait = true;
  let wake: (() => void) | null = null;
  const onChange = () => {
    wake?.();
    wake = null;
  };
  const onData = (chunk: Buffer) => {
    chunks.push(chunk);
    unreadBytes += chunk.length;
    if (unreadBytes > unreadBytesMax) socket.pause();
    onChange();
  };
  const onClose = () => {
    // A closed socket stays in the heap until a full garbage collection, and would keep all that its listeners refer to.
    socket.off('data', onData).off('end', onChange).off('close', onClose);
    onChange();
  };
  socket.on('data', onData).on('end', onChange).on('close', onClose);
  signal.addEventListener('abort', onChange);
  return async () => {
    while (chunks.length === 0) {
      if (signal.aborted) throw signal.reason;
      if (socket.readableEnded) return null;
      if (socket.errored) throw socket.errored;
      if (socket.destroyed) return null;
      socket.resume();
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
      if (isFirstWait) await afterPoll();
      isFirstWait = false;
    }
    const chunk = chunks.shift()!;
    unreadBytes -= chunk.length;
    return chunk;
  };
}
