/** A WebSocket as a stream of bytes, over which TLS can run. */
import { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import type { InputPacer } from './input-pacer.ts';

/** `waitedMs` means the same as in `ByteStream`. */
export type WebSocketStream = Duplex & { readonly waitedMs: number };

/** Size of the largest message. A receiver holds a whole message in memory before TLS sees its first byte. */
const messageBytesMax = 32 * 1024;

/**
 * TLS gets a message in pieces that fit into its first buffer of 1 KiB. Otherwise Node.js adds a buffer of
 * 16 KiB, and never frees it.
 */
const pieceBytes = 1_000;

/**
 * The options of `ws` for both ends. The limits on parts bound the memory of a message that arrives byte by
 * byte.
 */
export const webSocketOptions = {
  maxPayload: messageBytesMax,
  maxFragments: 256,
  maxBufferedChunks: 1_024,
  perMessageDeflate: false,
};

/**
 * Unlike `createWebSocketStream` of `ws`, this stream splits a large write into messages, and does not wait
 * for the closing handshake when it is destroyed, because the other side may be gone. With `pacer`, received
 * data may have to wait for its turn.
 */
export function streamOf(webSocket: WebSocket, pacer?: InputPacer): WebSocketStream {
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => webSocket.resume(),
    write(bytes: Buffer, _encoding, done) {
      let start = 0;
      for (; bytes.length - start > messageBytesMax; start += messageBytesMax)
        webSocket.send(bytes.subarray(start, start + messageBytesMax));
      // A failed send closes the WebSocket, which ends this stream.
      if (webSocket.bufferedAmount >= messageBytesMax)
        return webSocket.send(bytes.subarray(start), () => done());
      // Waiting for a small write would cost each ping one more turn of the event loop.
      webSocket.send(bytes.subarray(start));
      done();
    },
    final(done) {
      webSocket.close();
      done();
    },
    destroy(error, done) {
      webSocket.terminate();
      done(error);
    },
  });
  const result = Object.assign(stream, { waitedMs: 0 });
  /** The messages that wait for `pacer`, and when the first of them arrived. */
  const waiting = { messages: [] as Buffer[], sinceMs: 0, isClosed: false };
  const passOn = () => {
    result.waitedMs = Math.floor(performance.now() - waiting.sinceMs);
    for (const message of waiting.messages.splice(0))
      for (let start = 0; start < message.length; start += pieceBytes)
        if (!stream.push(message.subarray(start, start + pieceBytes))) webSocket.pause();
    result.waitedMs = 0;
    if (waiting.isClosed) stream.destroy();
  };
  webSocket.on('message', (message: Buffer) => {
    if (message.length === 0) return;
    // Further data stays in the kernel, until `read` asks for it.
    if (waiting.messages.push(message) > 1) return webSocket.pause();
    waiting.sinceMs = performance.now();
    if (pacer === undefined) passOn();
    else pacer.run(passOn);
  });
  // An invalid frame is only the end of the connection. Caddy 2.6 sends one to every server when it reloads.
  webSocket.on('error', () => webSocket.terminate());
  webSocket.on('close', () => {
    waiting.isClosed = true;
    if (waiting.messages.length === 0) stream.destroy();
  });
  return result;
}
