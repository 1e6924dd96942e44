/**
 * Decides when a connected client agent switches to another server: when its server has no leader, or is not
 * the server assigned to it. The agent keeps the old connection until another server has confirmed that it
 * has a leader, so nothing changes while the whole cluster is without a leader.
 */

import { isExpected } from '../../../proto/errors.ts';
import type { RpcConnection } from '../../../proto/rpc/client.ts';
import type { Rpc, ServerStatus } from '../../../proto/rpc/rpc.ts';
import type { Clock, Random, Timer } from '../../../proto/runtime/host.ts';
import { Notifier, sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';

const statusTimeoutMs = 1_000;
/**
 * Minimum time between two searches for a server with a leader. It doubles after each unsuccessful search,
 * because the whole cluster then probably lacks a leader and all agents are searching.
 */
const searchMsMin = 2_000;
const searchMsMax = 16_000;
/**
 * How often the agent asks its server whether the server still has a leader. The agent only asks while it is
 * serving reads, that is, until `monitorMs` after the last read.
 */
const monitorIntervalMs = 4_000;
const monitorMs = 10 * 60_000;
/**
 * Delay before the agent checks whether it should move to the server that load balancing assigns to it. The
 * delay is multiplied by a random factor from 1 to 2, and doubles after each failed attempt to move.
 */
const rebalanceMsMin = 4_000;
const rebalanceMsMax = 120_000;
/**
 * How long pending calls may still finish on the old server after the agent has moved to another server to
 * balance the load. This is longer than a server waits for a leader.
 */
const drainMs = 10_000;
/**
 * How many Raft entries the server that this agent wants to move to may be behind its current server. If it
 * is further behind, it is still catching up and the agent does not move yet.
 */
const lagEntriesMax = 250;
/**
 * Extra random delay before an idle agent replaces a lost connection, before the agent searches for a server
 * with a leader, or before it moves to balance the load, in milliseconds per member above `smallCluster`.
 * With 5,000 members, that is up to 10 s, 10 s and 24 s. The delay spreads the load, because all agents
 * notice a stopped server, an election, a slow server or a new server at the same time.
 */
const spreadMsPerMember = { reconnect: 2, search: 2, rebalance: 5 };
const smallCluster = 200;

export type ServerConnection = Rpc & Pick<RpcConnection, 'usable' | 'peer' | 'onUnusable' | 'close'>;

export interface ServerChangeHost<Server> {
  readonly clock: Clock;
  readonly random: Random;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
  memberCount(): number;
  current(): ServerConnection | undefined;
  /** Returns all servers except the current server, in the order in which to try them. */
  others(): readonly Server[];
  /**
   * Returns the server that this agent should move to; undefined if it already uses its assigned server, or
   * none is assigned.
   */
  assigned(): Server | undefined;
  /** Whether a snapshot transfer is in progress, which could not continue on another server. */
  isTransferring(): boolean;
  connect(server: Server): Promise<ServerConnection | undefined>;
  use(server: Server, connection: ServerConnection): void;
}

export class ServerChange<Server> {
  readonly #host: ServerChangeHost<Server>;
  readonly #searchEnded: Notifier;
  #isSearching = false;
  #nextSearchMs = Number.NEGATIVE_INFINITY;
  readonly #searchBackoff = new Backoff({ firstMs: searchMsMin, maxMs: searchMsMax });
  #monitorTimer: Timer | undefined;
  #monitorEndMs = 0;
  #rebalanceTimer: Timer | undefined;
  readonly #rebalanceBackoff = new Backoff({ firstMs: rebalanceMsMin, maxMs: rebalanceMsMax });

  constructor(host: ServerChangeHost<Server>) {
    this.#host = host;
    this.#searchEnded = new Notifier(host.clock);
  }

  /**
   * Starts a search for a server with a leader, unless a search has just run. `from` is the connection to the
   * current server. Pass `reported` as `noLeader` if that server answered NO_LEADER. With `suspected`, the
   * current server is asked first, and the agent stays if that server has a leader.
   */
  search(from: ServerConnection, noLeader: 'suspected' | 'reported'): void {
    const { clock, current } = this.#host;
    if (this.#isSearching || current() !== from || clock.nowMs() < this.#nextSearchMs) return;
    this.#isSearching = true;
    void this.#search(from, noLeader).finally(() => {
      this.#isSearching = false;
      this.#searchEnded.notify();
    });
  }

  /**
   * Keeps checking for a while that the current server has a leader. Call it after each read, so that the
   * next read does not get a stale answer from a server that has been cut off.
   */
  monitorLeader(): void {
    this.#monitorEndMs = this.#host.clock.nowMs() + monitorMs;
    if (this.#monitorTimer === undefined && this.#host.current() !== undefined) this.#monitor();
  }

  /**
   * Resolves when no search for a server with a leader is in progress, after `waitMs`, or when `signal`
   * aborts.
   */
  async searched(waitMs: number, signal: AbortSignal): Promise<void> {
    if (this.#isSearching) await this.#searchEnded.wait(waitMs, signal);
  }

  /**
   * Schedules a check whether the agent should move to the server that load balancing assigns to it. Call it
   * after connecting and after the gossip members have changed.
   */
  rebalanceLater(): void {
    const { clock, random, current } = this.#host;
    if (current() === undefined || this.#rebalanceTimer !== undefined) return;
    const waitMs = this.#rebalanceBackoff.nextMs();
    const spreadMs = waitMs + this.spreadMs('rebalance');
    this.#rebalanceTimer = clock.after(waitMs + spreadMs * random.unit(), () => {
      this.#rebalanceTimer = undefined;
      void this.#rebalance();
    });
  }

  stop(): void {
    this.#rebalanceTimer?.cancel();
    this.#monitorTimer?.cancel();
  }

  /** Returns the longest extra delay; see `spreadMsPerMember`. */
  spreadMs(of: keyof typeof spreadMsPerMember): number {
    return Math.max(0, this.#host.memberCount() - smallCluster) * spreadMsPerMember[of];
  }

  #monitor(): void {
    const { clock, current } = this.#host;
    this.#monitorTimer = clock.after(monitorIntervalMs, () => {
      this.#monitorTimer = undefined;
      const connection = current();
      if (connection !== undefined) this.search(connection, 'suspected');
      if (clock.nowMs() < this.#monitorEndMs) this.#monitor();
    });
  }

  async #search(from: ServerConnection, noLeader: 'suspected' | 'reported'): Promise<void> {
    const { clock, current, others, random, signal } = this.#host;
    const spreadMs = this.spreadMs('search');
    if (spreadMs > 0) await sleep(clock, spreadMs * random.unit(), signal);
    const isCertain = noLeader === 'reported' && spreadMs === 0;
    const isNeeded = async () => isCertain || (await statusWithLeader(from)) === undefined;
    if (others().length === 0 || !(await isNeeded())) {
      this.#searchBackoff.reset();
      return;
    }
    for (const server of others()) {
      // `isNeeded` asks the old server again, because an election may just have ended. Closing the old
      // connection fails its waiting calls, which are then retried.
      if (current() === from && (await this.#change(from, server, isNeeded))) void from.close();
    }
    if (current() !== from) this.#searchBackoff.reset();
    this.#nextSearchMs = clock.nowMs() + this.#searchBackoff.nextMs();
  }

  async #rebalance(): Promise<void> {
    const { current, assigned, isTransferring } = this.#host;
    const from = current();
    const server = assigned();
    if (server === undefined) this.#rebalanceBackoff.reset();
    if (from === undefined || server === undefined) return;
    const appliedMin = ((await statusWithLeader(from))?.applied ?? 0) - lagEntriesMax;
    const isReady = async ({ applied }: ServerStatus) => applied >= appliedMin && !isTransferring();
    if (await this.#change(from, server, isReady)) void from.close(drainMs);
    this.rebalanceLater();
  }

  /**
   * Connects to `server`, and switches to it if it has a leader and `accepts` returns true. Returns whether
   * it switched.
   */
  async #change(
    from: ServerConnection,
    server: Server,
    accepts: (status: ServerStatus) => Promise<boolean>,
  ): Promise<boolean> {
    const { connect, current, use } = this.#host;
    const next = await connect(server);
    if (next === undefined) return false;
    const status = await statusWithLeader(next);
    const changes = status !== undefined && (await accepts(status)) && next.usable && current() === from;
    if (changes) use(server, next);
    else void next.close();
    return changes;
  }
}

/** Returns the server's status, or undefined if the server has no leader or does not answer. */
async function statusWithLeader(server: Rpc): Promise<ServerStatus | undefined> {
  try {
    const status = await server.call('status', {}, { timeoutMs: statusTimeoutMs });
    return status.leader === '' ? undefined : status;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}
