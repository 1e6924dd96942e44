/**
 * A simulated TCP connection over the internet. Unlike in `VirtualTcp`, each connection has its own route,
 * because a NAT can forget one connection and pass the next. A write arrives in chunks of up to 32 KiB.
 */

import type { ByteStream, ByteStreamEvents, PeerCertificate } from '../../../proto/rpc/byte-stream.ts';
import type { Clock, Endpoint } from '../../../proto/runtime/host.ts';
import type { SimHost } from '../machine/host.ts';
import type { VirtualProcess } from '../machine/process.ts';

/** The process that owns a socket. */
export interface Owner {
  readonly host: SimHost;
  readonly process: VirtualProcess;
}

export interface Route {
  /** The address of the client, as the other end sees it. */
  readonly seenAddress: string;
  /** One way. */
  delayMs(): number;
  /** Queues a packet of the client, and returns how long a slow link needs to send it. Default: 0. */
  queueMs?(nowMs: number, bytes: number): number;
  /** Decides about one packet. With `reset`, the packet is lost and its sender gets a reset. */
  carry(isFromClient: boolean, bytes: number): 'arrives' | 'lost' | 'reset';
}

type Segment = Uint8Array | 'fin' | 'reset';

/** As on Linux, where the sender gives up after about 15 minutes. */
const retransmission = { firstMs: 200, maxMs: 120_000, countMax: 15 };
/** As large as a WebSocket message. */
const chunkBytes = 32 * 1_024;
const kernelBufferBytes = 256 * 1_024;

export class Socket implements ByteStream {
  readonly remote: Endpoint;
  readonly isRemote = true;
  /** What the other end has presented in the inner TLS handshake. */
  peerCertificate: PeerCertificate | null = null;
  /** Called when the kernel gets data through that was still unsent when this end was closed. */
  onLateDelivery = () => {};
  readonly #clock: Clock;
  readonly #owner: Owner;
  readonly #route: Route;
  readonly #isClient: boolean;
  readonly #stopWatching: () => void;
  #peer!: Socket;
  #unsent: Segment[] = [];
  #lastArrivalMs = 0;
  #unread: Uint8Array[] = [];
  #events: ByteStreamEvents | null = null;
  #canWrite = true;
  #closed: { readonly error: Error | undefined; isReported: boolean } | null = null;
  #hasLostPower = false;

  /** Returns the end of the client and the end of the server. */
  static pair(clock: Clock, client: Owner, server: Owner, route: Route): [Socket, Socket] {
    const near = new Socket(clock, client, route, true, { host: server.host.site, port: 443 });
    const far = new Socket(clock, server, route, false, { host: route.seenAddress, port: 40_000 });
    near.#peer = far;
    far.#peer = near;
    return [near, far];
  }

