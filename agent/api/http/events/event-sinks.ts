/** The destination to which a subscriber's events are written: a streamed HTTP response or a WebSocket. */
import type { ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { eventsOf, type PageOrMessage } from '../../../../proto/rpc/event-page.ts';
import type { LocalRecord } from '../../../../proto/schema/local-event.ts';
import { bytesOf, type TextForm, textOf } from './event-encoding.ts';

export interface EventSink {
  readonly hasRoom: boolean;
  /** Returns the value of `hasRoom` after the write. */
  write(item: PageOrMessage): boolean;
  /** Resolves when the socket's buffer has room for more data, or when the client has disconnected. */
  drained(): Promise<void>;
  end(): void;
}

/** Number of unsent bytes at which a subscriber's socket counts as full. */
const bufferedBytesMax = 64 * 1024;

export class TextSink implements EventSink {
  readonly #response: ServerResponse;
  readonly #form: TextForm;

  constructor(response: ServerResponse, form: TextForm) {
    this.#response = response;
    this.#form = form;
  }

  get hasRoom(): boolean {
    return this.#response.writableLength < bufferedBytesMax;
  }

  write(item: PageOrMessage | LocalRecord): boolean {
    // Without `uncork`, Node.js would keep the bytes until the next tick.
    this.#response.cork();
    this.#response.write('Lines' in item ? bytesOf(item, this.#form) : textOf(item, this.#form));
    this.#response.uncork();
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
    this.#response.end();
  }
}

/** Writes records to a WebSocket, one record per message. */
export class MessageSink implements EventSink {
  readonly #socket: WebSocket;
  readonly #connection: Duplex;
  #wake: () => void = () => {};

  /** `connection` carries the WebSocket. */
  constructor(socket: WebSocket, connection: Duplex) {
    this.#connection = connection;
    this.#socket = socket;
    socket.on('close', () => this.#wake());
  }

  get hasRoom(): boolean {
    return this.#socket.bufferedAmount < bufferedBytesMax;
  }

  write(item: PageOrMessage): boolean {
    if (this.#socket.readyState !== this.#socket.OPEN) return false;
    const messages = 'Lines' in item ? eventsOf(item).map(({ json }) => json) : [JSON.stringify(item)];
    // All messages of a page share one system call.
    this.#connection.cork();
    // The callback ignores errors, which only mean that the client has disconnected.
    for (const message of messages) this.#socket.send(message, { binary: false }, () => this.#wake());
    this.#connection.uncork();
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
