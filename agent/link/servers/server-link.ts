/**
 * The connection of a client agent or a remote agent to the servers.
 *
 *     the connection is closed ──────────────▶ search after a random delay, or as soon as a call needs it
 *     it is silent, or has no leader ────────▶ search at once, and keep using it
 *     it works again, or a new one is better ▶ stop searching, and close the other one
 *     its server advises a move ─────────────▶ try the other servers once, and let its calls finish
 */

import { setMaxListeners } from 'node:events';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { isInterruptedRelay } from '../../../proto/rpc/large-answer.ts';
import { callTimeoutMsDefault } from '../../../proto/rpc/pending-calls.ts';
import type {
  CallMethod,
  CallOptions,
  MessageMethod,
  Rpc,
  RpcCalls,
  RpcMessages,
  RpcMethod,
  RpcPeer,
  RpcStreams,
  StreamMethod,
} from '../../../proto/rpc/rpc.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import { Notifier } from '../../../proto/runtime/tasks/notifier.ts';
import { isRepeatable, needsConnection, noServersError, paramsAfter, transfers } from './retries.ts';
import { inRandomOrder, Search } from './search.ts';
import type {
  Health,
  LinkedServer,
  Monitor,
  PingAnswer,
  ServerConnection,
  ServerSource,
} from './server-source.ts';

/** How long a call that failed with NO_LEADER waits for a server with a leader. */
const leaderWaitMs = 2_000;
/** How long calls may still run on the old connection after a move. Running a check may take this long. */
const drainMs = 60_000;
/** The number of attempts to get another server from a load balancer. */
const sharedAttempts = 3;

export interface LinkPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Runs before a connection is used, except in a move. The connection is closed if it rejects. */
  prepare?(connection: ServerConnection): Promise<void>;
  readonly history?: {
    noteFailure(address: string, error: ExpectedError): void;
    noteWorking(server: string, address: string): void;
    noteEnded(address: string, ageMs: number, wasSilent: boolean): void;
  };
}

export interface LinkStatus {
  readonly known: readonly LinkedServer[];
  readonly used: LinkedServer | null;
  /** When the agent lost its connection, in Unix milliseconds; null while it is connected. */
  readonly disconnectedSinceWallMs: number | null;
  /** Error of the last failed connection attempt; '' while connected. */
  readonly lastFailure: string;
  /** Whether that error says that a server belongs to another cluster. */
  readonly isForeign?: true;
}

interface Current<Connection> {
  readonly address: string;
  readonly connection: Connection;
  readonly monitor: Monitor;
  readonly sinceMs: number;
}

export class ServerLink<Connection extends ServerConnection = ServerConnection> implements Rpc {
  readonly #ports: LinkPorts;
  readonly #source: ServerSource<Connection>;
  readonly #stopping = new AbortController();
  readonly #listeners = new Set<(isMove: boolean) => void>();
  /** Notified when a connection works, and when all known servers have failed. */
  readonly #searched: Notifier;
  #current: Current<Connection> | undefined;
  #search: Search | undefined;
  #move: AbortController | undefined;
  /** When the last connection was lost, or the link was created. */
  #lost: { readonly ms: number; readonly wallMs: number };
  #lastFailure = '';
  /** The address of a server of another cluster. Its refusal explains more than the silence of other addresses. */
  #foreignAddress: string | undefined;
  /** The number of snapshots in transfer. They could not continue on another server. */
  #snapshots = 0;

