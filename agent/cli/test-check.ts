/**
 * Runs a check with the check types, timeouts and thresholds of an agent, and prints how the status would
 * change.
 */

import { type MeasuredValue, measuredValues } from '../../checks/measured-values.ts';
import { runOnce } from '../../checks/run-once.ts';
import { applyResult, initialState } from '../../checks/status-machine.ts';
import type { CheckResult, CheckTypes, ItemResult } from '../../checks/types/check-type.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { LightAbortController } from '../../proto/runtime/tasks/light-abort.ts';
import { sleep } from '../../proto/runtime/tasks/notifier.ts';
import type { CheckDefinition } from '../../proto/schema/definitions.ts';
import type { CheckStatus } from '../../proto/schema/status.ts';
import { causeOf } from '../../proto/wording/check-output.ts';
import { checkResultLines } from './output/format-check-result.ts';
import { plainDisplay, stripControlChars } from './terminal.ts';

export interface TestRun {
  /** Number of this run, starting at 1. */
  readonly run: number;
  readonly result: CheckResult;
  /** The failed first attempt, if the run of a target's check was repeated as an agent does. */
  readonly repeated?: CheckResult;
  readonly durationMs: number;
  readonly values: readonly MeasuredValue[];
  readonly from: CheckStatus;
  readonly to: CheckStatus;
  /** Consecutive good and bad results, including this one. */
  readonly successes: number;
  readonly failures: number;
}

/** Runs the check `repeat` times without the interval between runs. */
export async function* testCheck(
  definition: CheckDefinition,
  repeat: number,
  host: { readonly clock: Clock; readonly kinds: CheckTypes; readonly outputBytesMax: number },
): AsyncGenerator<TestRun> {
  const outputBytesMax = Math.min(definition.outputBytesMax ?? host.outputBytesMax, host.outputBytesMax);
  const now = () => ({ nowMs: host.clock.nowMs(), wallMs: host.clock.wallMs() });
  let state = initialState(now(), definition.initialStatus ?? 'pending');
  const { repeatAfterMs } = definition;
  const ports = { clock: host.clock, checkTypes: host.kinds };
  const attempt = async () => {
    const startMs = host.clock.nowMs();
    const result = await runOnce(ports, definition, outputBytesMax, new LightAbortController());
    return { result, durationMs: host.clock.nowMs() - startMs };
  };
  for (let run = 1; run <= repeat; run++) {
    let { result, durationMs } = await attempt();
    let repeated: CheckResult | undefined;
    if (result.status === 'critical' && state.status !== 'critical' && repeatAfterMs !== undefined) {
      repeated = result;
      await sleep(host.clock, repeatAfterMs);
      ({ result, durationMs } = await attempt());
    }
    const before = state;
    state = applyResult(before, definition, result, now());
    yield {
      run,
      result,
      ...(repeated && { repeated }),
      durationMs,
      values: measuredValues(result, host.clock.wallMs()),
      from: before.status,
      to: state.status,
      successes: state.successes,
      failures: state.failures,
    };
  }
}

/** Formats the result of one run and its effect on the status. The text ends with a newline. */
export function formatTestRun(run: TestRun, definition: CheckDefinition, display = plainDisplay): string {
  const { result, from, to, durationMs, values: metrics } = run;
  const { status, output, details = {} } = result;
  // Other types are also inconclusive about items that are fine, such as a unit that need not run.
  const items = definition.spec.type === 'kubernetes' ? result.items?.map(explainInconclusive) : result.items;
  const lines = [
    ...checkResultLines(`Run ${run.run}`, { status, output, metrics, details, durationMs, items }, display),
    ...repeatLines(run),
    from === to
      ? `  The status stays ${to}${reason(run, definition)}. No event.`
      : `  The status changes from ${from} to ${to}. Event: check.changed ${definition.id}.`,
  ];
  if (items?.some((item) => item.status !== 'passing'))
    lines.push(`  Each failing item becomes a check of its own, with the id ${definition.id}:NAME.`);
  return `${lines.join('\n')}\n`;
}

/** Writes a run as one line of JSON. The names of causes are internal, so programs must not come to rely on them. */
export function jsonOfRun(run: object): string {
  return JSON.stringify(run, (key, value) => (key === 'resultCause' ? undefined : value));
}

/** Says that the run has passed only at its second attempt. */
export function repeatLines({ repeated, result }: TestRun): string[] {
  if (repeated === undefined || result.status === 'critical') return [];
  return [`  The first attempt failed, and was repeated: ${stripControlChars(causeOf(repeated.output))}`];
}

function explainInconclusive(item: ItemResult): ItemResult {
  if (item.status !== 'passing' || !item.isInconclusive) return item;
  return { ...item, output: `(not yet a problem) ${item.output}` };
}

/**
 * Explains why a result did not change the check's status, such as " (1 of 3 bad results in a row)". Returns
 * '' if the result equals the status.
 */
function reason({ result, to, successes, failures }: TestRun, definition: CheckDefinition): string {
  if (result.status === to) return '';
  if (result.status === 'critical') {
    const needed = to === 'passing' ? definition.failuresBeforeWarning : definition.failuresBeforeCritical;
    return ` (${failures} of ${needed} bad results in a row)`;
  }
  return ` (${successes} of ${definition.successBeforePassing} good results in a row)`;
}
