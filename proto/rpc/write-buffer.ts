/**
 * Buffers the frames of one connection. Frames that belong to the same event are written together, because system calls are
 * expensive. The buffer is bounded when the other side does not read.
 */
import type { ByteStream } from './byte-stream.ts';

/** Streams and all but small answers pause above this number of buffered bytes. */
export const highWaterMark = 1024 * 1024;
/** Small answers and messages do not pause. The connection is closed when this many bytes are buffered. */
export const writeBufferBytesMax = 192 * 1024 * 1024;
const joinBytesMax = 64 * 1024;

export class WriteBuffer {
  readonly #stream: ByteStream;
  readonly #defer: (run: () => void) => void;
  readonly #onOverflow: () => void;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  #waiters: Array<() => void> = [];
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
    const parts = this.#parts;
    const bytes = this.#bytes;
    this.#parts = [];
    this.#bytes = 0;
    if (parts.length === 1 || bytes <= joinBytesMax) {
      this.#stream.write(parts.length === 1 ? parts[0]! : Buffer.concat(parts, bytes));
    } else {
      for (const part of parts) this.#stream.write(part);
    }
    // There is no drain event when the kernel accepts everything at once.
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

  /** Nothing is sent after this call. */
  close(): void {
    this.#closed = true;
    this.#parts = [];
    this.#bytes = 0;
    this.#wakeAll();
  }

  #wakeAll(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }
}
