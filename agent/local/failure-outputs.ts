/**
 * Sends a new output to the servers when a disk, unit or container keeps failing for another reason. For
 * example, an unhealthy container can be exited after a reboot. Its status stays critical, so its problem
 * would otherwise keep the first reason.
 */
import type { CheckRunner } from '../../checks/runner.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { LocalState } from './local-state.ts';

const checkTypes: ReadonlySet<string> = new Set(['disk', 'os_service', 'container', 'kubernetes', 'bond']);
/**
 * The pause between two updates of one failure doubles, because the output of a crash loop can change in
 * every run.
 */
const firstPauseMs = 10_000;
const pauseMsMax = 15 * 60_000;

export class FailureOutputs {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #state: LocalState;
  readonly #runner: CheckRunner;
  readonly #lastUpdates = new WeakMap<CheckDefinition, { atMs: number; pauseMs: number }>();

  constructor(clock: Pick<Clock, 'nowMs'>, state: LocalState, runner: CheckRunner) {
    this.#clock = clock;
    this.#state = state;
    this.#runner = runner;
  }

  /** Call this after each run of a check. */
  update(definition: CheckDefinition): void {
    if (!checkTypes.has(definition.spec.type)) return;
    const row = this.#state.check(definition.id);
    if (row?.status !== 'critical' && row?.status !== 'warning') {
      this.#lastUpdates.delete(definition);
      return;
    }
    const view = this.#runner.view(row.id);
    if (view?.result !== row.status || withoutNumbers(view.output) === withoutNumbers(row.output)) return;
    const atMs = this.#clock.nowMs();
    const last = this.#lastUpdates.get(definition);
    if (last !== undefined && atMs - last.atMs < last.pauseMs) return;
    this.#lastUpdates.set(definition, {
      atMs,
      pauseMs: last ? Math.min(pauseMsMax, 2 * last.pauseMs) : firstPauseMs,
    });
    this.#state.changeOutput(row.id, row.status, view.output);
  }
}

function withoutNumbers(output: string): string {
  return output.replaceAll(/[\d.]+/g, '');
}
