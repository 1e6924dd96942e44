/**
 * The cluster time: the milliseconds for which the cluster has been running. It determines when old events,
 * failed nodes and stored results of writes are deleted. A wall clock is unsuitable for that, because one
 * server with a wrong clock could delete everything.
 *
 * The leader measures cluster time with its monotonic clock, and writes it into each command. Every server,
 * and so also the next leader, continues counting from the newest value that it has applied or saved
 * (`consensus/last-leader.ts`).
 *
 * Time during which no server runs is not counted, so data may be kept longer than configured, but never
 * shorter.
 */
import type { Clock } from '../../../proto/runtime/host.ts';

export class ClusterClock {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #baseClusterMs: number;
  #sinceMs: number;

  constructor(clock: Pick<Clock, 'nowMs'>, baseClusterMs: number) {
    this.#clock = clock;
    this.#baseClusterMs = baseClusterMs;
    this.#sinceMs = clock.nowMs();
  }

  get ms(): number {
    return Math.floor(this.#baseClusterMs + this.#clock.nowMs() - this.#sinceMs);
  }

  /**
   * Moves this server's cluster time forward to that of an applied command, if the command's time is later.
   */
  learn(clusterMs: number): void {
    if (clusterMs > this.ms) this.set(clusterMs);
  }

  /** Sets this server's cluster time to that of another server. */
  set(clusterMs: number): void {
    this.#baseClusterMs = clusterMs;
    this.#sinceMs = this.#clock.nowMs();
  }
}
