/** Computes by how much the status of a target's check can lag behind the target itself. */
import type { CheckDefinition } from '../../../proto/schema/definitions.ts';

/** Time for the agents to report a result, and for the leader to commit the status. */
const reportMs = 5_000;
/** Stands in for the interval of a check with `cron`. */
export const cronIntervalMs = 60_000;
const detectionMsMax = 86_400_000;

/** Returns how many runs in a row must fail to make the check critical. */
export function failedRunsOf({ failuresBeforeCritical, repeatAfterMs }: CheckDefinition): number {
  return repeatAfterMs === undefined ? failuresBeforeCritical : 2;
}

/**
 * Returns the longest times from a failure, and from a recovery, to the new status. Each is at most one day.
 */
export function detectionTimeOf(definition: CheckDefinition) {
  const { id, timeoutMs, retryIntervalMs, recoveryIntervalMs, recoveryIntervalMaxMs } = definition;
  const intervalMs = definition.intervalMs || cronIntervalMs;
  const timeOfRuns = (runs: number, firstPauseMs: number, pauseMs: number) => {
    const runsMs = firstPauseMs + timeoutMs + Math.max(0, runs - 1) * (pauseMs + timeoutMs);
    return Math.min(detectionMsMax, Math.ceil(runsMs + reportMs));
  };
  const whileCriticalMs = recoveryIntervalMs ?? intervalMs;
  const longestPauseMs = Math.max(whileCriticalMs, recoveryIntervalMaxMs ?? 0);
  const retryMs = definition.repeatAfterMs ?? retryIntervalMs ?? intervalMs;
  return {
    check: id,
    failureMs: timeOfRuns(failedRunsOf(definition), intervalMs, retryMs),
    recoveryMs: timeOfRuns(definition.successBeforePassing, longestPauseMs, whileCriticalMs),
  };
}
