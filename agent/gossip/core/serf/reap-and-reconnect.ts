/**
 * Serf's background tasks: remove members that failed or left long ago, and try to reconnect to failed ones.
 */
import { reconnectChance } from '../formulas.ts';
import type { GossipCore } from '../gossip-core.ts';
import type { MemberRecord } from '../members/node-records.ts';
import type { Intents } from './intents.ts';

/**
 * How long a member may stay in the status `leaving`. Leaving takes only a few seconds, so after this time
 * the leave intent must have been wrong or withdrawn, and the member is set back to alive.
 */
const leavingMaxMs = 30_000;

export interface ReapAndReconnectOptions extends GossipCore {
  readonly intents: Intents;
  readonly onReaped: (number: number) => void;
  readonly onLeaveCancelled: (number: number) => void;
  /** Starts a push/pull with a failed member. */
  readonly reconnect: (record: MemberRecord) => void;
}

export class ReapAndReconnect {
  readonly #options: ReapAndReconnectOptions;

  constructor(options: ReapAndReconnectOptions) {
    this.#options = options;
  }

  start(): void {
    const { config, timers } = this.#options;
    timers.after(config.reapIntervalMs, this.#reap);
    timers.after(config.reconnectIntervalMs, this.#reconnect);
  }

  readonly #reap = (): void => {
    const { config, intents, localNode, onLeaveCancelled, onReaped, serfMembers, timers } = this.#options;
    timers.after(config.reapIntervalMs, this.#reap);
    intents.dropOld();
    const nowMs = timers.nowMs();
    const olderThan = (numbers: ReadonlySet<number>, ageMs: number) =>
      [...numbers].filter((number) => nowMs - serfMembers.sinceMs(number) > ageMs);
    for (const number of olderThan(serfMembers.failed, config.reconnectTimeoutMs)) onReaped(number);
    for (const number of olderThan(serfMembers.leaving, leavingMaxMs)) {
      if (number !== localNode.number) onLeaveCancelled(number);
    }
    for (const number of olderThan(serfMembers.left, config.tombstoneTimeoutMs)) onReaped(number);
  };

  readonly #reconnect = (): void => {
    const { config, members, random, reconnect, serfMembers, timers } = this.#options;
    timers.after(config.reconnectIntervalMs, this.#reconnect);
    const failed = [...serfMembers.failed];
    if (failed.length === 0 || random.unit() >= reconnectChance(failed.length, members.aliveCount)) return;
    reconnect(serfMembers.record(failed[Math.floor(random.unit() * failed.length)]!));
  };
}
