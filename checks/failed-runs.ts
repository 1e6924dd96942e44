/**
 * Counts the failed runs that did not make a target's check critical, because a repeat or a later run passed.
 * One lost request means nothing. But a website with one broken backend of two fails every second request,
 * and would otherwise look healthy for ever.
 */

import { withoutEnd } from '../proto/text/shorten.ts';
import { causeOf } from '../proto/wording/check-output.ts';
import { causeWith } from './findings.ts';
import type { CheckResult } from './types/check-type.ts';

type Result = Pick<CheckResult, 'status' | 'output' | 'resultCause' | 'details'>;

/**
 * A check has a warning when 5 of its last 20 runs have failed, until 5 in a row have passed without a
 * repeat.
 */
const runsMax = 20;
const failedMin = 5;
const passedMin = 5;
const causeLengthMax = 200;

export class FailedRuns {
  /** For each of the last runs, oldest first, whether it failed. */
  readonly #failed: boolean[] = [];
  /**
   * Whether runs have failed since the last good one. They count as one, because they are one short outage,
   * and are forgotten if they make the check critical.
   */
  #hasNewFailure = false;
  #isRepeating = false;
  #passedInRow = 0;
  #isWarning = false;
  #cause = '';
  #finding = '';
  /** The last good run, which may have a warning of its own. Null unless the check has this warning. */
  #goodRun: Result | null = null;

  /** Counts a failed run that is repeated instead of reported. */
  countRepeated(result: Result): void {
    this.#countFailure(result);
    this.#isRepeating = true;
  }

  /**
   * Counts a run, and returns the result to apply in its place. `isCritical` says whether the check is
   * critical then.
   */
  judge(result: Result, isCritical: boolean): Result {
    const isFirstAttempt = !this.#isRepeating;
    this.#isRepeating = false;
    if (isCritical) {
      this.#hasNewFailure = false;
      return result;
    }
    if (result.status === 'critical') this.#countFailure(result);
    else this.#countSuccess(result, isFirstAttempt);
    if (!this.#isWarning) return result;
    const summary = `${this.#failedCount()} of the last ${this.#failed.length} runs failed: ${this.#cause}`;
    const { output = '', resultCause } = this.#goodRun ?? {};
    return {
      status: result.status === 'critical' ? 'critical' : 'warning',
      output: `${summary}\n${output}`,
      resultCause: causeWith([this.#finding, ...(resultCause?.findings ?? [])], 'poor-answer'),
    };
  }

  #countFailure({ output, resultCause, details }: Result): void {
    this.#hasNewFailure = true;
    this.#passedInRow = 0;
    this.#cause = withoutEnd(causeOf(output), causeLengthMax);
    this.#finding = `failed runs ${details?.httpStatus ?? resultCause?.kind ?? 'other'}`;
  }

  #countSuccess(result: Result, isFirstAttempt: boolean): void {
    if (this.#hasNewFailure) this.#failed.push(true);
    this.#failed.push(false);
    this.#failed.splice(0, this.#failed.length - runsMax);
    if (isFirstAttempt) this.#passedInRow += 1;
    if (this.#hasNewFailure && this.#failedCount() >= failedMin) this.#isWarning = true;
    else if (this.#passedInRow >= passedMin) this.#isWarning = false;
    this.#hasNewFailure = false;
    this.#goodRun = this.#isWarning ? result : null;
  }

  #failedCount(): number {
    return this.#failed.filter(Boolean).length;
  }
}
