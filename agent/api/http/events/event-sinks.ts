/** The destination to which a subscriber's events are written: a streamed HTTP response or a WebSocket. */
import type { ServerResponse } from 'node:http';
import type { WebSocket } from 'ws';
import type { StreamRecord } from '../../../../proto/schema/event.ts';
import type { LocalRecord } from '../../../../proto/schema/local-event.ts';
import { type EventBatch, jsonOf, type TextForm, textOf } from './event-encoding.ts';

export interface EventSink {
  readonly hasRoom: boolean;
  /** `write` and `writeBatch` return the value of `hasRoom` after the write. */
  write(record: StreamRecord): boolean;
  writeBatch(batch: EventBatch): boolean;
  /** Resolves when the socket's buffer has room for more data, or when the client has disconnected. */
  drained(): Promise<void>;
  end(): void;
}

/** Number of unsent bytes at which a subscriber's socket counts as full. */
const bufferedBytesMax = 64 * 1024;

export class TextSink implements EventSink {
  readonly #response: ServerResponse;
  readonly #form: TextForm;
  #isCorked = false;

  constructor(response: ServerResponse, form: TextForm) {
    this.#response = response;
    this.#form = form;
  }

  get hasRoom(): boolean {
    return this.#response.writableLength < bufferedBytesMax;
  }

  /**
   * Writes one record to the response. Records that are written in the same turn of the event loop are sent
   * together.
   */
  write(record: StreamRecord | LocalRecord): boolean {
    if (!this.#isCorked) {
      this.#isCorked = true;
      this.#response.cork();
      setImmediate(() => this.#uncork());
    }
    this.#response.write(textOf(record, this.#form));
    return this.hasRoom;
  }

  writeBatch(batch: EventBatch): boolean {
    this.#response.write(batch.bytes(this.#form));
    return this.hasRoom;
  }

  async drained(): Promise<void> {
    while (!this.hasRoom && !this.#response.destroyed) {
      await new Promise<void>((resolve) => {
        const done = () => {
          this.#response.off('drain', done);
          this.#response.off('close', done);
          resolve();
        };
        this.#response.once('drain', done);
        this.#response.once('close', done);
      });
    }
  }

  end(): void {
    // Node.js drops data that is still corked when the response ends.
    this.#uncork();
    this.#response.end();
  }

  #uncork(): void {
    if (!this.#isCorked) return;
    this.#isCorked = false;
    this.#response.uncork();
  }
}

/** Writes records to a WebSocket, one record per message. */
export class MessageSink implements EventSink {
  readonly #socket: WebSocket;
  #wake: () => void = () => {};

  constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.on('close', () => this.#wake());
  }

  get hasRoom(): boolean {
    return this.#socket.bufferedAmount < bufferedBytesMax;
  }

  write(record: StreamRecord): boolean {
    if (this.#socket.readyState !== this.#socket.OPEN) return false;
    // The callback ignores errors, which only mean that the client has disconnected.
    this.#socket.send(jsonOf(record), () => this.#wake());
    return this.hasRoom;
  }

  writeBatch(batch: EventBatch): boolean {
    for (const record of batch.records) this.write(record);
    return this.hasRoom;
  }

  async drained(): Promise<void> {
    while (!this.hasRoom && this.#socket.readyState === this.#socket.OPEN) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  end(): void {
    this.#socket.close(1000);
  }
}
