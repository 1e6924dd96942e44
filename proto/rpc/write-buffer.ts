/**
 * Buffers the outgoing frames of one connection. Frames that are sent while one event is handled are written
 * together, because system calls are expensive. The buffer has a size limit, in case the other side stops
 * reading.
 */
import type { ByteStream } from './byte-stream.ts';

/**
 * While more than this many bytes are buffered, streams and medium or large answers wait before they send
 * more. Small answers never wait.
 */
export const highWaterMark = 1024 * 1024;
/**
 * The connection is closed once more than this many bytes are buffered. This limit is needed because small
 * answers and messages are added even if the buffer is full.
 */
export const writeBufferBytesMax = 192 * 1024 * 1024;
const joinBytesMax = 64 * 1024;

export class WriteBuffer {
  readonly #stream: ByteStream;
  readonly #defer: (run: () => void) => void;
  readonly #onOverflow: () => void;
  /** The arrays are emptied and not replaced, for the same reason as in `FrameReader`. */
  readonly #parts: Uint8Array[] = [];
  readonly #waiters: Array<() => void> = [];
  #bytes = 0;
  #closed = false;

  /** `defer` runs a function after the current event was handled. */
  constructor(stream: ByteStream, defer: (run: () => void) => void, onOverflow: () => void) {
    this.#stream = stream;
    this.#defer = defer;
    this.#onOverflow = onOverflow;
  }

  /** Bytes that were not passed to the kernel yet. */
  get waitingBytes(): number {
    return this.#bytes + this.#stream.bufferedBytes;
  }

  get isFull(): boolean {
    return !this.#closed && this.waitingBytes > highWaterMark;
  }

  send(frame: Uint8Array): void {
    if (this.#closed) return;
    this.#parts.push(frame);
    this.#bytes += frame.length;
    if (this.#parts.length === 1) this.#defer(() => this.flush());
    if (this.waitingBytes > writeBufferBytesMax) this.#onOverflow();
  }

  flush(): void {
    if (this.#closed || this.#parts.length === 0) return;
    const parts = this.#parts.splice(0);
    const bytes = this.#bytes;
    this.#bytes = 0;
    if (parts.length === 1 || bytes <= joinBytesMax) {
      this.#stream.write(parts.length === 1 ? parts[0]! : Buffer.concat(parts, bytes));
    } else {
      for (const part of parts) this.#stream.write(part);
    }
    // Wake the waiting senders here, because there is no drain event if the kernel accepts everything at
    // once.
    if (this.waitingBytes <= highWaterMark) this.#wakeAll();
  }

  /** Resolves when the buffer has room again or the connection is closed. */
  async drained(): Promise<void> {
    while (this.isFull) {
      await new Promise<void>((resolve) => {
        this.#waiters.push(resolve);
      });
    }
  }

  onDrain(): void {
    this.#wakeAll();
  }

  /** Discards the buffered frames. Nothing is sent after this call. */
  close(): void {
    this.#closed = true;
    this.#parts.length = 0;
    this.#bytes = 0;
    this.#wakeAll();
  }

  #wakeAll(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
