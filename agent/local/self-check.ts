/** A check for repeated problems of the agent: critical after a report, and passing when there was no report for some time. */
import type { Clock, Timer } from '../../proto/host.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import type { LocalState } from './local-state.ts';

export interface SelfCheckOptions {
  readonly id: string;
  readonly name: string;
  /** Time after the last report until it passes. */
  readonly criticalMs: number;
  readonly passingOutput: string;
}

export class SelfCheck {
  readonly #clock: Clock;
  readonly #state: LocalState;
  readonly #options: SelfCheckOptions;
  #recovery: Timer | null = null;

  constructor(clock: Clock, state: LocalState, options: SelfCheckOptions) {
    this.#clock = clock;
    this.#state = state;
    this.#options = options;
    // Left from before a restart.
    state.removeCheck(options.id);
  }

  report(output: string): void {
    const { id, name, criticalMs, passingOutput } = this.#options;
    if (this.#state.check(id) === undefined) this.#state.putCheck(selfCheckRow(id, name, output));
    else this.#state.changeStatus(id, 'critical', output, 'check');
    this.#recovery?.cancel();
    this.#recovery = this.#clock.after(criticalMs, () => {
      if (this.#state.check(id) !== undefined)
        this.#state.changeStatus(id, 'passing', passingOutput, 'check');
    });
  }

  stop(): void {
    this.#recovery?.cancel();
  }
}

export function selfCheckRow(id: string, name: string, output: string): OwnCheck {
  return { id, name, notes: '', status: 'critical', output, serviceId: '', type: '', definition: {} };
}
