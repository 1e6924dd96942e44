/**
 * What the checks of this agent have measured within the last day, for charts: the time that each run took, and the metrics in its
 * output. Kept in memory only, so a restart of the agent clears it. One value takes 3 KB, all together at most 1.6 MB.
 */

import { LRUCache } from 'lru-cache';
import type { Metric } from '../../checks/perfdata.ts';
import type { RunReport } from '../../checks/reports.ts';
import type { Clock } from '../../proto/host.ts';
import type { ValueSeries } from '../../proto/rpc.ts';

/** Of one check; further metrics are not kept. */
const valuesPerCheckMax = 20;
const valuesMax = 500;
/**
 * When there is no room, a new value replaces only one that was not measured for this long. Otherwise the values of an agent with
 * more checks would replace each other in turn, and none would have a history.
 */
const unusedMsMin = 3_600_000;
/** Two hours in minutes, and a day in steps of ten minutes. */
const resolutions = [
  { stepMs: 60_000, steps: 120 },
  { stepMs: 600_000, steps: 144 },
] as const;

interface Value {
  readonly check: string;
  readonly name: string;
  readonly rings: readonly Ring[];
  latest: Pick<Metric, 'unit' | 'warning' | 'critical'>;
  measuredWallMs: number;
}

export class ValueHistory {
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** By check id and name. */
  readonly #values = new LRUCache<string, Value>({ max: valuesMax });

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  record({ definition, result, durationMs }: Pick<RunReport, 'definition' | 'result' | 'durationMs'>): void {
    const duration = { name: '', value: durationMs / 1_000, unit: 's', warning: '', critical: '' };
    for (const metric of [duration, ...(result.metrics ?? []).slice(0, valuesPerCheckMax - 1)]) {
      this.#add(definition.id, metric);
    }
  }

  #add(check: string, { name, value, unit, warning, critical }: Omit<Metric, 'min' | 'max'>): void {
    const key = `${check}\n${name}`;
    const wallMs = this.#clock.wallMs();
    if (!this.#values.has(key) && !this.#hasRoom(wallMs)) return;
    const latest = { unit, warning, critical };
    const known = this.#values.get(key) ?? {
      check,
      name,
      latest,
      measuredWallMs: wallMs,
      rings: resolutions.map(({ stepMs, steps }) => new Ring(stepMs, steps)),
    };
    known.latest = latest;
    known.measuredWallMs = wallMs;
    this.#values.set(key, known);
    for (const ring of known.rings) ring.add(wallMs, value);
  }

  #hasRoom(wallMs: number): boolean {
    if (this.#values.size < valuesMax) return true;
    const [oldest] = this.#values.rvalues();
    return Math.abs(wallMs - oldest!.measuredWallMs) >= unusedMsMin;
  }

  /** The time of the runs comes first, with the name `''`. */
  of(check: string): ValueSeries[] {
    const nowWallMs = this.#clock.wallMs();
    return [...this.#values.values()]
      .reverse()
      .filter((value) => value.check === check)
      .map(({ name, latest, rings }) => ({
        name,
        ...latest,
        periods: rings.map((ring) => ({ stepMs: ring.stepMs, points: ring.points(nowWallMs) })),
      }));
  }
}

/** The lowest, mean and highest value of each step of time. The newest step replaces the oldest. */
class Ring {
  readonly stepMs: number;
  readonly #steps: number;
  /** Four numbers for each step: how many values, the lowest, their sum, the highest. */
  readonly #numbers: Float32Array;
  /** Number of the newest step, counted from 1970. */
  #newest = 0;

  constructor(stepMs: number, steps: number) {
    this.stepMs = stepMs;
    this.#steps = steps;
    this.#numbers = new Float32Array(4 * steps);
  }

  add(wallMs: number, value: number): void {
    const step = Math.floor(wallMs / this.stepMs);
    // If the clock was set back by less than a step's length times all steps, the old steps stay until it has caught up.
    if (step <= this.#newest - this.#steps) this.#newest = 0;
    for (let next = Math.max(this.#newest + 1, step - this.#steps + 1); next <= step; next++) {
      this.#numbers.fill(0, 4 * (next % this.#steps), 4 * (next % this.#steps) + 4);
    }
    this.#newest = Math.max(this.#newest, step);
    const at = 4 * (step % this.#steps);
    const [count = 0, low = 0, sum = 0, high = 0] = this.#numbers.subarray(at, at + 4);
    this.#numbers.set(
      [
        count + 1,
        count === 0 ? value : Math.min(low, value),
        sum + value,
        count === 0 ? value : Math.max(high, value),
      ],
      at,
    );
  }

  /** Oldest first, without the steps that have no value. */
  points(nowWallMs: number): Array<readonly [atWallMs: number, low: number, mean: number, high: number]> {
    const now = Math.floor(nowWallMs / this.stepMs);
    const points: Array<readonly [number, number, number, number]> = [];
    for (let step = Math.max(0, now - this.#steps + 1); step <= Math.min(now, this.#newest); step++) {
      if (step <= this.#newest - this.#steps) continue;
      const at = 4 * (step % this.#steps);
      const [count = 0, low = 0, sum = 0, high = 0] = this.#numbers.subarray(at, at + 4);
      if (count > 0) points.push([step * this.stepMs, low, sum / count, high]);
    }
    return points;
  }
}
