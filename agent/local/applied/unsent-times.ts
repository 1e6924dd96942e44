/** The response times of targets that the leader has not confirmed yet. They go with the regular reports. */
import type { ParamsOf } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { reportedTimes } from '../../../proto/schema/limits.ts';

type Times = NonNullable<ParamsOf<'targets.report'>['times']>;

/** Beyond this number, the oldest times are dropped. */
const unsentMax = 10_000;

export class UnsentTimes {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #runs: Array<readonly [target: string, check: string, atMs: number, responseMs: number]> = [];
  /** The number of the first run in `#runs`. */
  #first = 0;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Whether the times fill a whole report. */
  get isFull(): boolean {
    return this.#runs.length >= reportedTimes.countMax;
  }

  add(target: string, check: string, responseMs: number): void {
    // An invalid time would make the leader refuse the whole report.
    if (!(responseMs >= 0 && responseMs <= 2 ** 32)) return;
    if (this.#runs.push([target, check, this.#clock.nowMs(), responseMs]) > unsentMax) this.#drop(1);
  }

  /** Returns the times for the next report, or undefined if there are none. */
  next(): Times | undefined {
    const nowMs = this.#clock.nowMs();
    const current = this.#runs.findIndex(([, , atMs]) => nowMs - atMs < reportedTimes.ageMsMax);
    this.#drop(current === -1 ? this.#runs.length : current);
    const runs = this.#runs
      .slice(0, reportedTimes.countMax)
      .map(([target, check, atMs, ms]): Times['runs'][number] => [
        target,
        check,
        Math.round(nowMs - atMs),
        ms,
      ]);
    return runs.length === 0 ? undefined : { first: this.#first, runs };
  }

  confirm({ first, runs }: Times): void {
    this.#drop(Math.max(0, first + runs.length - this.#first));
  }

  #drop(count: number): void {
    this.#first += this.#runs.splice(0, count).length;
  }
}
