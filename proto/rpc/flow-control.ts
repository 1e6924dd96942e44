/**
 * Flow control of one stream. The reader grants credit in bytes, the writer stops when it is used up, and the reader grants
 * more as it consumes. A reader that stops costs one window of memory and does not block other streams.
 */
import { HandshakeError } from './handshake/handshake-error.ts';

/** Maximum bytes that a reader buffers; the last item may exceed it. */
export const windowBytes = 64 * 1024;
/** The same for the pieces of a large answer. */
export const answerWindowBytes = 256 * 1024;

/** Credit of the writer. */
export class SendWindow {
  #credit: number;
  #closed = false;
  #wake: () => void = () => {};

  constructor(credit: number) {
    this.#credit = credit;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Resolves with true when the next item may be sent, with false when the stream has ended. */
  async open(): Promise<boolean> {
    while (!this.#closed && this.#credit <= 0) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return !this.#closed;
  }

  spend(bytes: number): void {
    this.#credit -= bytes;
  }

  grant(bytes: number): void {
    this.#credit += bytes;
    this.#wake();
  }

  close(): void {
    this.#closed = true;
    this.#wake();
  }
}

/** Received items that were not read yet. */
export class ReceiveWindow {
  readonly #grant: (bytes: number) => void;
  readonly #items: Array<{ readonly value: unknown; readonly bytes: number }> = [];
  readonly #bytesMax: number;
  #heldBytes = 0;
  #takenBytes = 0;
  /** How the stream ended: undefined while it is open, null without an error. */
  #ending: Error | null | undefined;
  #wake: () => void = () => {};

  /** `grant` sends credit to the writer. */
  constructor(grant: (bytes: number) => void, bytesMax = windowBytes) {
    this.#grant = grant;
    this.#bytesMax = bytesMax;
  }

  /** Throws a `HandshakeError` when the writer exceeds its credit. */
  push(value: unknown, bytes: number): void {
    if (this.#heldBytes > this.#bytesMax) {
      throw new HandshakeError(
        'oversized',
        'PROTOCOL',
        'the other side sent more stream data than its credit allows',
      );
    }
    this.#items.push({ value, bytes });
    this.#heldBytes += bytes;
    this.#wake();
  }

  /** Only the first call counts. Items received before are still returned. */
  end(reason: Error | null): void {
    if (this.#ending === undefined) this.#ending = reason;
    this.#wake();
  }

  /** The next item; undefined at the end of the stream. Throws the error with which the stream ended. */
  async take(): Promise<{ readonly value: unknown } | undefined> {
    for (;;) {
      const item = this.#items.shift();
      if (item !== undefined) {
        this.#account(item.bytes);
        return item;
      }
      if (this.#ending === null) return undefined;
      if (this.#ending !== undefined) throw this.#ending;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #account(bytes: number): void {
    this.#heldBytes -= bytes;
    this.#takenBytes += bytes;
    // Grants half a window at a time: a credit frame for every item would double the traffic.
    if (this.#takenBytes * 2 >= this.#bytesMax && this.#ending === undefined) {
      this.#grant(this.#takenBytes);
      this.#takenBytes = 0;
    }
  }
}
