/**
 * Fails random checks and heals each of them 4 s later, while a subscriber measures how long their events
 * take.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '../../../agent/api/client/index.ts';
import { host } from '../consul/cluster.ts';
import type { Catalog, CheckPlace } from '../large-catalog/catalog.ts';

/** Longer than the default `delay` of a route, which is 3 s, so that each failure is notified. */
export const healAfterMs = 4_000;
/** The workload changes all checks of instances but `s2:2`, which is left for problems that stay open. */
const checksPerNode = 8;

export interface Result {
  readonly changes: number;
  readonly failedWrites: number;
  /**
   * From the time at which each change was due until its event arrived. A missing event counts with its age.
   */
  readonly delaysMs: readonly number[];
}

export class Workload {
  readonly #catalog: Catalog;
  readonly #port: number;
  /** All checks in random order, so that a check fails again only after all others. */
  readonly #order: number[];
  /** Oldest first. */
  readonly #failing: Array<{ place: CheckPlace; healAtMs: number }> = [];
  /** When each change was due whose event has not arrived, by `NODE/CHECK/STATUS`. */
  readonly #awaited = new Map<string, number>();
  #failures = 0;
  #delaysMs: number[] = [];

  /** `port` is the HTTP port of the leader. */
  constructor(catalog: Catalog, port: number) {
    this.#catalog = catalog;
    this.#port = port;
    this.#order = Array.from({ length: catalog.nodes * checksPerNode }, (_, check) => [check, Math.random()])
      .sort((a, b) => a[1]! - b[1]!)
      .map(([check]) => check!);
  }

  /** Follows the events of these kinds at an agent, until `signal` aborts. */
  async subscribe(port: number, kind: string, signal: AbortSignal): Promise<void> {
    for await (const record of connect(`http://${host}:${port}`).events({ kinds: [kind], signal })) {
      if (!('Offset' in record)) throw new Error('the subscriber got a gap');
      const key = `${record.Node}/${record.Check}/${record.To}`;
      const dueMs = this.#awaited.get(key);
      if (dueMs === undefined) continue;
      this.#awaited.delete(key);
      this.#delaysMs.push(performance.now() - dueMs);
    }
  }

  /**
   * Makes `perSecond` changes a second at random times, as independent hosts do. A change heals the oldest
   * failure if that is due, and otherwise fails a check. Writes do not wait for each other.
   */
  async run(perSecond: number, durationMs: number): Promise<Result> {
    this.#awaited.clear();
    this.#delaysMs = [];
    const writes: Array<Promise<boolean>> = [];
    const endMs = performance.now() + durationMs;
    let failAtMs = performance.now();
    while (failAtMs < endMs) {
      const dueMs = Math.min(failAtMs, this.#failing[0]?.healAtMs ?? failAtMs);
      const waitMs = dueMs - performance.now();
      if (waitMs > 0) await pause(waitMs);
      // A timer is up to a millisecond late. More than that means that the driver is behind, which counts as
      // delay.
      const startMs = Math.min(performance.now(), dueMs + 1);
      if (dueMs < failAtMs) {
        writes.push(this.#write(this.#failing.shift()!.place, false, startMs));
        continue;
      }
      const place = this.#nextPlace();
      this.#failing.push({ place, healAtMs: dueMs + healAfterMs });
      writes.push(this.#write(place, true, startMs));
      // The times between independent events have an exponential distribution. Half of the changes are
      // failures.
      failAtMs -= (Math.log(1 - Math.random()) * 2_000) / perSecond;
    }
    const failedWrites = (await Promise.all(writes)).filter((isDone) => !isDone).length;
    const ages = [...this.#awaited.values()].map((dueMs) => performance.now() - dueMs);
    return { changes: writes.length, failedWrites, delaysMs: [...this.#delaysMs, ...ages] };
  }

  #nextPlace(): CheckPlace {
    const check = this.#order[this.#failures++ % this.#order.length]!;
    const ofNode = check % checksPerNode;
    return { node: Math.floor(check / checksPerNode), slot: Math.floor(ofNode / 3), at: ofNode % 3 };
  }

  #write(place: CheckPlace, isCritical: boolean, dueMs: number): Promise<boolean> {
    const status = isCritical ? 'critical' : 'passing';
    this.#awaited.set(`node-${place.node}/s${place.slot}:${place.at}/${status}`, dueMs);
    return this.#catalog.setStatus(this.#port, place, isCritical);
  }
}
