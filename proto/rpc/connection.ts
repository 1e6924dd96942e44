/**
 * An RPC connection after its handshake: calls, messages and streams in both directions over one byte stream.
 *
 *     caller               callee
 *     call         ─▶                one answer or failure is returned
 *     message ─▶                nothing is returned
 *     open         ─▶                items are returned while there is credit, then end or failure
 *     credit       ─▶                more items may be sent
 *     cancel       ─▶                the caller does not need the rest
 *
 * A large item is sent as `piece` frames. A large answer is `large`, pieces while there is credit, then end
 * or failure.
 *
 * Both sides can also send `ping`, which the other side answers with `pong`, `cluster` with a new cluster id,
 * and `closing`, after which the connection accepts no new calls.
 *
 * `dispatcher.ts` handles the calls of the other side.
 */

import { decode, encode } from '../encoding/codec.ts';
import { ExpectedError } from '../errors.ts';
import { pingMsMax } from '../remote/ping.ts';
import type { Endpoint } from '../runtime/host.ts';
import type { ByteStream } from './byte-stream.ts';
import { Dispatcher, type DispatcherHost } from './dispatcher.ts';
import { decodeError } from './error-codec.ts';
import { answerWindowBytes, ReceiveWindow, windowBytes } from './flow-control.ts';
import {
  agentFrameBytesMax,
  encodeFrame,
  type Frame,
  type FrameKind,
  type FrameReader,
  frameBytesMax,
  headerBytes,
} from './frames.ts';
import {
  checkRole,
  foreignCluster,
  type HandshakeHost,
  type HandshakeResult,
  isShortText,
  type Side,
  sameCluster,
} from './handshake/handshake.ts';
import { decodeObject, HandshakeError, invalidInput, toHandshakeError } from './handshake/handshake-error.ts';
import { checkFrame } from './input-limits.ts';
import { Keepalive } from './keepalive.ts';
import { answerTooLarge, EncodedPiece, joinPieces, LargeAnswer } from './large-answer.ts';
import { PendingCalls } from './pending-calls.ts';
import type {
  CallMethod,
  CallOptions,
  MessageMethod,
  Rpc,
  RpcCalls,
  RpcMessages,
  RpcPeer,
  RpcStreams,
  StreamMethod,
} from './rpc.ts';
import { WriteBuffer } from './write-buffer.ts';

export interface ConnectionHost
  extends DispatcherHost,
    Pick<HandshakeHost, 'checkCertificate' | 'identity' | 'seenNonces'> {
  /**
   * Runs a function after the current event was handled: `process.nextTick`, or `queueMicrotask` in virtual
   * time.
   */
  readonly defer: (run: () => void) => void;
  /**
   * Returns the secret of the ACL token for calls that do not specify one. Servers need no token, because
   * they trust each other.
   */
  readonly ownToken?: () => string | undefined;
}

/** The shortest time between two signs of life on a remote connection while a large frame arrives. */
const progressMs = 1_000;

export class RpcConnection implements Rpc {
  readonly remote: Endpoint;
  /** Random ID of the remote process, which changes when it restarts; see `HandshakeHost.instance`. */
  readonly peerInstance: string;
  /** Whether this side opened the connection. */
  readonly dialed: boolean;
  /** Negotiated protocol version. */
  readonly protocol: number;
  readonly #closed = Promise.withResolvers<HandshakeError | ExpectedError | undefined>();
  /** Resolves when the connection is closed, with the reason; undefined after a normal close. */
  readonly closed = this.#closed.promise;

  readonly #host: ConnectionHost;
  readonly #stream: ByteStream;
  readonly #reader: FrameReader;
  readonly #writeBuffer: WriteBuffer;
  readonly #dispatcher: Dispatcher;
  readonly #calls: PendingCalls;
  readonly #keepalive: Keepalive;
  readonly #streams = new Map<number, ReceiveWindow>();
  /**
   * The IDs of the calls whose large answer is still arriving in `piece` frames. These calls have an entry in
   * `#streams`, although they are not streams.
   */
  readonly #largeAnswers = new Set<number>();
  #peer: RpcPeer;
  #open = true;
  #closing: 'no' | 'peer' | 'local' = 'no';
  #onUnusable: () => void = () => {};
  #lastId = 0;
  #receivedMs: number;
  #nextProgressMs = 0;

