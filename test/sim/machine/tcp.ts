/**
 * Simulated TCP for the real RPC code with its frames, handshakes and keepalives. When a process ends, its
 * host resets the connections, unless the host has lost power.
 */
import { ExpectedError } from '../../../proto/errors.ts';
import type {
  ByteStream,
  ByteStreamEvents,
  PeerCertificate,
  StreamNetwork,
  StreamServer,
} from '../../../proto/rpc/byte-stream.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { Firewall, Flow } from './firewall.ts';
import type { SimHost } from './host.ts';
import type { VirtualProcess } from './process.ts';
import { type ChannelEnd, type ChannelEnvironment, ReliableChannel } from './reliable-channel.ts';

/** Time until a lost SYN is sent again. */
const connectRetryMs = 1_000;
const clientPort = 40_000;

interface Socket extends ChannelEnd {
  readonly host: SimHost;
}

interface ListeningSocket extends Socket {
  onStream(stream: ByteStream): void;
}

export class VirtualTcp {
  /** Sites whose new connections a firewall drops. */
  readonly blocked = new Set<string>();
  /** By site: the certificate that TLS would have verified. A site without an entry uses plain TCP. */
  readonly certificates = new Map<string, PeerCertificate>();
  /** Called for each write to a socket, which is a system call on a real host. */
  onWrite: ((flow: Flow) => void) | null = null;
  readonly #environment: ChannelEnvironment;
  readonly #listeners = new Map<string, ListeningSocket>();

  constructor(environment: ChannelEnvironment) {
    this.#environment = environment;
  }

  /** The network for the current process of this host. */
  ofProcess(host: SimHost, process: VirtualProcess): StreamNetwork {
    const socket = { host, process, site: host.site };
    return {
      dial: (to, signal) => this.#dial(socket, to, signal),
      listen: async (at, onStream) => this.#listen({ ...socket, onStream }, at),
    };
  }

  #listen(listening: ListeningSocket, at: Endpoint): StreamServer {
    const key = keyOf(at);
    this.#listeners.set(key, listening);
    const close = () => {
      if (this.#listeners.get(key) === listening) this.#listeners.delete(key);
    };
    listening.host.onEnd(close);
    return { address: at, close: async () => close() };
  }

  #dial(client: Socket, to: Endpoint, signal?: AbortSignal): Promise<ByteStream> {
    const { network } = this.#environment;
    return new Promise((resolve, reject) => {
      let isSettled = false;
      const settle = (run: () => void) => {
        if (isSettled) return;
        isSettled = true;
        signal?.removeEventListener('abort', abort);
        run();
      };
      const fail = (why: string) =>
        settle(() => reject(new ExpectedError('CONNECTION_LOST', `dial tcp ${keyOf(to)}: ${why}`)));
      const abort = () => fail('aborted');
      const reply = (run: () => void) =>
        network.deliverAfter(to.host, client.site, network.streamDelayMs(), () =>
          client.process.deliver(run),
        );
      const connect = () => {
        if (isSettled || this.blocked.has(client.site)) return;
        network.deliverAfter(client.site, to.host, network.streamDelayMs(), () => {
          const listening = this.#listeners.get(keyOf(to));
          if (listening === undefined) reply(() => fail('connection refused'));
          else reply(() => settle(() => resolve(this.#connect(client, listening, to))));
        });
        client.process.after(connectRetryMs, connect);
      };
      if (signal?.aborted) abort();
      else signal?.addEventListener('abort', abort, { once: true });
      network.firewall.connect(
        { from: client.site, to: to.host, traffic: 'rpc' },
        {
          isWanted: () => !isSettled && !client.process.stopped,
          pass: connect,
          fail: (reason) =>
            client.process.deliver(() =>
              fail(reason === 'refused' ? 'connection refused' : 'no route to host'),
            ),
        },
      );
    });
  }

  #connect(client: Socket, listening: ListeningSocket, to: Endpoint): ByteStream {
    const near = new VirtualStream(this.#environment, client, listening, to);
    const far = new VirtualStream(this.#environment, listening, client, {
      host: client.site,
      port: clientPort,
    });
    near.other = far;
    far.other = near;
    for (const stream of [near, far]) {
      stream.onWrite = (flow) => this.onWrite?.(flow);
      stream.certificate = () => this.certificates.get(stream.remote.host) ?? null;
    }
    listening.process.deliver(() => listening.onStream(far));
    return near;
  }
}

class VirtualStream implements ByteStream {
  readonly remote: Endpoint;
  other!: VirtualStream;
  onWrite!: (flow: Flow) => void;
  certificate!: () => PeerCertificate | null;
  readonly #process: VirtualProcess;
  readonly #channel: ReliableChannel;
  readonly #firewall: Firewall;
  readonly #flow: Flow;
  /** Writes that have not passed the firewall, or are not acknowledged. The first one delays all others. */
  readonly #unsent: { readonly bytes: number; arrive(): void }[] = [];
  #events: ByteStreamEvents | null = null;
  /** Data that arrived before `receive` was called. */
  #unread: Uint8Array[] = [];
  #state: 'open' | 'ended' | 'closed' = 'open';
  #error: Error | undefined;
  bufferedBytes = 0;

