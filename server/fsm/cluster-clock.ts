/**
 * Time that has passed in the cluster, in milliseconds. It decides what is deleted and when: old events, failed nodes, stored
 * results of writes. A wall clock would not do, because one server with a wrong clock could delete everything.
 *
 * The leader measures it with its monotonic clock and writes it into each command. Every server continues from the newest value
 * that it has applied or saved (`consensus/last-leader.ts`), and so does the next leader.
 * Time while no server runs is not counted: data can be kept longer than configured, but not shorter.
 */
import type { Clock } from '../../proto/host.ts';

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

  /** Called with the value of each applied command. */
  learn(clusterMs: number): void {
    if (clusterMs <= this.ms) return;
    this.#baseClusterMs = clusterMs;
    this.#sinceMs = this.#clock.nowMs();
  }
}