  constructor(stream: ByteStream, side: Side, result: HandshakeResult, host: ConnectionHost) {
    this.remote = stream.remote;
    this.peerInstance = result.instance;
    this.protocol = result.protocol;
    this.dialed = side === 'caller';
    this.#peer = result.peer;
    this.#host = host;
    this.#receivedMs = host.clock.nowMs();
    this.#stream = stream;
    this.#reader = result.reader;
    this.#reader.bytesMax = this.#peer.kind === 'server' || this.dialed ? frameBytesMax : agentFrameBytesMax;
    this.#reader.freesChunks = stream.hasOwnChunks === true && !this.dialed && this.#peer.kind !== 'server';
    this.#calls = new PendingCalls(host.clock);
    this.#writeBuffer = new WriteBuffer(stream, host.defer, () => {
      this.#fail(new HandshakeError('slow_reader', 'CONNECTION_LOST', 'the other side reads too slowly'));
    });
    this.#dispatcher = new Dispatcher(host, this.#writeBuffer, () =>
      stream.waitedMs ? { ...this.#peer, waitedMs: stream.waitedMs } : this.#peer,
    );
    // A remote agent sends its own, rarer pings (`remote.ping`). Its connection is only closed here when
    // these stay away.
    this.#keepalive = new Keepalive(
      host.clock,
      stream.isRemote ? () => {} : () => this.#send('ping', 0),
      () =>
        this.#fail(new HandshakeError('timeout', 'CONNECTION_LOST', 'the other side does not answer pings')),
      stream.isRemote ? pingMsMax : undefined,
    );
    stream.receive({
      onData: (chunk) => this.#receive(chunk),
      onDrain: () => this.#writeBuffer.onDrain(),
      onClose: (error) => this.#onClose(error),
    });
    // Process the frames that arrived together with the handshake and are already in the reader's buffer.
    queueMicrotask(() => this.#drain());
  }

  get peer(): RpcPeer {
    return this.#peer;
  }

  /** When data last arrived, on the monotonic clock. */
  get receivedMs(): number {
    return this.#receivedMs;
  }

  /** False when the connection is closed or closing; new calls are then rejected. */
  get usable(): boolean {
    return this.#open && this.#closing === 'no';
  }

  /**
   * Bytes that were not passed to the kernel yet. Senders of Raft messages check this, so that the buffer
   * does not grow.
   */
  get waitingBytes(): number {
    return this.#writeBuffer.waitingBytes;
  }

  /** The number of streams that the other side has open. */
  get servedStreams(): number {
    return this.#dispatcher.streams;
  }

  /** Called once, when the connection can no longer be used for new calls. */
  onUnusable(run: () => void): void {
    this.#onUnusable = run;
  }

  call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: CallOptions,
  ): Promise<RpcCalls[M]['answer']> {
    if (!this.usable) return Promise.reject(this.#closedError());
    const id = this.#nextId();
    const answer = this.#calls.wait(id, method, options, () => this.#send('cancel', id));
    try {
      this.#send('call', id, this.#request(method, params, 0, options?.token, options?.relayHost));
    } catch (error) {
      this.#calls.settle(id)?.reject(error);
    }
    return answer as Promise<RpcCalls[M]['answer']>;
  }

  /**
   * Asks the connected process whether it received this nonce in a handshake that is still in progress. The
   * answer tells whether this connection and that handshake lead to the same process: a cloned virtual
   * machine has the same IDs in memory as the original, but has not seen the nonces that were sent to the
   * original. Rejects with the same errors as `call`.
   */
  async hasSeen(nonce: string, signal: AbortSignal): Promise<boolean> {
    if (!this.usable) throw this.#closedError();
    const id = this.#nextId();
    const answer = this.#calls.wait(id, 'a ping', { signal }, () => {});
    this.#send('ping', id, encode(nonce));
    return (await answer) === true;
  }

  async *stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: Pick<CallOptions, 'signal' | 'token'>,
  ): AsyncGenerator<RpcStreams[M]['item'], void, undefined> {
    if (options?.signal?.aborted) return;
    if (!this.usable) throw this.#closedError();
    const id = this.#nextId();
    const window = new ReceiveWindow((bytes) => this.#send('credit', id, encode(bytes)));
    const onAbort = () => window.end(null);
    this.#streams.set(id, window);
    options?.signal?.addEventListener('abort', onAbort, { once: true });
    try {
      this.#send('open', id, this.#request(method, params, windowBytes, options?.token));
      for (;;) {
        const item = await window.take();
        if (item === undefined || options?.signal?.aborted) return;
        const value =
          item.value instanceof EncodedPiece
            ? await joinPieces(this.#host.clock, item.value, window, this.#valueBytesMax)
            : item.value;
        if (options?.signal?.aborted) return;
        if (value === undefined) throw new ExpectedError('PROTOCOL', 'a large item is incomplete');
        yield value as RpcStreams[M]['item'];
      }
    } finally {
      options?.signal?.removeEventListener('abort', onAbort);
      // The other side has not ended the stream: tell it to stop.
      if (this.#streams.delete(id)) this.#send('cancel', id);
    }
  }

  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void {
    if (this.usable) this.#send('message', 0, this.#request(method, params, 0));
  }

  /** Writes what has been sent so far, instead of waiting until the current event is handled. */
  flush(): void {
    this.#writeBuffer.flush();
  }

  /** Sends a cluster id that was unknown during the handshake; the other side checks it. */
  announceCluster(clusterId: string): void {
    this.#send('cluster', 0, encode({ clusterId }));
  }

  /**
   * Closes the connection once pending calls have ended, or after `drainMs` at the latest. Streams that the
   * other side is reading end immediately with STOPPING, so that their readers switch to another server.
   */
  async close(drainMs = 0): Promise<void> {
    if (this.#open && this.#closing !== 'local') {
      this.#send('closing', 0);
      this.#startClosing('local');
      this.#dispatcher.stopStreams();
      const timer = this.#host.clock.after(drainMs, () => this.#end());
      this.#endWhenIdle();
      void this.closed.then(() => timer.cancel());
    }
    await this.closed;
  }

  /**
   * Closes the connection immediately. Used when this process has too many connections, or they use too much
   * memory.
   */
  drop(reason: string): void {
    this.#fail(new HandshakeError('too_many_connections', 'BUSY', reason));
  }

  #request(method: string, params: unknown, credit: number, given?: string, relayHost?: string): Uint8Array {
    const token = given ?? this.#host.ownToken?.();
    // Enforce the server's frame limit here, because the server would close the whole connection on a larger
    // frame.
    const isClient = this.dialed && this.#host.identity().kind !== 'server';
    const limit = isClient ? { bytesMax: agentFrameBytesMax - headerBytes } : undefined;
    if (relayHost !== undefined) return encode([method, params, credit, token ?? null, relayHost], limit);
    if (token !== undefined) return encode([method, params, credit, token], limit);
    return encode(credit === 0 ? [method, params] : [method, params, credit], limit);
  }

  #nextId(): number {
    this.#lastId = this.#lastId === 0xffff_ffff ? 1 : this.#lastId + 1;
    return this.#lastId;
  }

  #send(kind: FrameKind, id: number, body?: Uint8Array): void {
    this.#writeBuffer.send(encodeFrame(kind, id, body));
  }

  #receive(chunk: Uint8Array): void {
    this.#calls.noteData();
    this.#reader.push(chunk);
    this.#drain();
    if (this.#peer.isRemote && this.#reader.pendingBytes > 0) this.#confirmProgress();
  }

  /**
   * On a slow link, the pings of an agent wait behind its large frame. Without any answer, the agent would
   * replace the connection, and send the frame again.
   */
  #confirmProgress(): void {
    if (this.#receivedMs < this.#nextProgressMs) return;
    this.#nextProgressMs = this.#receivedMs + progressMs;
    this.#send('pong', 0);
  }

  #drain(): void {
    this.#keepalive.received();
    this.#receivedMs = this.#host.clock.nowMs() - (this.#stream.waitedMs ?? 0);
    try {
      // Check the other side's certificate again: since the handshake, a reload may have turned on the
      // verification of servers, or the node may have been removed.
      checkRole(this.#peer, this.#stream, this.#host);
      for (let frame = this.#nextFrame(); frame !== undefined; frame = this.#nextFrame())
        this.#dispatch(frame);
    } catch (error) {
      this.#fail(toHandshakeError(error));
    }
    if (this.#closing !== 'no') this.#endWhenIdle();
  }

  #nextFrame(): Frame | undefined {
    return this.#open ? this.#reader.next() : undefined;
  }

  #dispatch(frame: Frame): void {
    if (this.#peer.kind !== 'server') checkFrame(frame, this.#streams.get(frame.id));
    const { kind, id, body } = frame;
    switch (kind) {
      case 'answer':
        this.#receiveAnswer(id, body);
        return;
      case 'failure': {
        const failure = decodeError(body);
        this.#calls.settle(id)?.reject(failure);
        this.#endStream(id, failure);
        return;
      }
      case 'item':
        this.#streams.get(id)?.push(decode(body), body.length);
        return;
      case 'large':
        this.#receiveLargeAnswer(id);
        return;
      case 'piece':
        // Reject empty `piece` frames. Flow control counts only their bytes, so the other side could send an
        // unlimited number of them.
        if (body.length === 0) throw invalidInput('empty piece frame');
        this.#streams.get(id)?.push(new EncodedPiece(body), body.length);
        return;
      case 'end':
        this.#endStream(id, null);
        return;
      case 'call':
      case 'message':
      case 'open':
      case 'credit':
      case 'cancel':
        this.#dispatcher.receive(frame, () => this.#endWhenIdle());
        return;
      case 'ping':
        this.#send(
          'pong',
          id,
          id === 0 ? undefined : encode(this.#host.seenNonces.has(String(decode(body)))),
        );
        return;
      case 'pong':
        if (id !== 0) this.#receiveAnswer(id, body);
        return;
      case 'cluster':
        this.#updateCluster(decodeObject(body).clusterId);
        return;
      case 'closing':
        this.#startClosing('peer');
        return;
      case 'hello':
      case 'proof':
      case 'rejection':
        throw invalidInput(`unexpected ${kind} frame after the handshake`);
    }
  }

  #receiveAnswer(id: number, body: Uint8Array): void {
    const call = this.#calls.settle(id);
    if (call === undefined) return;
    const bytesMax = call.options?.answerBytesMax ?? frameBytesMax;
    try {
      if (body.length > bytesMax) call.reject(answerTooLarge(bytesMax));
      else call.resolve(decode(body));
    } catch (error) {
      // The call is no longer pending, so neither its timeout nor the end of the connection would reject it.
      call.reject(toHandshakeError(error));
      throw error;
    }
  }

  #receiveLargeAnswer(id: number): void {
    const call = this.#calls.settle(id);
    if (call === undefined) return;
    const window = new ReceiveWindow((bytes) => this.#send('credit', id, encode(bytes)), answerWindowBytes);
    this.#streams.set(id, window);
    this.#largeAnswers.add(id);
    const onClose = () => {
      if (this.#streams.delete(id)) this.#send('cancel', id);
      this.#largeAnswers.delete(id);
      this.#endWhenIdle();
    };
    const { clock } = this.#host;
    const { answerBytesMax, relay, signal } = call.options ?? {};
    const leftMs =
      answerBytesMax === undefined ? undefined : Math.max(0, Math.ceil(call.deadlineMs - clock.nowMs()));
    const answer = new LargeAnswer(clock, window, onClose, leftMs);
    call.resolve(relay ? answer : answer.decode(answerBytesMax ?? this.#valueBytesMax, signal));
  }

  /**
   * Maximum size in bytes of a value that arrives in several `piece` frames. There is no limit if the sender
   * is a server. Values from a client agent are limited, because servers also call client agents, and an
   * agent must not be able to fill a server's memory.
   */
  get #valueBytesMax(): number {
    return this.#peer.kind === 'server' ? Number.POSITIVE_INFINITY : frameBytesMax;
  }

  #endStream(id: number, reason: Error | null): void {
    const window = this.#streams.get(id);
    this.#streams.delete(id);
    window?.end(reason);
  }

  #updateCluster(theirs: unknown): void {
    if (!isShortText(theirs)) throw invalidInput('invalid cluster id: expected a string');
    if (!sameCluster(this.#peer.clusterId, theirs)) throw foreignCluster(this.#peer.clusterId, theirs);
    this.#peer = { ...this.#peer, clusterId: theirs };
  }

  #startClosing(by: 'peer' | 'local'): void {
    const first = this.#closing === 'no';
    // If both sides start closing at the same time, keep `local`. Only a side in the state `local` ends the
    // byte stream, so each side would otherwise wait for the other.
    if (this.#closing !== 'local') this.#closing = by;
    if (first) this.#onUnusable();
  }

  /**
   * Ends the byte stream once no calls or streams are running. Only the side that started closing does this,
   * so that no answer is lost.
   */
  #endWhenIdle(): void {
    if (
      this.#closing === 'local' &&
      this.#calls.size + this.#largeAnswers.size === 0 &&
      this.#dispatcher.idle
    )
      this.#end();
  }

  #end(): void {
    if (!this.#open) return;
    this.#writeBuffer.flush();
    this.#stream.end();
    this.#finish(undefined);
  }

  #fail(reason: HandshakeError): void {
    if (!this.#open) return;
    this.#stream.destroy();
    this.#finish(reason);
  }

  #onClose(error: Error | undefined): void {
    if (!this.#open) return;
    const partial = this.#reader.pendingBytes;
    if (partial > 0) {
      this.#finish(
        new HandshakeError(
          'incomplete',
          'CONNECTION_LOST',
          `the connection ended in the middle of a frame (${partial} bytes received)`,
        ),
      );
    } else if (this.#closing !== 'no') {
      this.#finish(undefined);
    } else {
      this.#finish(
        new ExpectedError(
          'CONNECTION_LOST',
          `rpc error: ${error?.message ?? 'the other side closed the connection'}`,
        ),
      );
    }
  }

  #finish(reason: HandshakeError | ExpectedError | undefined): void {
    const lost = reason ?? new ExpectedError('CONNECTION_LOST');
    const first = this.#closing === 'no';
    this.#open = false;
    this.#keepalive.stop();
    this.#writeBuffer.close();
    this.#dispatcher.stop();
    this.#calls.rejectAll(lost);
    for (const id of [...this.#streams.keys()]) this.#endStream(id, lost);
    this.#closed.resolve(reason);
    if (first) this.#onUnusable();
  }

  #closedError(): ExpectedError {
    return new ExpectedError('CONNECTION_LOST', 'rpc error: the connection is closed');
  }
}