  constructor(ports: LinkPorts, source: ServerSource<Connection>) {
    // Lift Node's listener limit, because every call that waits for a connection listens to this signal.
    setMaxListeners(0, this.#stopping.signal);
    this.#ports = ports;
    this.#source = source;
    this.#searched = new Notifier(ports.clock);
    this.#lost = this.#timeAt(ports.clock.nowMs());
  }

  get connection(): Connection | undefined {
    return this.#current?.connection;
  }

  /** Whether a server answers, and has a leader as far as the agent knows. */
  get hasLeader(): boolean {
    return this.#current?.monitor.health === 'good';
  }

  /** Connects without a delay, unless a connection answers. From then on, the link reconnects by itself. */
  connectNow(): void {
    if (this.#current !== undefined && this.#current.monitor.health !== 'silent') return;
    this.#stopSearch();
    this.#startSearch(0, this.#current?.address);
  }

  /** Call it when a server has appeared, so that a search in progress tries it at once. */
  noteNewServer(): void {
    this.#search?.tryAgain();
  }

  /** Follows the advice of `server` to move; see `agent.move`. Failures are not logged, because nothing is lost. */
  async move(server: RpcPeer, to?: readonly string[]): Promise<void> {
    const from = this.#current;
    if (from?.connection.peer.nodeId !== server.nodeId || this.#move || this.#search) return;
    this.#move = new AbortController();
    for (const address of this.#moveOrder(from.address, to)) {
      if (this.#current !== from || this.#snapshots > 0) break;
      await this.#attempt(address, this.#move.signal).catch((error: unknown) => {
        if (!isExpected(error)) throw error;
      });
    }
    this.#move = undefined;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#move?.abort();
    this.#stopSearch();
    await this.#release()?.connection.close();
  }

  /**
   * Calls `listener` after each new connection, and returns a function that unsubscribes. `isMove` says that
   * the previous connection worked until then, so that no call was lost.
   */
  onConnected(listener: (isMove: boolean) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** A silent connection does not count, although calls still use it. */
  status(): LinkStatus {
    const current = this.#current;
    const silentSinceMs = current?.monitor.silentSinceMs;
    const isUp = current !== undefined && silentSinceMs === undefined;
    const used = isUp ? { name: current.connection.peer.node, address: current.address } : null;
    const lost = silentSinceMs === undefined ? this.#lost : this.#timeAt(silentSinceMs);
    return {
      known: this.#source.known().map((server) => (server.address === used?.address ? used : server)),
      used,
      disconnectedSinceWallMs: isUp ? null : lost.wallMs,
      lastFailure: isUp ? '' : this.#lastFailure,
      ...(!isUp && this.#foreignAddress !== undefined && { isForeign: true }),
    };
  }

  /** A call that may be repeated is sent once more if its connection is replaced. */
  async call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: CallOptions,
  ): Promise<RpcCalls[M]['answer']> {
    const { clock } = this.#ports;
    const calledMs = clock.nowMs();
    const waitMs = Math.round((options?.timeoutMs ?? callTimeoutMsDefault) + this.#source.extraTimeoutMs);
    const timeoutMs = transfers.methods.includes(method) ? transfers.timeoutMs : waitMs;
    const sendOn = ({ connection, monitor }: Current<Connection>) => {
      const sent = paramsAfter(method, params, clock.nowMs() - calledMs);
      const answer = connection.call(method, sent, { ...options, timeoutMs });
      return monitor.observe?.(answer) ?? answer;
    };
    const first = this.#current ?? (await this.acquire(method, waitMs));
    try {
      return await sendOn(first);
    } catch (error) {
      if (!(await this.#needsOtherServer(error, first)) || !isRepeatable(method, params)) throw error;
      const next = await this.acquire(method, waitMs);
      if (next === first && !isInterruptedRelay(error)) throw error;
      return sendOn(next);
    }
  }

  async *stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: Pick<CallOptions, 'signal' | 'token'>,
  ): AsyncGenerator<RpcStreams[M]['item'], void, undefined> {
    const current = this.#current ?? (await this.acquire(method));
    const isSnapshot = method.startsWith('snapshot.');
    if (isSnapshot) this.#snapshots += 1;
    try {
      yield* current.connection.stream(method, params, options);
    } catch (error) {
      await this.#needsOtherServer(error, current);
      throw error;
    } finally {
      if (isSnapshot) this.#snapshots -= 1;
    }
  }

  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void {
    this.connection?.send(method, params);
  }

  /**
   * Returns the connection for a request, or rejects with NO_SERVERS or STOPPING. It waits only while a quick
   * return is likely, as after the reload of a proxy.
   */
  async acquire(method: RpcMethod, waitMsMax = callTimeoutMsDefault): Promise<Current<Connection>> {
    const { signal } = this.#stopping;
    const search = this.#current === undefined ? this.#startSearch(0) : undefined;
    if (needsConnection(method)) search?.hurry();
    if (search !== undefined && this.#source.shouldWait(method, search.failedForMs)) {
      if (search.failedForMs !== undefined) search.tryAgain();
      const untilMs = Math.max(this.#lost.ms, search.hurriedMs) + 2 * this.#source.pace().maxMs;
      const waitMs = Math.min(waitMsMax, untilMs - this.#ports.clock.nowMs());
      if (waitMs > 0) await this.#searched.wait(waitMs, signal);
    }
    if (signal.aborted) throw new ExpectedError('STOPPING');
    if (this.#current === undefined) throw noServersError(this.#source.noServersReason(this.#lastFailure));
    return this.#current;
  }

  /** Whether another server might not have this error. After NO_LEADER, it waits briefly for such a server. */
  async #needsOtherServer(error: unknown, { monitor }: Current<Connection>): Promise<boolean> {
    if (!isExpected(error, 'NO_LEADER'))
      return isExpected(error, 'CONNECTION_LOST') || isExpected(error, 'STOPPING');
    await monitor.noteNoLeader?.();
    if (this.#search !== undefined && this.#search.failedForMs === undefined)
      await this.#searched.wait(leaderWaitMs, this.#stopping.signal);
    return true;
  }

  #inOrder(avoided: string | undefined): string[] {
    const all = inRandomOrder(this.#source.addresses(), this.#ports.random, avoided);
    return all.filter((address) => this.#source.hasSharedAddresses || address !== this.#current?.address);
  }

  #moveOrder(from: string, to: readonly string[] | undefined): string[] {
    const addresses = this.#inOrder(from);
    if (this.#source.hasSharedAddresses) {
      while (addresses.length < sharedAttempts) addresses.push(from);
      const rank = (address: string) => Number(!to?.includes(address));
      return addresses.sort((one, other) => rank(one) - rank(other));
    }
    const allowed = this.#source.known().filter(({ name }) => to?.includes(name) ?? true);
    return addresses.filter((address) => allowed.some((server) => server.address === address));
  }

  #startSearch(delayMs: number, avoided?: string): Search | undefined {
    if (this.#stopping.signal.aborted) return undefined;
    const { clock, random, history } = this.#ports;
    this.#search ??= new Search({
      clock,
      random,
      delayMs,
      pace: this.#source.pace(),
      isUrgent: this.#current !== undefined,
      addresses: () => this.#inOrder(avoided),
      isKnown: (address) => this.#source.known().some((server) => server.address === address),
      attempt: (address, signal) => this.#attempt(address, signal),
      onFailure: (address, error) => {
        const isForeign = error.code === 'FOREIGN_CLUSTER';
        if (
          isForeign ||
          address === (this.#foreignAddress ?? address) ||
          !this.#source.known().some((server) => server.address === this.#foreignAddress)
        ) {
          this.#foreignAddress = isForeign ? address : undefined;
          this.#lastFailure = error.message;
        }
        history?.noteFailure(address, error);
      },
      onAllFailed: () => this.#searched.notify(),
    });
    return this.#search;
  }

  #stopSearch(): void {
    this.#search?.stop();
    this.#search = undefined;
  }

  /** Opens a connection, and uses it if it is better than the current one. */
  async #attempt(address: string, signal: AbortSignal): Promise<void> {
    const connection = await this.#source.connect(address, signal);
    const prepare = async () => this.#ports.prepare?.(connection);
    try {
      // Any connection is better than none, so its preparation need not wait for the answer to the ping.
      const early = this.#current === undefined && !signal.aborted ? prepare() : null;
      const [answer] = await Promise.all([this.#source.ping(connection), early]);
      const isBetter = () => !signal.aborted && this.#isBetter(connection, answer);
      if (early === null && isBetter() && !this.#isMoveTo(connection)) {
        await prepare();
        if (isBetter()) await this.#current?.monitor.confirm?.();
      }
      if (!connection.usable) throw new ExpectedError('CONNECTION_LOST', `${address} closed the connection`);
      if (isBetter()) this.#use(address, connection, answer);
    } finally {
      if (connection !== this.connection) void connection.close();
    }
  }

  #isBetter({ peer }: Connection, { hasLeader }: PingAnswer): boolean {
    const current = this.#current;
    if (current === undefined || current.monitor.health === 'silent') return true;
    if (current.monitor.health === 'noLeader') return hasLeader;
    return hasLeader && peer.nodeId !== current.connection.peer.nodeId && this.#snapshots === 0;
  }

  #isMoveTo({ peer }: Connection): boolean {
    return this.#current?.monitor.health === 'good' && peer.clusterId === this.connection?.peer.clusterId;
  }

  #use(address: string, connection: Connection, answer: PingAnswer): void {
    const { clock, history } = this.#ports;
    const isMove = this.#isMoveTo(connection);
    const before = this.#release();
    const wasSilent = before?.monitor.health === 'silent';
    if (wasSilent) this.#noteEnded(before);
    const wasAway = this.#lastFailure !== '' || clock.nowMs() - this.#lost.ms > 2 * this.#source.pace().maxMs;
    const onChange = (health: Health) => {
      if (health !== 'good') return void this.#startSearch(0, address);
      this.#stopSearch();
      this.#lastFailure = '';
      this.#foreignAddress = undefined;
      history?.noteWorking(connection.peer.node, address);
      this.#searched.notify();
    };
    const monitor = this.#source.monitor({
      connection,
      answer,
      endsOutage: before ? wasSilent : wasAway,
      onChange,
    });
    const current = { address, connection, monitor, sinceMs: clock.nowMs() };
    this.#current = current;
    this.#move?.abort();
    connection.onUnusable(() => this.#onClosed(current));
    // The calls that wait on a broken connection end at once, and are repeated on the new one.
    void before?.connection.close(isMove ? drainMs : 0);
    onChange('good');
    for (const listener of this.#listeners) listener(isMove);
  }

  #onClosed(closed: Current<Connection>): void {
    if (this.#current !== closed) return;
    this.#release();
    this.#noteEnded(closed);
    // A server that the search has passed over for having no leader is now better than none.
    if (closed.monitor.health === 'noLeader') this.#search?.tryAgain();
    this.#startSearch(this.#source.idleMsMax(closed.connection) * this.#ports.random.unit(), closed.address);
  }

  #noteEnded({ address, monitor, sinceMs }: Current<Connection>): void {
    this.#lost = this.#timeAt(monitor.silentSinceMs ?? this.#ports.clock.nowMs());
    this.#ports.history?.noteEnded(address, this.#lost.ms - sinceMs, monitor.health === 'silent');
  }

  /** Stops using the current connection, and returns it. */
  #release(): Current<Connection> | undefined {
    const current = this.#current;
    current?.monitor.stop();
    this.#current = undefined;
    return current;
  }

  #timeAt(ms: number) {
    const { clock } = this.#ports;
    return { ms, wallMs: clock.wallMs() - (clock.nowMs() - ms) };
  }
}
