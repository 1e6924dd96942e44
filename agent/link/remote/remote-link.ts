/**
 * The one connection of a remote agent to the servers.
 *
 *     the connection is closed ─────────────▶ search after a random delay, or as soon as a call needs the connection
 *     it is silent, or has no leader ───────▶ search at once, and keep using it
 *     it works again, or a new one is better ▶ stop searching, and close the other one
 */
import { setMaxListeners } from 'node:events';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { pingMsMax } from '../../../proto/remote/ping.ts';
import type { RpcConnection } from '../../../proto/rpc/client.ts';
import { callTimeoutMsDefault } from '../../../proto/rpc/pending-calls.ts';
import type {
  CallMethod,
  CallOptions,
  MessageMethod,
  ResultOf,
  RpcCalls,
  RpcMessages,
  RpcStreams,
  StreamMethod,
} from '../../../proto/rpc/rpc.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import { Notifier } from '../../../proto/runtime/tasks/notifier.ts';
import { isRepeatable, needsConnection, noServersError, paramsAfter, transfers } from '../servers/retries.ts';
import type { LinkStatus, ServerLink } from '../servers/server-link.ts';
import type { LinkHistory } from './link-history.ts';
import { type Health, Pinger } from './pinger.ts';
import { search } from './search.ts';
import type { ServerUrls } from './server-urls.ts';

export interface RemoteLinkPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly failedAfterMs: number;
  readonly urls: ServerUrls;
  readonly history: LinkHistory;
  /** Dials, and performs the handshake. Rejects with an error whose message names the URL. */
  connect(url: string, signal: AbortSignal): Promise<RpcConnection>;
  /** Runs before a connection is used. The connection is closed if it rejects. */
  prepare(connection: RpcConnection): Promise<void>;
  /** See `AntiEntropy.isDelayed`. Default: false. */
  isSyncDelayed?(): boolean;
  /** Called when the link works again. `sinceMs` is when it last worked before, on the monotonic clock. */
  onReturn?(sinceMs: number): void;
}

interface Current {
  readonly url: string;
  readonly connection: RpcConnection;
  readonly pinger: Pinger;
  readonly sinceMs: number;
}

/**
 * These calls say how things are right now, and their callers repeat them. So they do not wait for a
 * connection.
 */
const currentReports: readonly CallMethod[] = ['cron.ping', 'targets.report', 'remote.ping'];

export class RemoteLink implements ServerLink {
  /** The time between two pings, and the longest delay between two attempts to connect. */
  readonly pingMs: number;
  readonly #ports: RemoteLinkPorts;
  readonly #stopping = new AbortController();
  readonly #listeners = new Set<() => void>();
  readonly #connected: Notifier;
  #current: Current | undefined;
  #search: AbortController | undefined;
  /** See `SearchPorts.needed`. Set from the closing of a connection until a call needs a new one. */
  #needed: AbortController | undefined;
  /** When a call last did that, on the monotonic clock. */
  #neededMs = Number.NEGATIVE_INFINITY;
  /** The `spreadMs` of the last answer to a ping. */
  #spreadMs = 0;
  /** When the last connection was lost, or the link was created. */
  #lost: { readonly ms: number; readonly wallMs: number };
  /** When the link last had a sign that the network is down, on the monotonic clock. */
  #outageMs = Number.NEGATIVE_INFINITY;
  /** When the current connection last answered a ping, on the monotonic clock. */
  #workedMs: number;

