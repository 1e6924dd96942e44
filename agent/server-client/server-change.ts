/**
 * Decides when a connected agent changes its server: when that has no leader, or is not the assigned one. The old connection is
 * used until another server has confirmed that it has a leader, so nothing changes while no server has one.
 */

import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random, Timer } from '../../proto/host.ts';
import { Notifier, sleep } from '../../proto/notifier.ts';
import type { RpcConnection } from '../../proto/rpc/client.ts';
import type { Rpc, ServerStatus } from '../../proto/rpc.ts';
import { Backoff } from '../../proto/tasks.ts';

const statusTimeoutMs = 1_000;
/** Least time between two searches for a server with a leader. Doubled while none is found, because all agents search. */
const searchMsMin = 2_000;
const searchMsMax = 16_000;
/** How often, and how long after its last read, an agent asks its server whether it has a leader. */
const watchIntervalMs = 4_000;
const watchMs = 10 * 60_000;
/** The assignment is checked between one and two times this after a change. Doubled after each failed attempt. */
const rebalanceMsMin = 4_000;
const rebalanceMsMax = 120_000;
/** Time for pending calls on a healthy server; longer than a server waits for a leader. */
const drainMs = 10_000;
/** An assigned server that is more Raft entries behind the current one is still catching up. */
const lagEntriesMax = 250;
/**
 * All agents see an election, a slow server or a new one at the same time. So for each member above `smallCluster`, searches and
 * changes are spread over this much more time: 10 s and 24 s with 5,000 members.
 */
const spreadMsPerMember = { search: 2, rebalance: 5 };
const smallCluster = 200;

export type ServerConnection = Rpc & Pick<RpcConnection, 'usable' | 'peer' | 'onUnusable' | 'close'>;

export interface ServerChangeHost<Server> {
  readonly clock: Clock;
  readonly random: Random;
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal;
  memberCount(): number;
  current(): ServerConnection | undefined;
  /** All servers but the current one, in the order to try. */
  others(): readonly Server[];
  /** Undefined if that is the current server, or there is none. */
  assigned(): Server | undefined;
  /** A transfer is in progress that cannot continue on another server. */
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
  #watchTimer: Timer | undefined;
  #watchEndMs = 0;
  #rebalanceTimer: Timer | undefined;
  readonly #rebalanceBackoff = new Backoff({ firstMs: rebalanceMsMin, maxMs: rebalanceMsMax });

  constructor(host: ServerChangeHost<Server>) {
    this.#host = host;
    this.#searchEnded = new Notifier(host.clock);
  }

  /**
   * Looks for a server with a leader, unless that was just done. `suspected`: the agent stays if
   * the server of `from` says that it has a leader.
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

  /** Call this after a read: the next one should not get an old answer from a server that was cut off in the meantime. */
  watchLeader(): void {
    this.#watchEndMs = this.#host.clock.nowMs() + watchMs;
    if (this.#watchTimer === undefined && this.#host.current() !== undefined) this.#watch();
  }

  /** Resolves when no search is in progress, after `waitMs`, or when `signal` aborts. */
  async searched(waitMs: number, signal: AbortSignal): Promise<void> {
    if (this.#isSearching) await this.#searchEnded.wait(waitMs, signal);
  }

  /** Call this after a connection and after a change of the members. */
  rebalanceLater(): void {
    const { clock, random, current } = this.#host;
    if (current() === undefined || this.#rebalanceTimer !== undefined) return;
    const waitMs = this.#rebalanceBackoff.nextMs();
    const spreadMs = waitMs + this.#spreadMs('rebalance');
    this.#rebalanceTimer = clock.after(waitMs + spreadMs * random.unit(), () => {
      this.#rebalanceTimer = undefined;
      void this.#rebalance();
    });
  }

  stop(): void {
    this.#rebalanceTimer?.cancel();
    this.#watchTimer?.cancel();
  }

  #spreadMs(of: keyof typeof spreadMsPerMember): number {
    return Math.max(0, this.#host.memberCount() - smallCluster) * spreadMsPerMember[of];
  }

  #watch(): void {
    const { clock, current } = this.#host;
    this.#watchTimer = clock.after(watchIntervalMs, () => {
      this.#watchTimer = undefined;
      const connection = current();
      if (connection !== undefined) this.search(connection, 'suspected');
      if (clock.nowMs() < this.#watchEndMs) this.#watch();
    });
  }

  async #search(from: ServerConnection, noLeader: 'suspected' | 'reported'): Promise<void> {
    const { clock, current, others, random, signal } = this.#host;
    const spreadMs = this.#spreadMs('search');
    if (spreadMs > 0) await sleep(clock, spreadMs * random.unit(), signal);
    const isCertain = noLeader === 'reported' && spreadMs === 0;
    const isNeeded = async () => isCertain || (await statusWithLeader(from)) === undefined;
    if (others().length === 0 || !(await isNeeded())) {
      this.#searchBackoff.reset();
      return;
    }
    for (const server of others()) {
      // Asks again, because an election may just have ended. Calls that wait on the old server fail and are repeated.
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

  /** Uses `server` if it has a leader and `accepts` agrees. */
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

/** Undefined if the server has no leader or does not answer. */
async function statusWithLeader(server: Rpc): Promise<ServerStatus | undefined> {
  try {
    const status = await server.call('status', {}, { timeoutMs: statusTimeoutMs });
    return status.leader === '' ? undefined : status;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}
