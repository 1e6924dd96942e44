/**
 * Frees the memory of received bytes at once. Node.js allocates a new buffer for each read, and the garbage collector lets 32 to 64 MiB
 * of them pile up. Without this, a caller could take that much memory with bytes that nobody keeps.
 */
import { MessageChannel, type MessagePort } from 'node:worker_threads';

/** Smaller buffers cause garbage collections often enough, and may be parts of a shared one. */
const freedBytesMin = 16 * 1024;

let closedPort: MessagePort | undefined;

/** The caller must be the only user of `bytes`, which may be empty afterwards. A view of a larger buffer is left alone. */
export function freeBuffer(bytes: Uint8Array): void {
  if (bytes.length < freedBytesMin || bytes.length !== bytes.buffer.byteLength) return;
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  // Node.js 20 has no `ArrayBuffer.transfer`. A closed port takes the memory of a transferred buffer, and drops it.
  closedPort.postMessage(null, [bytes.buffer as ArrayBuffer]);
}
