/**
 * Runs the handlers for calls, messages and streams of the other side and sends the results. The number of
 * running handlers is limited; further requests are rejected with BUSY.
 */

import { beyondLimit, decode, encode, type InputLimit, isWithin } from '../encoding/codec.ts';
import { isIntegerIn } from '../encoding/type-guards.ts';
import { ExpectedError, isExpected } from '../errors.ts';
import type { Clock } from '../runtime/host.ts';
import { freeBuffer } from '../runtime/listeners/free-buffer.ts';
import { encodeError } from './error-codec.ts';
import { answerWindowBytes, SendWindow } from './flow-control.ts';
import { encodeFrame, type Frame, headerBytes, ownBufferBytesMin } from './frames.ts';
import { invalidInput } from './handshake/handshake-error.ts';
import { inputLimits, readRequestHead } from './input-limits.ts';
import { callsWaitingMax } from './pending-calls.ts';
import { ResultSender } from './result-sender.ts';
import type { RpcHandlers, RpcPeer } from './rpc.ts';
import type { WriteBuffer } from './write-buffer.ts';

/** Maximum number of running calls on the connection of an agent. */
const callsServedMax = 4096;
/** Maximum number of streams per connection; one agent can have ten thousand subscribers. */
export const streamsServedMax = 16_384;

/** The RPC methods that this side of a connection implements. Calls of any other method are rejected. */
export interface Handlers extends Pick<RpcHandlers, 'limitOf' | 'answerAtOnce'> {
  readonly calls?: Partial<RpcHandlers['calls']>;
  readonly messages?: Partial<RpcHandlers['messages']>;
  readonly streams?: Partial<RpcHandlers['streams']>;
}

type Call = (params: unknown, peer: RpcPeer) => Promise<unknown>;
type Message = (params: unknown, peer: RpcPeer) => void;
type Stream = (params: unknown, peer: RpcPeer, signal: AbortSignal) => AsyncIterable<unknown>;

interface RunningStream {
  readonly window: SendWindow;
  readonly abort: AbortController;
}

interface ClientHost {
  readonly hostKey: string;
  /**
   * Counts a request toward the budget of the host, and returns the function that releases it. Throws BUSY
   * beyond the budget.
   */
  reserve(kind: 'calls' | 'streams', params: unknown, encodedBytes: number): () => void;
}

export interface DispatcherHost {
  readonly clock: Clock;
  readonly handlers: Handlers;
  /** Called when a handler throws an error that is not an `ExpectedError`. */
  readonly onBug: (error: unknown, method: string) => void;
  /**
   * Present if the other side is a client host. All connections with the same `hostKey` share their limits.
   */
  readonly client?: ClientHost | undefined;
}

export class Dispatcher {
  readonly #host: DispatcherHost;
  readonly #writeBuffer: WriteBuffer;
  readonly #peer: () => RpcPeer;
  readonly #streams = new Map<number, RunningStream>();
  /**
   * The running calls by ID. If a call is cancelled, its handler keeps running, but the answer is not sent.
   */
  readonly #calls = new Map<number, SendWindow>();
  readonly #results: ResultSender;
  /** The size of the requests that are not decoded yet, because their token is being looked up. */
  #undecodedBytes = 0;
  #stopped = false;

  constructor(host: DispatcherHost, writeBuffer: WriteBuffer, peer: () => RpcPeer) {
    this.#host = host;
    this.#writeBuffer = writeBuffer;
    this.#peer = peer;
    this.#results = new ResultSender(host.clock, writeBuffer);
  }

  /** Whether no call or stream of the other side is running. */
  get idle(): boolean {
    return this.#calls.size === 0 && this.#streams.size === 0 && this.#undecodedBytes === 0;
  }

  get streams(): number {
    return this.#streams.size;
  }

