/** Reads a socket chunk by chunk. The async iterator of a stream does the same, but its setup costs more than a small response. */
import type { Socket } from 'node:net';
import type { LightAbortSignal } from '../../../proto/light-abort.ts';

/**
 * Returns a function that resolves with the next chunk, or with null at the end. After the chunks that have arrived, it rejects with the
 * error of the socket or the reason of the signal. Call it again only when the last call has settled.
 */
export function chunksOf(socket: Socket, signal: LightAbortSignal): () => Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let wake: (() => void) | null = null;
  const onChange = () => {
    wake?.();
    wake = null;
  };
  socket.on('data', (chunk: Buffer) => {
    // The server must wait while chunks are unread.
    if (chunks.push(chunk) > 1) socket.pause();
    onChange();
  });
  socket.on('end', onChange).on('close', onChange);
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
    }
    return chunks.shift()!;
  };
}
