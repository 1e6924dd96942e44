/**
 * Sends the servers a new output of a check that keeps failing, so that lists and reminders say what is wrong now.
 * Another reason is sent soon: an unhealthy container can be exited after a reboot, and a website that was slow
 * can have a certificate that expires. Another number, or another text of a script, is sent every 15 minutes.
 */

import type { CheckRunner } from '../../checks/runner.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { OwnCheck } from '../../proto/schema/catalog.ts';
import { findingsOf, hasFindings } from '../../proto/schema/check-cause-kinds.ts';
import { factsOf } from '../../proto/schema/check-type-table.ts';
import { outputAgeMsMax } from '../../proto/schema/constants.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { LocalState } from './local-state.ts';

/**
 * The pause between two new reasons of one failure doubles, because the output of a crash loop can change in
 * every run.
 */
const firstPauseMs = 10_000;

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

  /** Call this after each result of a check. With `isUrgent`, any new output is sent at once. */
  update(definition: CheckDefinition, isUrgent = false): void {
    const row = this.#state.check(definition.id);
    if (row?.status !== 'critical' && row?.status !== 'warning') {
      this.#lastUpdates.delete(definition);
      return;
    }
    const atMs = this.#clock.nowMs();
    const last = this.#lastUpdates.getOrInsert(definition, { atMs, pauseMs: 0 });
    const view = this.#runner.view(row.id);
    if (view?.result !== row.status || view.output === row.output) return;
    const reasonIn = ({ output, resultCause }: Pick<OwnCheck, 'output' | 'resultCause'>) => {
      // These texts name what has failed, such as a unit's exit code, so people should see a new one soon.
      const words = factsOf(row.type).isOutputReason ? output.replaceAll(/[\d.]+/g, '') : '';
      const isOwnWarning = row.status === 'warning' && resultCause && hasFindings(row.type);
      return words + (isOwnWarning ? findingsOf(resultCause).join() : '');
    };
    const isNewReason = reasonIn(view) !== reasonIn(row);
    if (!isUrgent && atMs - last.atMs < (isNewReason ? last.pauseMs : outputAgeMsMax)) return;
    const pauseMs = isNewReason ? Math.min(outputAgeMsMax, 2 * last.pauseMs || firstPauseMs) : 0;
    this.#lastUpdates.set(definition, { atMs, pauseMs });
    this.#state.changeOutput(row.id, row.status, view.output, view.resultCause);
  }
}
