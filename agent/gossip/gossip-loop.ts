/**
 * Sends queued broadcasts to other members: at once when something is queued, then at each gossip interval until the queue is
 * empty. Both draw from one budget that fills by one round per interval, so prompt sending does not send more packets, only
 * earlier ones.
 *
 * Targets are taken in turn from the member list, which every member keeps in its own random order. That spreads as well as
 * random targets, and no member gets the same broadcast from us twice before all others have got it once.
 */
import type { Timer } from '../../proto/host.ts';
import type { GossipCore } from './gossip-core.ts';

/** Rounds that may follow each other without a pause. */
const burstRounds = 3;
/** Every fourth round also goes to a member that died or left a moment ago: it may be alive and has to refute. */
const deadEveryRounds = 4;

export class GossipLoop {
  readonly #core: GossipCore;
  #started = false;
  #timer: Timer | null = null;
  /** The next round is due at once. */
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

  /** Call this when a broadcast was queued. Broadcasts that are queued by the same packet are sent in the same round. */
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
    // Without a target the queue waits: the first member that joins is queued as a broadcast and starts the next round.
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
