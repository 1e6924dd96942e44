/**
 * Limits for how long a person's stop excuses a unit or container that a check names. A deployment takes less
 * time, so a longer stop was interrupted or forgotten.
 */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import { durationText } from '../../proto/time/duration.ts';
import type { CheckResult } from '../types/check-type.ts';

const stoppedMsMax = 300_000;
/** In the memory of a `container` check, a key without a colon is the id of a container. */
const sinceKey = 'stopped:since';

/**
 * `stoppedAtMs` is null unless the item is stopped, and `nowMs` if the time of the stop is not known. Both are
 * on the same clock.
 */
export function withLongStop(
  result: CheckResult,
  stoppedAtMs: number | null,
  nowMs: number,
  memory: CheckMemory,
): CheckResult {
  if (result.isInconclusive) return result;
  if (stoppedAtMs === null) memory.delete(sinceKey);
  if (stoppedAtMs === null || result.status !== 'passing') return result;
  const sinceMs = Math.min(stoppedAtMs, Number(memory.get(sinceKey) ?? nowMs));
  memory.set(sinceKey, sinceMs);
  if (nowMs - sinceMs < stoppedMsMax) return result;
  const output = `${result.output}, and has not been started again within ${durationText(stoppedMsMax, 'exact')}`;
  return { ...result, status: 'critical', output };
}
