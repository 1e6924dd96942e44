/**
 * Keeps one day of measurements of this agent's checks, for charts: the duration of each run, and the metrics
 * in its output. The history is in memory, and `value-file.ts` carries it over a restart. One series
 * takes 4.2 KB.
 */

import { LRUCache } from 'lru-cache';
import type { Metric } from '../../checks/perfdata.ts';
import type { RunReport } from '../../checks/reports.ts';
import { violatesRange } from '../../proto/parse/nagios-range.ts';
import type { ValueSeries } from '../../proto/rpc/rpc.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { networkTypes } from '../../proto/schema/check-type-table.ts';
import { hasFailed, responseMsOf } from './result-figures.ts';

/**
 * Maximum number of time series per check: one for the run duration, and one for each metric. Further metrics
 * are not kept.
 */
const valuesPerCheckMax = 20;
/** The checks of targets have their own limit, so that they cannot displace the checks of this host. */
const valuesMax = { host: 500, targets: 10_000 } as const;
type Owner = keyof typeof valuesMax;
/**
 * How long a series must have gone without a measurement before a new series may replace it in a full cache.
 * Without this rule, the series of an agent with too many checks would keep evicting each other, and none
 * would build up a history.
 */
const unusedMsMin = 3_600_000;
/**
 * The two resolutions of each series: two hours in steps of one minute, and one day in steps of ten minutes.
 */
const resolutions = [
  { stepMs: 60_000, steps: 120 },
  { stepMs: 600_000, steps: 144 },
] as const;

interface Value {
  readonly check: string;
  readonly name: string;
  readonly rings: readonly Ring[];
  latest: Pick<Metric, 'unit' | 'warning' | 'critical'> & { readonly last: number };
  /**
   * Whether a result has contradicted the thresholds in `latest`, which are then not shown. For example,
   * check_disk 3.0.3 reports used bytes with thresholds for free bytes.
   */
  hasWrongThresholds: boolean;
  measuredWallMs: number;
}

export interface SavedSeries extends Omit<Value, 'rings'> {
  readonly owner: Owner;
  readonly rings: readonly SavedRing[];
}

interface SavedRing {
  readonly newest: number;
  /** Floats of 32 bits in the byte order of this host. */
  readonly numbers: Uint8Array;
}

export class ValueHistory {
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** All series, keyed by check id and metric name. */
  readonly #values = { host: newCache(valuesMax.host), targets: newCache(valuesMax.targets) };
  /** When the least recently used series was measured, as of the last search for it. */
  readonly #oldestWallMs = { host: Number.NEGATIVE_INFINITY, targets: Number.NEGATIVE_INFINITY };

  constructor(clock: Pick<Clock, 'wallMs'>) {
    this.#clock = clock;
  }

  record(report: Omit<RunReport, 'startDelayMs'>, owner: Owner = 'host'): void {
    const { definition, result } = report;
    const { type } = definition.spec;
    // A failed request has no response time. Other values count, such as the days left on a certificate.
    const isTimed = !networkTypes.includes(type) || !hasFailed(result);
    if (!isTimed && type === 'icmp') return;
    const durationMs = (type === 'icmp' ? null : responseMsOf(report)) ?? report.durationMs;
    const duration = { name: '', value: durationMs / 1_000, unit: 's', warning: '', critical: '' };
    if (isTimed) this.#add(owner, definition.id, duration, result.status);
    for (const metric of (result.metrics ?? []).slice(0, valuesPerCheckMax - 1)) {
      this.#add(owner, definition.id, metric, result.status);
    }
  }

