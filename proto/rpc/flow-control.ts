/**
 * Flow control of one stream. The reader allows the writer to send a number of bytes (the credit). The writer
 * pauses when the credit is used up, and the reader grants more as it consumes items. A reader that stops
 * consuming therefore holds only about `windowBytes` of memory, and does not block other streams.
 */
import { HandshakeError } from './handshake/handshake-error.ts';

/** Maximum bytes that a reader buffers; the last item may exceed it. */
export const windowBytes = 64 * 1024;
/**
 * Maximum number of bytes that the receiver buffers for an answer that is so large that it is sent in several
 * frames.
 */
export const answerWindowBytes = 256 * 1024;

/** Tracks how many more bytes the writer of a stream may send (its credit). */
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
  /**
   * The number of values in all pieces so far. Counted only if the writer is not a server; see `checkFrame`.
   */
  receivedValues = 0;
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

  /**
   * Buffers a received item. Throws a `HandshakeError` if the writer has sent more bytes than the reader
   * allowed.
   */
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

  /**
   * Marks the stream as ended, with an error or with null. Later calls have no effect. `take` still returns
   * the items that were received before.
   */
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
    // Grant new credit only after half of the window has been consumed. A credit frame for every item would
    // double the traffic.
    if (this.#takenBytes * 2 >= this.#bytesMax && this.#ending === undefined) {
      this.#grant(this.#takenBytes);
      this.#takenBytes = 0;
    }
  }
}
