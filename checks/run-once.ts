/** One run of a check. It always ends with a result, even if the check type never returns. */

import { messageOf } from '../proto/errors.ts';
import type { Clock, Timer } from '../proto/runtime/host.ts';
import type { LightAbortController } from '../proto/runtime/tasks/light-abort.ts';
import { afterRunning } from '../proto/runtime/tasks/running-time.ts';
import type { CheckDefinition, CheckSpec } from '../proto/schema/definitions.ts';
import { findOpenFileError } from './open-file-limits.ts';
import {
  type CheckResult,
  type CheckTypes,
  cannotCheck,
  critical,
  type RunContext,
} from './types/check-type.ts';

/**
 * Extra time after the check's timeout in which the check type may clean up what it started. It exceeds the
 * longest allowed `kill_after`, the time between SIGTERM and SIGKILL for a script.
 */
const overtimeMs = 75_000;
/** How long to wait for an aborted run to end before giving up on it. */
const abortTimeoutMs = 3_000;

export function runOnce(
  host: { readonly clock: Clock; readonly checkTypes: CheckTypes },
  { id, serviceId, spec, timeoutMs }: CheckDefinition,
  outputBytesMax: number,
  abort: LightAbortController,
  { memory, freeSlot, stopSignal }: Pick<RunContext, 'memory' | 'freeSlot' | 'stopSignal'> = {},
): Promise<CheckResult> {
  return new Promise((resolve) => {
    const overtime = afterRunning(host.clock, timeoutMs + overtimeMs, () => {
      abort.abort();
      finish(cannotCheck(`The check did not end after its timeout of ${timeoutMs} ms`));
    });
    let abortTimer: Timer | null = null;
    abort.signal.addEventListener('abort', () => {
      abortTimer = afterRunning(host.clock, abortTimeoutMs, () => finish(critical('The check was stopped')));
    });
    const finish = (result: CheckResult) => {
      overtime.cancel();
      abortTimer?.cancel();
      resolve(result);
    };
    const context = {
      checkId: id,
      belongsToService: serviceId !== '',
      timeoutMs,
      outputBytesMax,
      signal: abort.signal,
      memory,
      freeSlot,
      stopSignal,
    };
    void run(host.checkTypes, spec, context).then(finish);
  });
}

async function run(checkTypes: CheckTypes, spec: CheckSpec, context: RunContext): Promise<CheckResult> {
  try {
    const checkType = await checkTypes.load(spec.type);
    return await checkType.run(spec, context);
  } catch (error) {
    return cannotCheck(`The check could not be run: ${findOpenFileError(error) ?? messageOf(error)}`);
  }
}
