/**
 * Reads a socket chunk by chunk. A stream's async iterator does the same, but setting it up costs more than
 * reading a small response.
 */
import type { Socket } from 'node:net';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import { afterPoll } from '../after-poll.ts';

/**
 * The socket is paused when this many bytes or chunks are unread. Chunks have their own limit, because a TLS
 * server can send each byte as a chunk. The limits let a usual response arrive without a pause, because
 * Node.js drops what a paused socket has buffered if the server then resets the connection.
 */
const unreadBytesMax = 65_536;
const unreadChunksMax = 64;

/**
 * Returns a function that resolves with the socket's next chunk, or with null at the end. After a socket
 * error or an abort, the function first returns the chunks that have already arrived, and then rejects. Do
 * not call it again before the previous call has settled.
 *
 * To save CPU time, the first chunk is returned after `afterPoll`, unless a limit is reached or `signal`
 * fires before that.
 */
export function chunksOf(
  socket: Socket,
  signal: LightAbortSignal,
  onFirstChunk?: () => void,
): () => Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let unreadBytes = 0;
  let waitsForPoll = true;
  let wake: (() => void) | null = null;
  const wakeNow = () => {
    waitsForPoll = false;
    wake?.();
    wake = null;
  };
  const onChange = () => {
    if (waitsForPoll) void afterPoll().then(wakeNow);
    else wakeNow();
  };
  const onData = (chunk: Buffer) => {
    onFirstChunk?.();
    onFirstChunk = undefined;
    chunks.push(chunk);
    unreadBytes += chunk.length;
    if (unreadBytes < unreadBytesMax && chunks.length < unreadChunksMax) return onChange();
    socket.pause();
    wakeNow();
  };
  const onClose = () => {
    // A closed socket stays in the heap until a full garbage collection, and would keep all that its
    // listeners refer to.
    socket.off('data', onData).off('end', onChange).off('close', onClose);
    onChange();
  };
  socket.on('data', onData).on('end', onChange).on('close', onClose);
  // An abort must not wait, because `withinDeadline` would then replace the caller's error with a less
  // specific one.
  signal.addEventListener('abort', wakeNow);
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
    }
    const chunk = chunks.shift()!;
    unreadBytes -= chunk.length;
    return chunk;
  };
}
