/**
 * A client agent's connection to the servers. The agent uses one server until that server fails or leaves, or
 * until `server-change.ts` finds a better server. It learns the servers from gossip. If none of them answers,
 * it tries previously known servers in the background.
 */

import { setMaxListeners } from 'node:events';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { isInterruptedRelay } from '../../../proto/rpc/large-answer.ts';
import type {
  CallMethod,
  CallOptions,
  MessageMethod,
  ReadAnswer,
  RpcCalls,
  RpcMessages,
  RpcStreams,
  StreamMethod,
} from '../../../proto/rpc/rpc.ts';
import type { Clock, Endpoint, Random, Timer } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import { formatAddress } from '../../../proto/text/address.ts';
import { isRepeatable, needsConnection, noServersError, paramsAfter } from './retries.ts';
import { ServerChange, type ServerConnection } from './server-change.ts';
import type { LinkStatus, ServerLink } from './server-link.ts';
import { StandbyConnections } from './standby-connections.ts';

/**
 * Delay before the agent tries all servers again after none could be reached; doubled each time up to the
 * maximum.
 */
const retryMsMin = 250;
const retryMsMax = 10_000;
/** After all servers were tried without success, calls fail at once with NO_SERVERS for this long. */
const failedRoundMs = 1_000;
/**
 * How long to wait for a connection to one previously known server before also trying the next. It is short
 * because the servers log an agent as failed after 4 s without contact.
 */
const nextSavedMs = 500;
/**
 * How long the current server may be silent or without a leader before the agent asks other servers. Most
 * elections take less time.
 */
const electionMs = 1_500;
/** How long a call that failed with NO_LEADER waits for a server with a leader. */
const searchWaitMs = 2_000;

export interface KnownServer {
  /** The server's node id; '' if only its address is known. */
  readonly nodeId: string;
  readonly name: string;
  /** RPC address. */
  readonly address: Endpoint;
}

export type { ServerConnection };

export interface ServerPoolPorts {
  readonly clock: Clock;
  readonly random: Random;
  connect(address: Endpoint, signal: AbortSignal): Promise<ServerConnection>;
  /**
   * Whether this host is enrolled. `savedServers` then come from a server, and gossip can neither close a
   * connection nor keep the agent from trying those servers. Default: false.
   */
  readonly isEnrolled?: boolean;
  /** Reachable servers according to gossip. */
  servers(): readonly KnownServer[];
  /** Name of the server that this agent should use. Default: any. */
  assignedServer?(): string | undefined;
  /** Returns the number of gossip members. By default, the cluster is assumed to be small. */
  memberCount?(): number;
  /** Why gossip knows no servers, if there is a reason; otherwise ''. */
  noServersReason?(): string;
  /**
   * Returns the servers that were seen in this or an earlier run of the agent, including servers that gossip
   * lists as failed.
   */
  savedServers(): readonly KnownServer[];
}

interface Current {
  readonly server: KnownServer;
  readonly connection: ServerConnection;
  /**
   * Whether gossip has listed this server as reachable at some point. If it later stops doing so, the agent
   * switches to a reachable server.
   */
  isReachable: boolean;
}

export class ServerPool implements ServerLink {
  readonly #ports: ServerPoolPorts;
  readonly #abort = new AbortController();
  readonly #listeners = new Set<() => void>();
  readonly #change: ServerChange<KnownServer>;
  readonly #standby: StandbyConnections<KnownServer>;
  #current: Current | undefined;
  #round: Promise<ServerConnection> | undefined;
  #retry: Timer | undefined;
  #isFirstRound = true;
  #isTryingSaved = false;
  readonly #backoff: Backoff;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  /**
   * Timer that starts a search for another server when a call is slow. Only one pending call is timed at
   * once.
   */
  #slowCall: Timer | undefined;
  #snapshotStreams = 0;
  #disconnectedSinceWallMs: number | null;
  #lastFailure = '';
  #lostId = '';
  /** After a lost connection: until when only a call makes the agent connect, on the monotonic clock. */
  #idleUntilMs = Number.NEGATIVE_INFINITY;
  /** Number of reachable servers at the last change of the gossip members. */
  #reachableCount: number;