  /** Returns the series, the least recently measured first. Those of targets can be limited to `targets`. */
  save(targets?: ReadonlyMap<string, unknown>): SavedSeries[] {
    return (['host', 'targets'] as const).flatMap((owner) =>
      [...this.#values[owner].values()]
        .filter(({ check }) => owner === 'host' || (targets?.has(check) ?? true))
        .reverse()
        .map((value) => ({ ...value, owner, rings: value.rings.map((ring) => ring.save()) })),
    );
  }

  restore(saved: readonly SavedSeries[]): void {
    for (const { owner, rings, ...value } of saved) {
      const restored = resolutions.map(({ stepMs, steps }, at) => new Ring(stepMs, steps, rings[at]));
      this.#values[owner].set(`${value.check}\n${value.name}`, { ...value, rings: restored });
    }
  }

  #add(
    owner: Owner,
    check: string,
    { name, value, unit, warning, critical }: Omit<Metric, 'min' | 'max'>,
    status: string,
  ): void {
    const key = `${check}\n${name}`;
    const wallMs = this.#clock.wallMs();
    const values = this.#values[owner];
    // This also marks the series as recently used.
    const stored = values.get(key);
    if (stored === undefined && !this.#hasRoom(owner, wallMs)) return;
    const latest = { unit, warning, critical, last: value };
    const known = stored ?? {
      check,
      name,
      latest,
      hasWrongThresholds: false,
      measuredWallMs: wallMs,
      rings: resolutions.map(({ stepMs, steps }) => new Ring(stepMs, steps)),
    };
    if (known.latest.warning !== warning || known.latest.critical !== critical)
      known.hasWrongThresholds = false;
    known.hasWrongThresholds ||=
      (status === 'passing' && violatesRange(value, warning)) ||
      (status !== 'critical' && violatesRange(value, critical));
    known.latest = latest;
    known.measuredWallMs = wallMs;
    if (stored === undefined) values.set(key, known);
    for (const ring of known.rings) ring.add(wallMs, value);
  }

  #hasRoom(owner: Owner, wallMs: number): boolean {
    const values = this.#values[owner];
    if (values.size < valuesMax[owner]) return true;
    const isOldestUnused = () => Math.abs(wallMs - this.#oldestWallMs[owner]) >= unusedMsMin;
    // An agent with thousands of checks asks in most runs, so search only if the answer may have changed.
    if (isOldestUnused()) this.#oldestWallMs[owner] = values.rvalues().next().value!.measuredWallMs;
    return isOldestUnused();
  }

  /** Returns the 20 most recently measured series of a check. The run duration has the name `''`. */
  of(check: string): ValueSeries[] {
    const nowWallMs = this.#clock.wallMs();
    return [...this.#values.host.values(), ...this.#values.targets.values()]
      .reverse()
      .filter((value) => value.check === check)
      .slice(-valuesPerCheckMax)
      .map(({ name, latest, hasWrongThresholds, rings }) => ({
        name,
        ...latest,
        ...(hasWrongThresholds && { warning: '', critical: '' }),
        periods: rings.map((ring) => ring.period(nowWallMs)),
      }));
  }
}

/** With `max`, the cache would allocate its full size on every agent. */
function newCache(maxSize: number): LRUCache<string, Value> {
  return new LRUCache({ maxSize, sizeCalculation: () => 1 });
}

/**
 * Ring buffer that keeps the lowest, mean and highest value for each time step. The newest step overwrites
 * the oldest.
 */
class Ring {
  readonly stepMs: number;
  readonly #steps: number;
  /** Four numbers per step: the count of values, the lowest value, their sum, and the highest value. */
  readonly #numbers: Float32Array;
  /** Number of the newest step, counted from 1970. */
  #newest = 0;

  constructor(stepMs: number, steps: number, saved?: SavedRing) {
    this.stepMs = stepMs;
    this.#steps = steps;
    this.#numbers = new Float32Array(4 * steps);
    if (saved?.numbers.length !== this.#numbers.byteLength) return;
    new Uint8Array(this.#numbers.buffer).set(saved.numbers);
    this.#newest = saved.newest;
  }

  save(): SavedRing {
    return { newest: this.#newest, numbers: new Uint8Array(this.#numbers.buffer) };
  }

  add(wallMs: number, value: number): void {
    const step = Math.floor(wallMs / this.stepMs);
    // Start over if the clock was set back by more than the whole ring covers. After a smaller jump, the
    // existing steps stay until the clock has caught up.
    if (step <= this.#newest - this.#steps) this.#newest = 0;
    for (let next = Math.max(this.#newest + 1, step - this.#steps + 1); next <= step; next++) {
      this.#numbers.fill(0, 4 * (next % this.#steps), 4 * (next % this.#steps) + 4);
    }
    this.#newest = Math.max(this.#newest, step);
    const at = 4 * (step % this.#steps);
    const numbers = this.#numbers;
    const isFirst = numbers[at]!++ === 0;
    numbers[at + 1] = isFirst ? value : Math.min(numbers[at + 1]!, value);
    numbers[at + 2]! += value;
    numbers[at + 3] = isFirst ? value : Math.max(numbers[at + 3]!, value);
  }

  /** Returns one point per step, oldest first. Steps without a value are left out. */
  period(nowWallMs: number): ValueSeries['periods'][number] {
    const now = Math.floor(nowWallMs / this.stepMs);
    const points: Array<readonly [number, number, number, number]> = [];
    const counts: number[] = [];
    for (let step = Math.max(0, now - this.#steps + 1); step <= Math.min(now, this.#newest); step++) {
      if (step <= this.#newest - this.#steps) continue;
      const at = 4 * (step % this.#steps);
      const [count = 0, low = 0, sum = 0, high = 0] = this.#numbers.subarray(at, at + 4);
      if (count === 0) continue;
      points.push([step * this.stepMs, low, sum / count, high]);
      counts.push(count);
    }
    return { stepMs: this.stepMs, points, counts };
  }
}