  private constructor(clock: Clock, owner: Owner, route: Route, isClient: boolean, remote: Endpoint) {
    this.remote = remote;
    this.#clock = clock;
    this.#owner = owner;
    this.#route = route;
    this.#isClient = isClient;
    // The kernel resets the connections of a process that has ended.
    this.#stopWatching = owner.host.onEnd(() => {
      this.#hasLostPower = !owner.host.powered;
      this.destroy();
    });
  }

  get bufferedBytes(): number {
    return Math.max(0, bytesOf(this.#unsent) - kernelBufferBytes);
  }

  get isOpen(): boolean {
    return this.#closed === null;
  }

  certificate(): PeerCertificate | null {
    return this.peerCertificate;
  }

  mayBeServer(): boolean {
    return this.peerCertificate?.isServer ?? false;
  }

  receive(events: ByteStreamEvents): void {
    this.#events = events;
    queueMicrotask(() => this.#deliver());
  }

  /** Resolves with the next chunk, or rejects when the connection closes. */
  read(): Promise<Uint8Array> {
    return new Promise((resolve, reject) =>
      this.receive({
        onData: (chunk) => {
          this.#events = null;
          resolve(chunk);
        },
        onDrain() {},
        onClose: (error) => reject(error ?? new Error('connection closed')),
      }),
    );
  }

  write(bytes: Uint8Array): void {
    if (!this.#canWrite || this.#owner.process.stopped) return;
    for (let at = 0; at === 0 || at < bytes.length; at += chunkBytes)
      this.#send(new Uint8Array(bytes.subarray(at, at + chunkBytes)));
  }

  end(): void {
    if (this.#canWrite) this.#send('fin');
    this.#canWrite = false;
  }

  destroy(): void {
    if (!this.isOpen) return;
    this.#unread = [];
    this.#send('reset');
    this.#close();
  }

  #send(segment: Segment): void {
    if (this.#unsent.push(segment) === 1) this.#transmit(0);
  }

  #transmit(retries: number): void {
    if (this.#hasLostPower || this.#unsent.length === 0) return;
    const fate = this.#route.carry(this.#isClient, bytesOf(this.#unsent));
    const delayMs = this.#route.delayMs();
    if (fate === 'arrives' && this.#peer.#owner.host.powered) {
      const wasFull = this.bufferedBytes > 0;
      const segments = this.#unsent.splice(0);
      if (!this.#canWrite && bytesOf(segments) > 0) this.onLateDelivery();
      const queueMs = this.#isClient
        ? (this.#route.queueMs?.(this.#clock.nowMs(), bytesOf(segments)) ?? 0)
        : 0;
      this.#lastArrivalMs = Math.max(this.#lastArrivalMs + 0.001, this.#clock.nowMs() + queueMs + delayMs);
      this.#clock.after(this.#lastArrivalMs - this.#clock.nowMs(), () => this.#peer.#take(segments));
      if (wasFull) this.#owner.process.after(0, () => this.#events?.onDrain());
    } else if (fate === 'reset') this.#clock.after(2 * delayMs, () => this.#fail('connection reset by peer'));
    else if (retries === retransmission.countMax) this.#fail('connection timed out');
    else {
      const waitMs = Math.min(retransmission.maxMs, (retransmission.firstMs + 2 * delayMs) * 2 ** retries);
      this.#clock.after(waitMs, () => this.#transmit(retries + 1));
    }
  }

  #take(segments: readonly Segment[]): void {
    if (!this.isOpen) {
      // The kernel answers data for a socket that it does not know with a reset.
      if (
        bytesOf(segments) > 0 &&
        this.#owner.host.powered &&
        this.#route.carry(this.#isClient, 0) === 'arrives'
      )
        this.#clock.after(this.#route.delayMs(), () => this.#peer.#fail('connection reset by peer'));
      return;
    }
    for (const segment of segments) {
      if (segment === 'reset') this.#fail('connection reset by peer');
      else if (segment === 'fin') {
        this.end();
        this.#close();
      } else this.#unread.push(segment);
    }
    this.#deliver();
  }

  #fail(reason: string): void {
    this.#unsent = [];
    this.#close(new Error(reason));
  }

  #close(error?: Error): void {
    if (!this.isOpen) return;
    this.#closed = { error, isReported: false };
    this.#canWrite = false;
    this.#stopWatching();
    queueMicrotask(() => this.#deliver());
  }

  /** Timers wait while a process is paused. Unlike `process.deliver`, they lose nothing. */
  #deliver(): void {
    const { process } = this.#owner;
    if (!process.running) {
      process.after(0, () => this.#deliver());
      return;
    }
    while (this.#events !== null && this.#unread.length > 0) this.#events.onData(this.#unread.shift()!);
    if (this.#events === null || this.#closed === null || this.#closed.isReported) return;
    this.#closed.isReported = true;
    this.#events.onClose(this.#closed.error);
  }
}

function bytesOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, segment) => sum + (typeof segment === 'string' ? 0 : segment.length), 0);
}