  constructor(ports: ServerPoolPorts) {
    // Lift Node's listener limit, because every call that waits for a server listens to this signal.
    setMaxListeners(0, this.#abort.signal);
    this.#ports = ports;
    this.#backoff = new Backoff({ firstMs: retryMsMin, maxMs: retryMsMax, random: ports.random });
    this.#reachableCount = ports.servers().length;
    this.#disconnectedSinceWallMs = ports.clock.wallMs();
    const isOther = ({ name }: KnownServer) => name !== this.#current?.server.name;
    this.#change = new ServerChange({
      clock: ports.clock,
      random: ports.random,
      signal: this.#abort.signal,
      memberCount: () => ports.memberCount?.() ?? 0,
      current: () => this.#current?.connection,
      others: () => this.#alternatives().filter(isOther),
      assigned: () => {
        const assigned = ports.assignedServer?.();
        return ports.servers().find((server) => server.name === assigned && isOther(server));
      },
      isTransferring: () => this.#snapshotStreams > 0,
      connect: (server) => this.#connectTo(server),
      use: (server, connection) => this.#setCurrent(server, connection),
    });
    this.#standby = new StandbyConnections({
      clock: ports.clock,
      others: () => ports.savedServers().filter(isOther),
      connect: (server) => this.#connectTo(server),
    });
  }

  /** Connects to a server, and reconnects whenever the connection is lost. */
  start(): void {
    this.#connect();
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    this.#change.stop();
    this.#retry?.cancel();
    const current = this.#current;
    this.#current = undefined;
    await Promise.all([current?.connection.close(), this.#standby.close()]);
  }

  /**
   * Opens extra RPC connections to all servers, which show them that this agent is running. Call it while the
   * servers may be unable to reach this agent by gossip; see `standby-connections.ts`.
   */
  connectToAll(): void {
    if (!this.#abort.signal.aborted) this.#standby.keep();
  }

  /** Calls `listener` after each new connection to a server. Returns a function that unsubscribes. */
  onConnected(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Call this when gossip reports a change of the members. */
  serversChanged(): void {
    const current = this.#current;
    const servers = this.#ports.servers();
    // If at least half of the servers seem to have failed, this agent may be the one that is cut off, and the
    // servers may consider it failed. Connect to all servers to show them that this agent is running.
    const hasLostServers = servers.length < this.#reachableCount;
    if (hasLostServers && 2 * servers.length <= this.#ports.savedServers().length) this.connectToAll();
    this.#reachableCount = servers.length;
    if (current !== undefined) {
      const isReachable = servers.some(({ nodeId }) => nodeId === current.connection.peer.nodeId);
      // Only drop the connection to a failed server if another server is reachable. If just this agent's
      // gossip port is blocked, all servers seem failed, and this connection is the servers' only proof that
      // the agent is running.
      if (current.isReachable && !isReachable && servers.length > 0) {
        if (this.#ports.isEnrolled) this.#change.search(current.connection, 'suspected');
        else this.#disconnect(current);
      }
      current.isReachable ||= isReachable;
      this.#rebalanceLater();
    }
    if (this.#current === undefined && servers.length > 0 && this.#idleMs() === 0) {
      this.#backoff.reset();
      this.#failedAtMs = Number.NEGATIVE_INFINITY;
      this.#connect();
    }
  }

  status(): LinkStatus {
    const linked = ({ name, address }: KnownServer) => ({ name, address: formatAddress(address) });
    return {
      known: this.#candidates().map(linked),
      used: this.#current === undefined ? null : linked(this.#current.server),
      disconnectedSinceWallMs: this.#disconnectedSinceWallMs,
      lastFailure: this.#current === undefined ? this.#lastFailure : '',
    };
  }

  async call<M extends CallMethod>(
    method: M,
    params: RpcCalls[M]['params'],
    options?: CallOptions,
  ): Promise<RpcCalls[M]['answer']> {
    const { clock } = this.#ports;
    const calledMs = clock.nowMs();
    const current = () => paramsAfter(method, params, clock.nowMs() - calledMs);
    const connection = await this.#acquire();
    const isMonitored = this.#slowCall === undefined;
    if (isMonitored) this.#searchWhileSlow(connection);
    try {
      const answer = await connection.call(method, current(), options);
      if (isReadAnswer(answer)) {
        this.#change.monitorLeader();
        if (!answer.knownLeader && answer.lastContactMs >= electionMs)
          this.#change.search(connection, 'suspected');
      }
      return answer;
    } catch (error) {
      if (!(await this.#canRetry(error, connection)) || !isRepeatable(method, params)) throw error;
      const next = await this.#acquire();
      if (next === connection && !isInterruptedRelay(error)) throw error;
      return next.call(method, current(), options);
    } finally {
      if (isMonitored) {
        this.#slowCall?.cancel();
        this.#slowCall = undefined;
      }
    }
  }

  async *stream<M extends StreamMethod>(
    method: M,
    params: RpcStreams[M]['params'],
    options?: Pick<CallOptions, 'signal' | 'token'>,
  ): AsyncGenerator<RpcStreams[M]['item'], void, undefined> {
    if (!needsConnection(method) && this.#idleMs() > 0) throw this.#noServers();
    const connection = await this.#acquire();
    const isSnapshot = method.startsWith('snapshot.');
    if (isSnapshot) this.#snapshotStreams += 1;
    try {
      yield* connection.stream(method, params, options);
    } catch (error) {
      await this.#canRetry(error, connection);
      throw error;
    } finally {
      if (isSnapshot) this.#snapshotStreams -= 1;
    }
  }

  send<M extends MessageMethod>(method: M, params: RpcMessages[M]): void {
    this.#current?.connection.send(method, params);
  }

  /**
   * Whether a failed call is worth repeating on another server. After NO_LEADER, it first searches for a
   * server with a leader, which the next call then uses.
   */
  async #canRetry(error: unknown, connection: ServerConnection): Promise<boolean> {
    if (isExpected(error, 'CONNECTION_LOST') || isExpected(error, 'STOPPING'))
      return !this.#abort.signal.aborted;
    if (!isExpected(error, 'NO_LEADER')) return false;
    this.#change.search(connection, 'reported');
    await this.#change.searched(searchWaitMs, this.#abort.signal);
    return true;
  }

  /**
   * Searches for another server for as long as a call stays unanswered. A server without a leader holds a
   * request for seconds before it reports NO_LEADER.
   */
  #searchWhileSlow(connection: ServerConnection): void {
    this.#slowCall = this.#ports.clock.after(electionMs, () => {
      this.#change.search(connection, 'suspected');
      this.#searchWhileSlow(connection);
    });
  }

  #rebalanceLater(): void {
    if (this.#ports.assignedServer !== undefined) this.#change.rebalanceLater();
  }

  async #acquire(): Promise<ServerConnection> {
    if (this.#abort.signal.aborted) throw new ExpectedError('STOPPING');
    const current = this.#current;
    if (current?.connection.usable) return current.connection;
    const failedJustNow = this.#ports.clock.nowMs() - this.#failedAtMs < failedRoundMs;
    if (this.#round === undefined && failedJustNow) throw this.#noServers();
    return this.#tryAll();
  }

  #connect(): void {
    if (this.#abort.signal.aborted || this.#current !== undefined) return;
    this.#tryAll().catch((error: unknown) => {
      if (!isExpected(error)) throw error;
    });
  }

  /** Tries to connect to each server in turn. Concurrent callers share the same series of attempts. */
  #tryAll(): Promise<ServerConnection> {
    this.#round ??= this.#runRound().finally(() => {
      this.#round = undefined;
    });
    return this.#round;
  }

  async #runRound(): Promise<ServerConnection> {
    this.#retry?.cancel();
    this.#idleUntilMs = Number.NEGATIVE_INFINITY;
    // At startup, also use the servers saved from the agent's last run, because gossip has had no time to
    // find a server yet.
    const servers = this.#isFirstRound ? this.#candidates() : this.#ports.servers();
    this.#isFirstRound = false;
    for (const server of this.#inOrder(servers)) {
      // An invented server may never answer, so the real servers do not wait for it.
      if (this.#ports.isEnrolled && !hasAddress(this.#ports.savedServers(), server)) void this.#trySaved([]);
      await this.#tryServer(server);
      if (this.#current?.connection.usable) return this.#current.connection;
      if (this.#abort.signal.aborted) break;
    }
    this.#failedAtMs = this.#ports.clock.nowMs();
    this.#retryLater();
    void this.#trySaved(servers);
    throw this.#abort.signal.aborted ? new ExpectedError('STOPPING') : this.#noServers();
  }

  /**
   * Tries the previously known servers that gossip does not list as reachable, in case only the gossip port
   * is blocked. No RPC call waits for these attempts, because gossip is usually right.
   */
  async #trySaved(tried: readonly KnownServer[]): Promise<void> {
    if (this.#isTryingSaved) return;
    this.#isTryingSaved = true;
    const { signal } = this.#abort;
    const triedIds = new Set(tried.map(({ nodeId }) => nodeId));
    // Any member can announce the id of a server with a wrong address.
    const untried = this.#ports
      .savedServers()
      .filter((server) =>
        this.#ports.isEnrolled ? !hasAddress(tried, server) : !triedIds.has(server.nodeId),
      );
    const attempts: Promise<void>[] = [];
    for (const server of this.#inOrder(untried)) {
      if (signal.aborted || this.#current !== undefined) break;
      const attempt = this.#tryServer(server);
      attempts.push(attempt);
      await Promise.race([attempt, sleep(this.#ports.clock, nextSavedMs, signal)]);
    }
    this.#isTryingSaved = false;
    await Promise.all(attempts);
  }

  /** Connects to a server and makes it the current server, unless a concurrent attempt succeeded first. */
  async #tryServer(server: KnownServer): Promise<void> {
    const connection = await this.#connectTo(server);
    if (connection === undefined) return;
    if (this.#current?.connection.usable) void connection.close();
    else this.#setCurrent(server, connection);
  }

  #noServers(): ExpectedError {
    return noServersError(this.#ports.noServersReason?.() || this.#lastFailure);
  }

  async #connectTo(server: KnownServer): Promise<ServerConnection | undefined> {
    try {
      const connection = await this.#ports.connect(server.address, this.#abort.signal);
      const good = connection.usable && connection.peer.kind === 'server' && !this.#abort.signal.aborted;
      if (good) return connection;
      this.#lastFailure = `${server.address.host}:${server.address.port} closed the connection or is not a server`;
      void connection.close();
    } catch (error) {
      if (!isExpected(error)) throw error;
      this.#lastFailure = error.message;
    }
    return undefined;
  }

  #setCurrent(server: KnownServer, connection: ServerConnection): void {
    const { nodeId, node } = connection.peer;
    const isReachable = this.#ports.servers().some((known) => known.nodeId === nodeId);
    const current = { server: { nodeId, name: node, address: server.address }, connection, isReachable };
    this.#current = current;
    this.#backoff.reset();
    this.#idleUntilMs = Number.NEGATIVE_INFINITY;
    this.#disconnectedSinceWallMs = null;
    this.#lastFailure = '';
    connection.onUnusable(() => this.#onLost(current));
    this.#rebalanceLater();
    for (const listener of this.#listeners) listener();
  }

  #disconnect(current: Current): void {
    this.#onLost(current);
    void current.connection.close();
  }

  #onLost(current: Current): void {
    if (this.#current !== current) return;
    this.#current = undefined;
    this.#lostId = current.connection.peer.nodeId;
    const { clock, random } = this.#ports;
    this.#disconnectedSinceWallMs = clock.wallMs();
    const spreadMs = this.#change.spreadMs('reconnect');
    if (spreadMs > 0) this.#idleUntilMs = clock.nowMs() + spreadMs * random.unit();
    this.#retryLater();
  }

  #idleMs(): number {
    return Math.max(0, this.#idleUntilMs - this.#ports.clock.nowMs());
  }

  #retryLater(): void {
    if (this.#abort.signal.aborted) return;
    this.#retry?.cancel();
    this.#retry = this.#ports.clock.after(this.#idleMs() + this.#backoff.nextMs(), () => this.#connect());
  }

  /** The servers to which a connected agent may change, in the order in which to try them. */
  #alternatives(): readonly KnownServer[] {
    const candidates = this.#inOrder(this.#candidates());
    const saved = this.#ports.savedServers();
    if (!this.#ports.isEnrolled || saved.length === 0) return candidates;
    return [
      ...candidates.filter((server) => hasAddress(saved, server)),
      ...saved.filter((server) => !hasAddress(candidates, server)),
      ...candidates.filter((server) => !hasAddress(saved, server)).slice(0, 1),
    ];
  }

  #candidates(): readonly KnownServer[] {
    const servers = this.#ports.servers();
    return servers.length > 0 ? servers : this.#ports.savedServers();
  }

  /**
   * Orders servers for connection attempts: first the server that load balancing assigns to this agent, last
   * the server whose connection was lost most recently, and the rest at random.
   */
  #inOrder(servers: readonly KnownServer[]): readonly KnownServer[] {
    const assigned = this.#ports.assignedServer?.();
    const keyOf = ({ name }: KnownServer) => (name === assigned ? -1 : this.#ports.random.unit());
    const ordered = servers
      .map((server) => ({ server, key: server.nodeId === this.#lostId ? 1 : keyOf(server) }))
      .sort((one, other) => one.key - other.key)
      .map(({ server }) => server);
    if (!this.#ports.isEnrolled) return ordered;
    // Each address is tried once, because any member can invent many servers at the address of a dead one.
    return [...new Map(ordered.map((server) => [formatAddress(server.address), server])).values()];
  }
}

function hasAddress(servers: readonly KnownServer[], { address: { host, port } }: KnownServer): boolean {
  return servers.some(({ address }) => address.host === host && address.port === port);
}

function isReadAnswer(answer: unknown): answer is ReadAnswer<unknown> {
  return typeof answer === 'object' && answer !== null && 'knownLeader' in answer;
}
