/**
 * Sends queued broadcasts to other members in gossip rounds, each of which is one packet to each of a few
 * members. A round starts at once when a broadcast is queued, and then once per gossip interval until the
 * queue is empty. All rounds draw on one budget, which refills by one round per interval. Starting at once
 * therefore makes packets earlier, but not more numerous.
 *
 * The recipients are taken in turn from the member list, which every member keeps in its own random order.
 * This spreads a broadcast as well as random recipients do, and no member receives it from this node twice
 * before all other members have received it once.
 */
import type { Timer } from '../../../proto/runtime/host.ts';
import type { GossipCore } from './gossip-core.ts';

/** Maximum number of gossip rounds that may be sent back to back. */
const burstRounds = 3;
/**
 * One in this many gossip rounds is also sent to a member that recently died or left, so that the member can
 * refute that if it is actually alive.
 */
const deadEveryRounds = 4;

export class GossipLoop {
  readonly #core: GossipCore;
  #started = false;
  #timer: Timer | null = null;
  /** Whether a gossip round is already scheduled to run immediately. */
  #immediate = false;
  #budget = burstRounds;
  #budgetAtMs = 0;
  #rounds = 0;
  #cursor = 0;

  constructor(core: GossipCore) {
    this.#core = core;
  }

  start(): void {
    this.#started = true;
    this.#budgetAtMs = this.#core.timers.nowMs();
  }

  stop(): void {
    this.#started = false;
    this.#timer?.cancel();
  }

  /**
   * Schedules a gossip round after a broadcast was queued. The round runs from a timer, so that all
   * broadcasts caused by one incoming packet are sent together.
   */
  onQueued(): void {
    if (!this.#started || this.#immediate) return;
    this.#refill();
    const { config, timers } = this.#core;
    if (this.#budget >= 1) {
      this.#timer?.cancel();
      this.#immediate = true;
      this.#timer = timers.after(0, this.#onRound);
    } else this.#timer ??= timers.after(config.gossipIntervalMs, this.#onRound);
  }

  readonly #onRound = (): void => {
    const { config, members, sender, timers } = this.#core;
    this.#timer = null;
    this.#immediate = false;
    if (sender.broadcasts.size === 0) return;
    this.#refill();
    this.#budget -= 1;
    const targets = this.#nextTargets();
    if (this.#rounds % deadEveryRounds === 0) targets.push(...this.#recentlyDead());
    this.#rounds += 1;
    for (const number of targets) sender.gossip(members.record(number));
    // With no member to gossip to, no timer is needed. When the first member joins, its alive message is
    // queued as a broadcast, which starts gossip again.
    if (targets.length > 0 && sender.broadcasts.size > 0) {
      this.#timer = timers.after(config.gossipIntervalMs, this.#onRound);
    }
  };

  #refill(): void {
    const { config, timers } = this.#core;
    const nowMs = timers.nowMs();
    const added = (nowMs - this.#budgetAtMs) / config.gossipIntervalMs;
    this.#budget = Math.min(burstRounds, this.#budget + added);
    this.#budgetAtMs = nowMs;
  }

  #nextTargets(): number[] {
    const { config, localNode, members } = this.#core;
    const { order } = members;
    const targets: number[] = [];
    for (let tried = 0; tried < order.length && targets.length < config.gossipNodes; tried++) {
      this.#cursor = (this.#cursor + 1) % order.length;
      const number = order[this.#cursor]!;
      if (number !== localNode.number && members.isReachable(number)) targets.push(number);
    }
    return targets;
  }

  #recentlyDead(): number[] {
    const { config, localNode, members, timers } = this.#core;
    if (members.aliveCount === members.count) return [];
    const sinceMs = timers.nowMs() - config.gossipToTheDeadMs;
    return members.pickRandom(
      1,
      (number) =>
        number !== localNode.number && !members.isReachable(number) && members.sinceMs(number) > sinceMs,
    );
  }
}
