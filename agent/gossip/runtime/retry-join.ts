/**
 * Implements `retry_join` as in Consul: as long as gossip knows no server, the configured addresses are tried
 * again and again. The delay starts at one second and doubles up to the configured interval. The addresses of
 * `start_join` are tried once, before all others.
 */

import { messageOf } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { Notifier } from '../../../proto/runtime/tasks/notifier.ts';
import { alignedMs, Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import type { JoinResult } from '../core/membership.ts';

const firstRetryMs = 1_000;
/** How often an agent that has no address to join logs a warning. */
const aloneLogMs = 10 * 60_000;

interface JoinConfig {
  readonly startJoin: readonly string[];
  readonly retryJoin: readonly string[];
  readonly retryIntervalMs: number;
  readonly server: boolean;
}

export interface RetryJoinGossip {
  join(addresses: readonly string[]): Promise<JoinResult>;
  /**
   * Whether gossip knows another server, or this agent is the only server and the leader. In both cases, no
   * join is retried.
   */
  hasServer(): boolean;
  /**
   * Explains why none of the joined members counts as a server for this agent; '' if no particular reason is
   * known.
   */
  noServerReason?(): string;
}

/** Advice for the operator of an agent that has no server address. */
export const joinCluster =
  'Run `rollcall enroll TOKEN`, or `rollcall init` on the first server, and restart the agent. In a cluster that is set up by hand, set retry_join.';

/** Advice for the operator of an agent whose server belongs to another cluster. */
export const moveToCluster =
  'If the server was set up anew, stop this agent, empty its data directory, and start it again. Otherwise correct retry_join.';

export class RetryJoin {
  readonly #clock: Clock;
  readonly #reloaded: Notifier;
  readonly #logger: Logger;
  #config: JoinConfig;
  /** The limit is `retry_interval`, which a reload can change. */
  readonly #backoff = new Backoff({ firstMs: firstRetryMs });
  readonly #stopping = new AbortController();
  #wasAlone = false;
  #hasTried = false;
  #loggedAloneMs = Number.NEGATIVE_INFINITY;

  constructor(ports: { readonly clock: Clock; readonly logger: Logger; readonly config: JoinConfig }) {
    this.#clock = ports.clock;
    this.#reloaded = new Notifier(ports.clock);
    this.#logger = ports.logger;
    this.#config = ports.config;
  }

  start(gossip: RetryJoinGossip): void {
    void this.#start(gossip);
  }

  /** Whether each address has been tried once. */
  get hasTried(): boolean {
    return this.#hasTried;
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Applies a reloaded configuration. */
  configure(config: JoinConfig): void {
    if (this.#hasNothingToDo) this.#reloaded.notify();
    this.#config = config;
  }

  async #start(gossip: RetryJoinGossip): Promise<void> {
    const { startJoin } = this.#config;
    if (startJoin.length > 0) {
      for (const { address, message } of await failedJoins(gossip, startJoin)) {
        this.#logger.warn(`cannot join ${address}: ${message}`);
      }
    }
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const waitMs = await this.#attempt(gossip);
      await this.#reloaded.wait(this.#hasNothingToDo ? Infinity : waitMs, signal);
    }
  }

  get #hasNothingToDo(): boolean {
    return this.#config.server && this.#config.retryJoin.length === 0;
  }

  /**
   * Joins the configured addresses if the agent knows no server. Resolves with the time to wait before the
   * next call.
   */
  async #attempt(gossip: RetryJoinGossip): Promise<number> {
    let waitMs = alignedMs(this.#clock, firstRetryMs);
    // Always make the first attempt, even if a server is known. That server may have restarted at the same
    // time, and may not know the rest of the cluster yet.
    if (this.#hasTried && gossip.hasServer()) {
      if (this.#wasAlone) this.#logger.info('found a server');
      this.#wasAlone = false;
      this.#backoff.reset();
    } else if (this.#config.retryJoin.length > 0) {
      waitMs = this.#backoff.nextMs(this.#config.retryIntervalMs);
      await this.#join(gossip, waitMs);
    } else if (this.#hasTried) this.#logAlone();
    this.#hasTried = true;
    return waitMs;
  }

  /**
   * Warns that this client agent has nothing to join. Otherwise an agent that was started before
   * `rollcall enroll` would look healthy. Servers are skipped, because they log what they are waiting for
   * elsewhere.
   */
  #logAlone(): void {
    const nowMs = this.#clock.nowMs();
    if (this.#config.server || nowMs - this.#loggedAloneMs < aloneLogMs) return;
    this.#loggedAloneMs = nowMs;
    this.#wasAlone = true;
    this.#logger.warn(
      `this agent is alone: it knows no server, so nobody is notified when its checks fail. ${joinCluster}`,
    );
  }

  async #join(gossip: RetryJoinGossip, waitMs: number): Promise<void> {
    const addresses = this.#config.retryJoin;
    const failures = await failedJoins(gossip, addresses);
    if (this.#stopping.signal.aborted || gossip.hasServer()) return;
    const wasAlone = this.#wasAlone;
    this.#wasAlone = true;
    // Do not warn after the first successful join, because the joined members may need a moment to tell this
    // agent about the servers.
    if (failures.length === 0 && !wasAlone) return;
    const reasons = failures.map(({ address, message }) => `${address} (${message})`).join(', ');
    const why = gossip.noServerReason?.() || 'found no server';
    const problem = reasons === '' ? `joined ${addresses.join(', ')}, but ${why}` : `cannot join ${reasons}`;
    this.#logger.warn(`${problem}; retrying in ${(waitMs / 1000).toFixed(0)} s`);
  }
}

async function failedJoins(
  gossip: RetryJoinGossip,
  addresses: readonly string[],
): Promise<JoinResult['failures']> {
  try {
    return (await gossip.join(addresses)).failures;
  } catch (error) {
    return [{ address: addresses.join(', '), message: messageOf(error) }];
  }
}