  constructor(ports: RemoteLinkPorts) {
    // Lift Node's listener limit, because every call that waits for a connection listens to this signal.
    setMaxListeners(0, this.#stopping.signal);
    this.#ports = ports;
    this.pingMs = Math.min(pingMsMax, ports.failedAfterMs / 6);
    this.#workedMs = ports.clock.nowMs();
    this.#connected = new Notifier(ports.clock);
    this.#lost = { ms: ports.clock.nowMs(), wallMs: ports.clock.wallMs() };
  }

  /**
   * Connects without a delay, unless there is a connection that answers. From then on, the link reconnects by
   * itself.
   */
  connectNow(): void {
    if (this.#current !== undefined && this.#current.pinger.health !== 'silent') return;
    this.#stopSearch();
    this.#startSearch(0, this.#current?.url);
  }

  /**
   * Looks for a new connection until the current one answers. Call it when the current one is probably lost.
   */
  doubt(): void {
    this.#current?.pinger.doubt();
    this.connectNow();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#stopSearch();
    await this.#release()?.connection.close();
  }

  onConnected(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** A silent connection does not count, although calls still use it. */
  status(): LinkStatus {
    const { clock, urls, history } = this.#ports;
    const current = this.#current;
    const isUp = current !== undefined && current.pinger.health !== 'silent';
    const used = isUp ? { name: current.connection.peer.node, address: current.url } : null;
    const lostWallMs = current
      ? clock.wallMs() - (clock.nowMs() - current.connection.receivedMs)
      : this.#lost.wallMs;
    return {
      known: urls.all().map((address) => (address === used?.address ? used : { name: '', address })),
      used,
      disconnectedSinceWallMs: isUp ? null : lostWallMs,
      lastFailure: isUp ? '' : (history.lastFailure?.message ?? ''),
    };
  }

  /**
   * Makes sure that the servers can be reached right now, and rejects otherwise. Resolves with the last time
   * at which they could not, on the monotonic clock. A connection that a proxy has closed, and that was
   * replaced at the first attempt, does not count.
   */
  async lastOutageMs(): Promise<number> {
    this.#hurry();
    await this.#ping(await this.#acquire(0));
    return this.#outageMs;
  }

  /** Timeouts were chosen for a LAN, so every call gets half a ping interval more. */
  async call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: CallOptions,
  ): Promise<RpcCalls[M]['answer']> {
    const timeoutMs = Math.round((options?.timeoutMs ?? callTimeoutMsDefault) + this.pingMs / 2);
    const { clock } = this.#ports;
    const calledMs = clock.nowMs();
    const send = async () => {
      this.#hurry();
      const connection = await this.#acquire(currentReports.includes(method) ? 0 : timeoutMs);
      const current = paramsAfter(method, params, clock.nowMs() - calledMs);
      const answerMs = transfers.methods.includes(method) ? transfers.timeoutMs : timeoutMs;
      return connection.call(method, current, { ...options, timeoutMs: answerMs });
    };
    try {
      return await send();
    } catch (error) {
      if (!isExpected(error, 'CONNECTION_LOST') || !isRepeatable(method, params)) throw error;
      return send();
    }
  }

  async *stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: Pick<CallOptions, 'signal' | 'token'>,
  ): AsyncGenerator<RpcStreams[M]['item'], void, undefined> {
    if (needsConnection(method)) this.#hurry();
    yield* (await this.#acquire(callTimeoutMsDefault)).stream(method, params, options);
  }

  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void {
    this.#current?.connection.send(method, params);
  }

  /** Ends the delay after a closed connection. */
  #hurry(): void {
    if (this.#needed === undefined) return;
    this.#needed.abort();
    this.#needed = undefined;
    this.#neededMs = this.#ports.clock.nowMs();
  }

  /** Waits for a connection only while a quick return is likely, as after the reload of a proxy. */
  async #acquire(waitMsMax: number): Promise<RpcConnection> {
    const { clock, history } = this.#ports;
    const { signal } = this.#stopping;
    const sinceMs = Math.max(this.#lost.ms, this.#neededMs);
    const waitMs = Math.min(waitMsMax, sinceMs + 2 * this.pingMs - clock.nowMs());
    if (this.#current === undefined && waitMs > 0 && history.lastFailure === null)
      await this.#connected.wait(waitMs, signal);
    if (signal.aborted) throw new ExpectedError('STOPPING');
    if (this.#current === undefined)
      throw noServersError(history.lastFailure?.message ?? 'this remote agent is connecting');
    return this.#current.connection;
  }

  async #ping(connection: RpcConnection): Promise<ResultOf<'remote.ping'>> {
    const { clock, urls } = this.#ports;
    const sentMs = clock.nowMs();
    let hasAnswer = false;
    try {
      // The empty token saves bytes.
      const answer = await connection.call(
        'remote.ping',
        { urls: urls.hash, ...(this.#ports.isSyncDelayed?.() && { isSyncDelayed: true }) },
        { token: '', timeoutMs: 4 * this.pingMs },
      );
      if (answer.urls !== undefined) urls.replace(answer.urls);
      this.#spreadMs = answer.spreadMs ?? 0;
      hasAnswer = true;
      return answer;
    } finally {
      const isCurrent = connection === this.#current?.connection;
      if (isCurrent && clock.nowMs() - sentMs > this.pingMs / 2) this.#outageMs = clock.nowMs();
      if (isCurrent && hasAnswer) this.#noteWorking();
    }
  }

  #noteWorking(): void {
    if (this.#outageMs > this.#workedMs) this.#ports.onReturn?.(this.#workedMs);
    this.#workedMs = this.#ports.clock.nowMs();
  }

  #startSearch(firstMs: number, avoided?: string): void {
    if (this.#search !== undefined || this.#stopping.signal.aborted) return;
    const { clock, random, urls, history } = this.#ports;
    this.#search = new AbortController();
    const { signal } = this.#search;
    setMaxListeners(0, signal);
    urls.shuffle(avoided);
    const onFailure = (url: string, error: ExpectedError) => {
      history.noteFailure(url, error);
      this.#connected.notify();
    };
    const attempt = (url: string) => this.#attempt(url, signal);
    this.#needed = firstMs > 0 ? new AbortController() : undefined;
    const needed = this.#needed?.signal;
    const isUrgent = this.#current !== undefined;
    const ports = { clock, random, urls, delayMsMax: this.pingMs, isUrgent, needed, attempt, onFailure };
    void search(ports, firstMs, signal);
  }

  #stopSearch(): void {
    this.#search?.abort();
    this.#search = undefined;
    this.#needed = undefined;
  }

  async #attempt(url: string, signal: AbortSignal): Promise<void> {
    const connection = await this.#ports.connect(url, signal);
    try {
      // Any connection is better than none, so its preparation need not wait for the answer to the ping.
      const early = this.#current === undefined && !signal.aborted ? this.#ports.prepare(connection) : null;
      const [answer] = await Promise.all([this.#ping(connection), early]);
      const isBetter = () =>
        !signal.aborted && (answer.hasLeader || this.#current?.pinger.health !== 'noLeader');
      if (early === null && isBetter()) await this.#ports.prepare(connection);
      if (isBetter() && connection.usable) this.#use(url, connection, answer);
    } finally {
      if (connection !== this.#current?.connection) void connection.close();
    }
  }

  #use(url: string, connection: RpcConnection, answer: ResultOf<'remote.ping'>): void {
    const { clock, random, history } = this.#ports;
    this.#stopSearch();
    const before = this.#release();
    const wasSilent = before?.pinger.health === 'silent';
    if (wasSilent) history.noteEnded(before.url, before.connection.receivedMs - before.sinceMs, true);
    const wasAway = history.lastFailure !== null || clock.nowMs() - this.#lost.ms > 2 * this.pingMs;
    if (wasSilent || (before === undefined && wasAway)) this.#outageMs = clock.nowMs();
    this.#noteWorking();
    const pinger = new Pinger(
      {
        clock,
        intervalMs: this.pingMs,
        receivedMs: () => connection.receivedMs,
        ping: () => this.#ping(connection),
        onChange: (health) => this.#onHealth(url, connection, health),
      },
      answer,
    );
    const current = { url, connection, pinger, sinceMs: clock.nowMs() };
    this.#current = current;
    connection.onUnusable(() => {
      if (this.#current !== current) return;
      const isSilent = pinger.health === 'silent';
      this.#release();
      const lostMs = isSilent ? connection.receivedMs : clock.nowMs();
      this.#lost = { ms: lostMs, wallMs: clock.wallMs() - (clock.nowMs() - lostMs) };
      history.noteEnded(url, lostMs - current.sinceMs, isSilent);
      this.#startSearch(this.#idleMsMax(connection) * random.unit(), url);
    });
    // This ends the calls that wait on the old connection, and they are repeated on the new one.
    void before?.connection.close();
    history.noteWorking(connection.peer.node, url);
    this.#connected.notify();
    for (const listener of this.#listeners) listener();
  }

  /**
   * The longest delay after a closed connection. A proxy that reloads or a server that stops closes the
   * connections of many agents at once, and their handshakes must leave room for the agents that have
   * something to report. The agent is back before it has been silent for half of `failed_after`, because the
   * servers then begin to judge its site.
   */
  #idleMsMax({ receivedMs }: RpcConnection): number {
    const { clock, failedAfterMs } = this.#ports;
    const leftMs = receivedMs + (failedAfterMs - this.pingMs / 2) / 2 - clock.nowMs();
    return Math.max(this.pingMs, Math.min(this.#spreadMs, leftMs));
  }

  #onHealth(url: string, connection: RpcConnection, health: Health): void {
    if (health !== 'good') {
      this.#startSearch(0, url);
      return;
    }
    this.#stopSearch();
    this.#ports.history.noteWorking(connection.peer.node, url);
  }

  /** Stops using the current connection, and returns it. */
  #release(): Current | undefined {
    const current = this.#current;
    current?.pinger.stop();
    this.#current = undefined;
    return current;
  }
}