  /**
   * Handles a frame from the calling side. Throws a `HandshakeError` if the frame is invalid. `onIdle` is
   * called whenever a call or stream has ended.
   */
  receive(frame: Frame, onIdle: () => void): void {
    const { kind, id, body } = frame;
    switch (kind) {
      case 'call':
      case 'message':
      case 'open':
        if (this.#peer().kind === 'server' || isWithin(body, inputLimits.small)) this.#start(frame, onIdle);
        else void this.#startLarge(frame, onIdle);
        return;
      case 'credit':
        (this.#streams.get(id)?.window ?? this.#calls.get(id))?.grant(decodeCredit(decode(body)));
        return;
      default:
        this.#calls.get(id)?.close();
        this.#calls.delete(id);
        this.#stopStream(id);
    }
  }

  /** Ends every stream with STOPPING. */
  stopStreams(): void {
    for (const id of [...this.#streams.keys()]) {
      this.#fail(id, new ExpectedError('STOPPING'));
      this.#stopStream(id);
    }
  }

  /** Abandons all running calls and streams after the connection has closed. */
  stop(): void {
    this.#stopped = true;
    for (const window of this.#calls.values()) window.close();
    this.#calls.clear();
    for (const id of [...this.#streams.keys()]) this.#stopStream(id);
  }

  #start(frame: Frame, onIdle: () => void): void {
    const request = decodeRequest(frame);
    const answer =
      frame.kind === 'call' &&
      this.#host.handlers.answerAtOnce?.(request.method, request.params, this.#peer());
    if (answer) this.#writeBuffer.send(encodeFrame('answer', frame.id, encode(answer)));
    else if (frame.kind === 'call') void this.#answer(frame.id, request).then(onIdle);
    else if (frame.kind === 'open') void this.#stream(frame.id, request).then(onIdle);
    else this.#receiveMessage(request);
  }

  /**
   * Starts a large request if its method and token allow that size, and otherwise refuses it without decoding
   * it. The connection stays open, because an agent also sends the requests of its API clients.
   */
  async #startLarge(frame: Frame, onIdle: () => void): Promise<void> {
    const bytes = frame.body.length;
    let method = '';
    try {
      if (this.#undecodedBytes > inputLimits.usual.bytesMax) throw new ExpectedError('BUSY');
      const head = readRequestHead(frame.body);
      method = head.method;
      let limit = this.#host.handlers.limitOf?.(method, this.#peerWith(head.token)) ?? inputLimits.usual;
      if (limit instanceof Promise) limit = await this.#waitForLimit(limit, bytes);
      if (!isWithin(frame.body, limit)) throw beyondLimit(limit);
      if (!this.#stopped) this.#start(frame, onIdle);
    } catch (error) {
      this.#report(error, method);
      if (hasOwnBuffer(frame)) freeBuffer(new Uint8Array(frame.body.buffer));
      if (frame.kind !== 'message') this.#fail(frame.id, error);
      onIdle();
    }
  }

  async #waitForLimit(limit: Promise<InputLimit>, bytes: number): Promise<InputLimit> {
    this.#undecodedBytes += bytes;
    try {
      return await limit;
    } finally {
      this.#undecodedBytes -= bytes;
    }
  }

  async #answer(id: number, { method, params, token, bytes, relayHost }: Request): Promise<void> {
    // A follower forwards the calls of many hosts, and one busy host must leave room for the health changes
    // of the others.
    const isServer = this.#peer().kind === 'server';
    if (this.#calls.size >= (isServer ? callsWaitingMax : callsServedMax))
      return this.#fail(id, new ExpectedError('BUSY'));
    const window = new SendWindow(answerWindowBytes);
    this.#calls.set(id, window);
    let release: (() => void) | undefined;
    try {
      release = this.#host.client?.reserve('calls', params, bytes);
      const answer = await this.#handler<Call>('calls', method)(params, this.#peerWith(token));
      const host = isServer ? relayHost : this.#host.client?.hostKey;
      const sending = this.#results.send('answer', id, answer, window, host);
      if (sending !== undefined) await sending;
    } catch (error) {
      this.#report(error, method);
      if (this.#calls.has(id)) this.#fail(id, error);
    } finally {
      release?.();
      this.#calls.delete(id);
    }
  }

  #receiveMessage({ method, params, token }: Request): void {
    try {
      this.#handler<Message>('messages', method)(params, this.#peerWith(token));
    } catch (error) {
      this.#report(error, method);
    }
  }

  async #stream(id: number, { method, params, credit, token, bytes }: Request): Promise<void> {
    // If the ID is in use, end the earlier stream. Nothing could end it later, not even the end of the
    // connection.
    this.#stopStream(id);
    if (this.#streams.size >= streamsServedMax) return this.#fail(id, new ExpectedError('BUSY'));
    const stream = { window: new SendWindow(credit), abort: new AbortController() };
    this.#streams.set(id, stream);
    let release: (() => void) | undefined;
    try {
      release = this.#host.client?.reserve('streams', params, bytes);
      const items = this.#handler<Stream>('streams', method)(
        params,
        this.#peerWith(token),
        stream.abort.signal,
      );
      for await (const item of items) {
        if (stream.abort.signal.aborted) return;
        const sending = this.#results.send('item', id, item, stream.window);
        if (sending !== undefined) await sending;
        await this.#writeBuffer.drained();
        if (!(await stream.window.open())) return;
      }
      if (this.#streams.get(id) === stream) this.#writeBuffer.send(encodeFrame('end', id));
    } catch (error) {
      this.#report(error, method);
      if (this.#streams.get(id) === stream) this.#fail(id, error);
    } finally {
      release?.();
      if (this.#streams.get(id) === stream) this.#streams.delete(id);
    }
  }

  #peerWith(token: string | undefined): RpcPeer {
    const { client } = this.#host;
    const peer = client === undefined ? this.#peer() : { ...this.#peer(), hostKey: client.hostKey };
    return token === undefined ? peer : { ...peer, token };
  }

  #handler<H>(group: 'calls' | 'messages' | 'streams', method: string): H {
    const handlers: Record<string, unknown> = this.#host.handlers[group] ?? {};
    if (!Object.hasOwn(handlers, method)) {
      throw new ExpectedError(
        'PROTOCOL',
        `RPC method ${method} is not supported: the agent that received the call may be older`,
      );
    }
    return handlers[method] as H;
  }

  #stopStream(id: number): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    stream?.window.close();
    stream?.abort.abort();
  }

  #fail(id: number, error: unknown): void {
    this.#writeBuffer.send(encodeFrame('failure', id, encodeError(error)));
  }

  #report(error: unknown, method: string): void {
    if (!isExpected(error) && !this.#stopped) this.#host.onBug(error, method);
  }
}

interface Request {
  readonly method: string;
  readonly params: unknown;
  readonly token: string | undefined;
  /** See `CallOptions`. */
  readonly relayHost: string | undefined;
  /**
   * Number of bytes that may be sent on a new stream before its reader must grant more (flow control). 0 for
   * calls and messages.
   */
  readonly credit: number;
  readonly bytes: number;
}

function decodeRequest(frame: Frame): Request {
  const body = decode(frame.body);
  if (!Array.isArray(body) || typeof body[0] !== 'string') {
    throw invalidInput(`${frame.kind} frame without a method name`);
  }
  const [method, params, credit, token, relayHost] = body as [string, ...unknown[]];
  const bytes = frame.body.length;
  // Free the buffer of a large request now, or such buffers would pile up until the next garbage collection.
  // This is safe unless the parameters contain byte fields, which are views into the buffer.
  if (hasOwnBuffer(frame) && !mayHaveBytes(params, 16)) freeBuffer(new Uint8Array(frame.body.buffer));
  return {
    method,
    params,
    bytes,
    token: typeof token === 'string' ? token : undefined,
    relayHost: typeof relayHost === 'string' ? relayHost : undefined,
    credit: frame.kind === 'open' ? decodeCredit(credit) : 0,
  };
}

function hasOwnBuffer({ body }: Frame): boolean {
  return body.length > ownBufferBytesMin && body.byteOffset === headerBytes;
}

/**
 * Whether `value` may contain a Uint8Array. To be safe, this also returns true if the value is nested more
 * than `depth` levels.
 */
function mayHaveBytes(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (value instanceof Uint8Array || depth === 0) return true;
  return Object.values(value).some((inner) => mayHaveBytes(inner, depth - 1));
}

function decodeCredit(value: unknown): number {
  if (isIntegerIn(value, 0)) return value;
  throw invalidInput('invalid credit: expected a number of bytes');
}
