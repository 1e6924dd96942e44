/**
 * Decides whether V8 saves memory or CPU time. An agent of the packages is in the mode `fast` after its start and
 * while it has much work, and otherwise in the mode `small`. CONTRIBUTING.md explains the flags.
 *
 * V8 reads these flags each time it collects garbage or decides to compile a function, so they may change while
 * it runs. Do not add a flag without checking that: V8 reads many flags only when it creates a thread, and aborts
 * the process if some others change during a compilation.
 */
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Logger } from '../../../proto/runtime/logger.ts';

export interface Workload {
  readonly mode: 'small' | 'fast';
  /** What was allocated above the quiet rate, and has not been made up for by less work since. */
  readonly excessMiB: number;
}

const fixedFlags =
  '--no-allocation-site-pretenuring --flush-code-based-on-time --bytecode-old-time=600 --external-memory-accounted-in-global-limit --expose-gc';

function flagsFor({ mode }: Workload, needsShortPauses: boolean): string {
  const flag = (name: string, isOn: boolean) => `--${isOn ? '' : 'no-'}${name}`;
  const percent = mode === 'small' ? 0 : needsShortPauses ? 100 : 60;
  return `${flag('sparkplug', mode === 'fast')} ${flag('memory-saver-mode', percent < 100)} --heap-growing-percent=${percent}`;
}

const mebibyte = 1024 * 1024;
/** Work is measured in allocated bytes. CPU time would make a small server on a slow machine look busy. */
const quietMiBPerSecond = 2;
/** A leader allocates this much for a few hundred registrations. */
const burstMiB = 16;
/** Keeps the mode `fast` for a minute, because the way back costs a pause. */
const stayMiB = 120;
/** In an idle agent, this much takes ten minutes to fall to 0. */
const excessMiBMax = 1_200;
/** `--memory-saver-mode` compacts the heap often. With a larger heap, those pauses could cause an election. */
const largeHeapMiB = 96;
const lookMs = 5_000;

/**
 * Counts `allocatedMiB` that were allocated in `seconds`. For example, 10 MiB a second lead to the mode `fast`
 * after 2 s. The mode is `small` again when the excess is 0.
 */
export function nextWorkload(
  before: Workload,
  allocatedMiB: number,
  seconds: number,
  heapMiB: number,
): Workload {
  const sumMiB = before.excessMiB + allocatedMiB - quietMiBPerSecond * seconds;
  const excessMiB = Math.min(excessMiBMax, Math.max(heapMiB > largeHeapMiB ? burstMiB : 0, sumMiB));
  if (before.mode === 'fast') return { mode: excessMiB === 0 ? 'small' : 'fast', excessMiB };
  return excessMiB < burstMiB
    ? { mode: 'small', excessMiB }
    : { mode: 'fast', excessMiB: excessMiB + stayMiB };
}

/**
 * Changes the flags with the work of the main thread. Does nothing unless the launcher has started this
 * process, which its flag `--disable-sigusr1` shows, because other versions of Node.js have other flags. It begins after `startMs`: with any of these
 * flags, Node.js would compile its own modules anew while the agent starts.
 */
export function adaptV8ToWork(logger: Pick<Logger, 'debug'>, isServer: boolean, startMs = lookMs): void {
  if (!process.execArgv.includes('--disable-sigusr1')) return;
  let workload: Workload = { mode: 'fast', excessMiB: burstMiB };
  let [flags, lastMs] = ['', performance.now()];
  const look = (collections: number) => {
    const spaces = getHeapSpaceStatistics();
    const young = spaces.find((space) => space.space_name === 'new_space')!;
    const heapMiB = spaces.find((space) => space.space_name === 'old_space')!.space_used_size / mebibyte;
    // Nearly every collection happens because the young generation is full.
    const allocated = collections * (young.space_used_size + young.space_available_size);
    const [before, nowMs] = [flags, performance.now()];
    workload = nextWorkload(workload, allocated / mebibyte, (nowMs - lastMs) / 1_000, heapMiB);
    [flags, lastMs] = [flagsFor(workload, isServer || heapMiB > largeHeapMiB), nowMs];
    // An idle agent with a large young generation collects no garbage for minutes.
    if (workload.mode === 'fast') timer.refresh();
    if (flags === before) return;
    setFlagsFromString(`${fixedFlags} ${flags}`);
    logger.debug(`V8 now saves ${workload.mode === 'small' ? 'memory' : 'CPU time'}`);
    if (before === '')
      new PerformanceObserver((list) => look(list.getEntries().length)).observe({ type: 'gc' });
    // Otherwise the garbage of a burst would stay until the heap has doubled.
    if (workload.mode === 'small') runInNewContext("gc({ type: 'major', flavor: 'last-resort' })");
  };
  const timer = setTimeout(look, startMs, 0).unref();
}
