/**
 * Decides whether V8 saves memory or CPU time. The launcher of the packages starts every agent in the mode
 * `small`. Whatever its role, an agent changes to `fast` while it has much work. CONTRIBUTING.md explains
 * the flags.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import type { Logger } from '../../../proto/runtime/logger.ts';

/**
 * V8 reads these flags each time it collects garbage or decides to compile a function, so they may change while
 * it runs. Do not add a flag without checking that: V8 reads many flags only when it creates a thread.
 */
export const modeFlags = {
  small:
    '--memory-saver-mode --heap-growing-percent=0 --no-sparkplug --maglev-filter=~ --invocation-count-for-maglev=3000',
  fast: '--no-memory-saver-mode --heap-growing-percent=100 --sparkplug --maglev-filter=* --invocation-count-for-maglev=400',
};

export interface Workload {
  readonly mode: keyof typeof modeFlags;
  /** What was allocated above the quiet rate, and has not been made up for by less work since. */
  readonly excessMiB: number;
}

const mebibyte = 1024 * 1024;
/** Work is measured in allocated bytes. CPU time would make a small server on a slow machine look busy. */
const quietMiBPerSecond = 2;
/** The start of a small server allocates about 110 MiB. */
const burstMiB = 256;
/** In an idle agent, this much takes ten minutes to fall to 0. */
const excessMiBMax = 1_200;
/** The mode `small` compacts the heap often. With a larger heap, those pauses could cause an election. */
const largeHeapMiB = 96;

/**
 * Counts `allocatedMiB` that were allocated in `seconds`. For example, 10 MiB a second lead to the mode `fast`
 * after 32 s. The mode is `small` again when the excess is 0.
 */
export function nextWorkload(
  before: Workload,
  allocatedMiB: number,
  seconds: number,
  heapMiB: number,
): Workload {
  const sumMiB = before.excessMiB + allocatedMiB - quietMiBPerSecond * seconds;
  const excessMiB = Math.min(excessMiBMax, Math.max(heapMiB > largeHeapMiB ? burstMiB : 0, sumMiB));
  if (excessMiB === 0) return { mode: 'small', excessMiB };
  return { mode: excessMiB >= burstMiB ? 'fast' : before.mode, excessMiB };
}

/**
 * Changes the flags with the work of the main thread. Does nothing unless the launcher has started this
 * process, because other versions of Node.js have other flags.
 */
export function adaptV8ToWork(logger: Pick<Logger, 'debug'>): void {
  if (!process.execArgv.includes('--memory-saver-mode')) return;
  let workload: Workload = { mode: 'small', excessMiB: 0 };
  let lastMs = 0;
  new PerformanceObserver((collections) => {
    const spaces = getHeapSpaceStatistics();
    const young = spaces.find((space) => space.space_name === 'new_space')!;
    const heap = spaces.find((space) => space.space_name === 'old_space')!.space_used_size;
    // Nearly every collection happens because the young generation is full.
    const allocated = collections.getEntries().length * (young.space_used_size + young.space_available_size);
    const [{ mode }, nowMs] = [workload, performance.now()];
    workload = nextWorkload(workload, allocated / mebibyte, (nowMs - lastMs) / 1_000, heap / mebibyte);
    lastMs = nowMs;
    if (workload.mode === mode) return;
    setFlagsFromString(modeFlags[workload.mode]);
    logger.debug(`V8 now saves ${workload.mode === 'small' ? 'memory' : 'CPU time'}`);
  }).observe({ type: 'gc' });
}