  constructor(environment: ChannelEnvironment, own: Socket, peer: Socket, remote: Endpoint) {
    this.remote = remote;
    this.#process = own.process;
    this.#firewall = environment.network.firewall;
    this.#flow = { from: own.site, to: peer.site, traffic: 'rpc' };
    this.#channel = new ReliableChannel(environment, own, peer, () => this.#reset());
    // The kernel of a host resets the connections of a process that has ended.
    const stop = own.host.onEnd(() => {
      const { network } = environment;
      if (!this.#firewall.passes(this.#flow, 0)) return;
      network.deliverAfter(own.site, peer.site, network.streamDelayMs(), () => this.other.#reset());
    });
    this.#onClosed = stop;
  }

  readonly #onClosed: () => void;

  mayBeServer(): boolean {
    return this.certificate()?.isServer ?? true;
  }

  receive(events: ByteStreamEvents): void {
    this.#events = events;
    queueMicrotask(() => {
      for (const chunk of this.#unread.splice(0)) this.#events?.onData(chunk);
      if (this.#state === 'closed') events.onClose(this.#error);
    });
  }

  write(bytes: Uint8Array): void {
    if (this.#state !== 'open') return;
    this.onWrite(this.#flow);
    const chunk = new Uint8Array(bytes);
    this.bufferedBytes += chunk.length;
    this.#send(chunk.length, () => {
      this.bufferedBytes -= chunk.length;
      this.other.#take(chunk);
      if (this.bufferedBytes === 0) this.#process.deliver(() => this.#events?.onDrain());
    });
  }

  end(): void {
    if (this.#state !== 'open') return;
    this.#state = 'ended';
    this.#send(0, () => {
      this.other.end();
      this.other.#close();
    });
  }

  destroy(): void {
    if (this.#state === 'closed') return;
    this.#send(0, () => this.other.#reset());
    this.#close();
  }

  #send(bytes: number, arrive: () => void): void {
    if (this.#unsent.push({ bytes, arrive }) === 1) this.#sendNext();
  }

  /** Small writes that have waited share a segment. */
  #sendNext(): void {
    const count = this.#unsent.length;
    if (count === 0) return;
    const bytes = this.#unsent.reduce((sum, write) => sum + write.bytes, 0);
    const attempt = (pass: () => void) => ({
      isWanted: () => !this.#process.stopped,
      pass,
      fail: () => this.#reset(),
    });
    const acknowledged = () => {
      this.#unsent.splice(0, count);
      this.#sendNext();
    };
    const passed = () => {
      for (const { arrive } of this.#unsent.slice(0, count)) this.#channel.push(arrive);
      this.#firewall.acknowledge(this.#flow, attempt(acknowledged));
    };
    this.#firewall.transmit(this.#flow, bytes, attempt(passed));
  }

  #take(chunk: Uint8Array): void {
    if (this.#state === 'closed') {
      // The kernel answers data for a closed socket with a reset, also if its earlier packets were lost.
      const isUnknown = this.#unsent.length > 0;
      if (isUnknown && this.#firewall.passes(this.#flow, 0)) this.#channel.push(() => this.other.#reset());
    } else if (this.#events === null || this.#unread.length > 0) this.#unread.push(chunk);
    else this.#events.onData(chunk);
  }

  #reset(): void {
    this.#process.deliver(() => this.#close(new Error('connection reset by peer')));
  }

  #close(error?: Error): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#error = error;
    this.#onClosed();
    const events = this.#events;
    if (events !== null) queueMicrotask(() => events.onClose(error));
  }
}

function keyOf({ host, port }: Endpoint): string {
  return `${host}:${port}`;
}
