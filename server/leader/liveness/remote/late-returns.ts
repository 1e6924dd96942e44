/**
 * Notices that the servers are busy accepting remote agents, as after a restart of all servers of a large
 * cluster. A living agent is normally back before it has been silent for half of `failed_after`. If many
 * agents come later than that, more are probably still waiting for their turn, wherever the queue is: in a
 * server, in the kernel or in a proxy. Only agents that have authenticated count, so a flood of strangers
 * cannot delay the failure of a dead host.
 */

/** The servers count as busy when this many hosts have returned late within `windowMs`. */
const hostsMin = 100;
const windowMs = 10_000;
/** For how long they then count as busy. In this time, each of the remaining agents makes another attempt. */
const busyMs = 15_000;

export class LateReturns {
  /** By node name: the times of the latest returns, oldest first. */
  readonly #timesMs = new Map<string, number>();
  #busyUntilMs = Number.NEGATIVE_INFINITY;

  note(node: string, nowMs: number): void {
    this.#timesMs.delete(node);
    this.#timesMs.set(node, nowMs);
    if (this.#timesMs.size < hostsMin) return;
    const [oldest, oldestMs] = this.#timesMs.entries().next().value!;
    this.#timesMs.delete(oldest);
    if (nowMs - oldestMs < windowMs) this.#busyUntilMs = nowMs + busyMs;
  }

  areMany(nowMs: number): boolean {
    return nowMs < this.#busyUntilMs;
  }
}
