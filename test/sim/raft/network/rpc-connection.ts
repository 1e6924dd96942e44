/**
 * A simulated RPC connection between a client and a server process. Parameters and results are passed as
 * objects, without encoding, so no side may modify them.
 *
 * As with real sockets, each side detects a lost connection itself: soon when the other process has ended,
 * and after a timeout when the host or the network has failed.
 */
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import { PendingCalls } from '../../../../proto/rpc/pending-calls.ts';
import type {
  CallMethod,
  MessageMethod,
  Rpc,
  RpcCalls,
  RpcHandlers,
  RpcMessages,
  RpcPeer,
  RpcStreams,
  StreamMethod,
} from '../../../../proto/rpc/rpc.ts';
import { type ChannelEnd, type ChannelEnvironment, ReliableChannel } from '../../machine/reliable-channel.ts';

export interface ConnectionEnd extends ChannelEnd {
  /** The identity that a handshake would return. */
  peer(): RpcPeer;
}

export interface ServerEnd extends ConnectionEnd {
  readonly handlers: RpcHandlers;
}

export interface ConnectionEnvironment extends ChannelEnvironment {
  /** A handler threw an unexpected error. */
  onBug(error: unknown, method: string): void;
}

/** Maximum number of unread items of a stream. */
const streamWindow = 32;

interface OpenStream {
  receive(item: unknown): void;
  end(error: ExpectedError | null): void;
}

interface ServedStream {
  readonly abort: AbortController;
  /** Items that were sent and not read yet. */
  unread: number;
  wake: () => void;
}

export class SimConnection implements Rpc {
  readonly #environment: ConnectionEnvironment;
  readonly #server: ServerEnd;
  readonly #clientPeer: RpcPeer;
  readonly #requests: ReliableChannel;
  readonly #responses: ReliableChannel;
  readonly #calls: PendingCalls;
  readonly #open = new Map<number, OpenStream>();
  readonly #served = new Map<number, ServedStream>();
  readonly #onUnusable: (() => void)[] = [];
  readonly peer: RpcPeer;
  usable = true;
  #serving = true;
  #lastId = 0;

  constructor(environment: ConnectionEnvironment, client: ConnectionEnd, server: ServerEnd) {
    this.#environment = environment;
    this.#server = server;
    this.#clientPeer = client.peer();
    this.peer = server.peer();
    this.#requests = new ReliableChannel(environment, client, server);
    this.#responses = new ReliableChannel(environment, server, client);
    this.#calls = new PendingCalls(client.process);
  }

  /** Both sides have closed the connection. */
  get isClosed(): boolean {
    return !this.usable && !this.#serving;
  }

  call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: { timeoutMs?: number; signal?: AbortSignal },
  ): Promise<RpcCalls[M]['answer']> {
    if (!this.usable) return Promise.reject(new ExpectedError('CONNECTION_LOST'));
    this.#lastId += 1;
    const id = this.#lastId;
    const answer = this.#calls.wait(id, method, options, () => {});
    this.#requests.push(() => {
      this.#answer(method, params).then(
        (value) => this.#responses.push(() => this.#calls.settle(id)?.resolve(value)),
        (error: unknown) => {
          const failure = this.#failureOf(error, method);
          this.#responses.push(() => this.#calls.settle(id)?.reject(failure));
        },
      );
    });
    return answer as Promise<RpcCalls[M]['answer']>;
  }

  async *stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: { signal?: AbortSignal },
  ): AsyncGenerator<RpcStreams[M]['item'], void, undefined> {
    if (!this.usable) throw new ExpectedError('CONNECTION_LOST');
    this.#lastId += 1;
    const id = this.#lastId;
    const items: RpcStreams[M]['item'][] = [];
    let ended: { readonly error: ExpectedError | null } | null = null;
    let wake = () => {};
    this.#open.set(id, {
      receive: (item) => {
        items.push(item as RpcStreams[M]['item']);
        wake();
      },
      end: (error) => {
        ended ??= { error };
        wake();
      },
    });
    const signal = options?.signal;
    const onAbort = () => this.#open.get(id)?.end(null);
    signal?.addEventListener('abort', onAbort, { once: true });
    this.#requests.push(() => void this.#serve(id, method, params));
    try {
      for (;;) {
        while (items.length > 0) {
          const item = items.shift()!;
          yield item;
          if (signal?.aborted) return;
          this.#requests.push(() => this.#onItemRead(id));
        }
        const end = ended as { readonly error: ExpectedError | null } | null;
        if (end?.error) throw end.error;
        if (end !== null) return;
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    } finally {
      signal?.removeEventListener('abort', onAbort);
      this.#open.delete(id);
      this.#requests.push(() => this.#stopServing(id));
    }
  }

  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void {
    this.#requests.push(() => this.#server.handlers.messages[method](params, this.#clientPeer));
  }

  onUnusable(run: () => void): void {
    this.#onUnusable.push(run);
  }

  async close(): Promise<void> {
    this.closeClient();
    this.closeServer();
  }

  /** The client detects that the connection is lost. */
  closeClient(): void {
    if (!this.usable) return;
    this.usable = false;
    this.#responses.close();
    const lost = new ExpectedError('CONNECTION_LOST');
    this.#calls.rejectAll(lost);
    for (const stream of this.#open.values()) stream.end(lost);
    this.#open.clear();
    for (const run of this.#onUnusable) run();
  }

  /** The server detects that the connection is lost. */
  closeServer(): void {
    if (!this.#serving) return;
    this.#serving = false;
    this.#requests.close();
    for (const id of [...this.#served.keys()]) this.#stopServing(id);
  }

  async #answer<M extends CallMethod>(method: M, params: RpcCalls[M]['params']): Promise<unknown> {
    return this.#server.handlers.calls[method](params, this.#clientPeer);
  }

  async #serve<M extends StreamMethod>(
    id: number,
    method: M,
    params: RpcStreams[M]['params'],
  ): Promise<void> {
    const served: ServedStream = { abort: new AbortController(), unread: 0, wake: () => {} };
    this.#served.set(id, served);
    const { handlers } = this.#server;
    let failure: ExpectedError | null = null;
    try {
      for await (const item of handlers.streams[method](params, this.#clientPeer, served.abort.signal)) {
        if (served.abort.signal.aborted) return;
        served.unread += 1;
        this.#responses.push(() => this.#open.get(id)?.receive(item));
        while (served.unread >= streamWindow && !served.abort.signal.aborted) {
          await new Promise<void>((resolve) => {
            served.wake = resolve;
          });
        }
      }
    } catch (error) {
      failure = this.#failureOf(error, method);
    } finally {
      this.#served.delete(id);
    }
    this.#responses.push(() => this.#open.get(id)?.end(failure));
  }

  #onItemRead(id: number): void {
    const served = this.#served.get(id);
    if (served === undefined) return;
    served.unread -= 1;
    served.wake();
  }

  #stopServing(id: number): void {
    const served = this.#served.get(id);
    served?.abort.abort();
    served?.wake();
  }

  /** A copy of the error, as the client receives it. */
  #failureOf(error: unknown, method: string): ExpectedError {
    if (isExpected(error)) {
      const { code, message, status, data } = error;
      return new ExpectedError(code, message, { status, data });
    }
    if (!this.#server.process.stopped) this.#environment.onBug(error, method);
    return new ExpectedError('INTERNAL');
  }
}
