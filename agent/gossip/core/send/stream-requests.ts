/** Requests over TCP with at most one response, encrypted and labelled like packets. */
import type { DecodeErrorReason } from '../../../../proto/gossip/decode-error.ts';
import type { StreamMessage } from '../../../../proto/gossip/messages.ts';
import type { DecryptOptions } from '../../../../proto/gossip/packet.ts';
import { encodeStream, errorReply, StreamDecoder } from '../../../../proto/gossip/stream.ts';
import { streamLimits } from '../../../../proto/gossip/stream-body.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { ErrorGuard } from '../error-guard.ts';
import type { RejectedPackets } from '../rejected-packets.ts';
import {
  type StreamFailure,
  type StreamReader,
  type Streams,
  streamDone,
  streamMore,
} from '../stream-transport.ts';
import type { Timers } from '../timers.ts';
import type { PacketSender } from './packet-sender.ts';

export type StreamResult =
  | { readonly message: StreamMessage; readonly failure?: undefined }
  /** A failed request. `detail` is shown to the operator after "could not reach …: ". */
  | {
      readonly message?: undefined;
      readonly failure: StreamFailure | 'garbled' | 'rejected';
      readonly detail: string;
    };

export interface StreamRequestsOptions {
  readonly streams: Streams;
  readonly guard: ErrorGuard;
  readonly timers: Timers;
  readonly sender: PacketSender;
  readonly decryptOptions: () => DecryptOptions;
  readonly rejectedPackets: RejectedPackets;
}

/**
 * Limits for the response to a ping. With indirect pings, another member can make this agent open many such
 * streams.
 */
const ackLimits = { ...streamLimits, bytesMax: 4_096 };

export class StreamRequests {
  readonly #options: StreamRequestsOptions;

  constructor(options: StreamRequestsOptions) {
    this.#options = options;
  }

  /**
   * Sends a request over TCP. Calls `onConnected` when the connection is established, and `onDone` once with
   * the response or the failure. If `onDone` throws for a response and the guard catches that, `onDone` is
   * called again with a failure.
   */
  request(
    to: Endpoint,
    message: StreamMessage,
    timeoutMs: number,
    onDone: (result: StreamResult) => void,
    onConnected?: () => void,
  ): void {
    const { decryptOptions, guard, rejectedPackets, timers } = this.#options;
    const decoder = new StreamDecoder(
      'server',
      decryptOptions(),
      message.type === 'ping' ? ackLimits : streamLimits,
    );
    const onError = () => onDone({ failure: 'error', detail: 'internal error, see the log of this agent' });
    const reader: StreamReader = {
      ...(onConnected === undefined ? {} : { open: onConnected }),
      receive: (bytes) => {
        const progress = decoder.push(bytes);
        if (progress.state === 'incomplete') return streamMore;
        if (progress.state === 'invalid') {
          rejectedPackets.count(to, progress.reason);
          onDone({ failure: 'garbled', detail: explainDecodeError(progress.reason) });
        } else if (progress.message.type === 'err') {
          onDone({ failure: 'rejected', detail: `the member replied: ${progress.message.error}` });
        } else onDone({ message: progress.message });
        return streamDone;
      },
      fail: (failure) => onDone({ failure, detail: failureTexts[failure] }),
    };
    if (!this.#exchange(to, message, timeoutMs, guardedReader(reader, guard, onError)))
      timers.after(0, onError);
  }

  /** Sends a message that has no response. Like a UDP packet, it may be lost. */
  send(to: Endpoint, message: StreamMessage, timeoutMs: number): void {
    this.#exchange(to, message, timeoutMs, null);
  }

  /** Reads one request from an accepted connection and replies with what `serve` returns. */
  accept(from: Endpoint, serve: (message: StreamMessage) => StreamMessage | null): StreamReader {
    const { decryptOptions, guard, rejectedPackets } = this.#options;
    const decoder = new StreamDecoder('client', decryptOptions());
    const reader: StreamReader = {
      receive: (bytes) => {
        const progress = decoder.push(bytes);
        if (progress.state === 'incomplete') return streamMore;
        if (progress.state === 'complete') return this.#reply(serve(progress.message));
        rejectedPackets.count(from, progress.reason);
        return this.#reply(errorReply(progress.reason) ?? null);
      },
      fail: () => {
        const reason = decoder.end();
        if (reason !== undefined) rejectedPackets.count(from, reason);
      },
    };
    return guardedReader(reader, guard, () => {});
  }

  /** Returns false if the message was dropped because of an exception. */
  #exchange(to: Endpoint, message: StreamMessage, timeoutMs: number, reader: StreamReader | null): boolean {
    const { guard, streams } = this.#options;
    const isSent = guard(() => {
      streams.exchange(to, this.#encode(message, 'client'), timeoutMs, reader);
      return true;
    });
    return isSent ?? false;
  }

  #reply(message: StreamMessage | null) {
    return { done: true as const, reply: message === null ? null : this.#encode(message, 'server') };
  }

  #encode(message: StreamMessage, side: 'client' | 'server'): Uint8Array {
    const { decryptOptions, sender } = this.#options;
    const { label } = decryptOptions();
    return encodeStream(message, { sender: side, label, compress: false, seal: sender.nextSeal() });
  }
}

/**
 * Returns a reader that calls `onError` and ends the stream if the guard catches an exception for received
 * data.
 */
function guardedReader(reader: StreamReader, guard: ErrorGuard, onError: () => void): StreamReader {
  return {
    ...(reader.open && { open: () => guard(() => reader.open?.()) }),
    receive: (bytes) => {
      const step = guard(() => reader.receive(bytes));
      if (step === undefined) guard(onError);
      return step ?? streamDone;
    },
    fail: (failure) => guard(() => reader.fail(failure)),
  };
}

const failureTexts: { readonly [failure in StreamFailure]: string } = {
  refused: 'connection refused',
  unreachable: 'no route to host',
  timeout: 'timeout',
  closed: 'connection closed without a response',
  error: 'connection error',
};

/**
 * Explains to the operator why a response could not be decoded. Usually the two agents have different
 * `encrypt` settings.
 */
function explainDecodeError(reason: DecodeErrorReason): string {
  switch (reason) {
    case 'no-keys':
      return 'the member encrypts gossip and this agent has no key: set `encrypt` to the key of the cluster';
    case 'not-encrypted':
      return 'this agent encrypts gossip and the member does not: use the same `encrypt` on both';
    case 'wrong-key':
      return 'the member uses another gossip key';
    default:
      return `invalid response (${reason})`;
  }
}
