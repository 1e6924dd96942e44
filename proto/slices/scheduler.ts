/**
 * Runs the computations of read requests in short time slices, so that Raft, the sync with agents, notifications and
 * checks can run in between. All computations in a thread share one time budget per turn of the event loop, so a
 * hundred readers delay a heartbeat no more than one reader does. In the simulator's virtual time, a computation takes
 * no time and therefore never has to wait.
 */
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../host.ts';

/** A computation that may be paused at each `yield`. The steps between them should take about a millisecond at most. */
export type Work<Result> = Generator<void, Result, void>;
export type SliceClock = Pick<Clock, 'nowMs'>;

/**
 * Time budget per turn of the event loop. New computations get this much time together, and so do paused computations.
 * The budget is small because a write takes several turns on each server, and each turn can be delayed by it.
 */
export const sliceMs = 3;
/**
 * Maximum time that a read may wait before it starts, and again between its time slices. Both waits together are
 * shorter than the time for which a follower that forwarded the read waits for the leader's answer.
 */
export const readWaitMsMax = 3_000;
export const readsWaitingMax = 16_384;

/**
 * A function that continues one computation until the time budget is used up. It returns true when the computation has
 * finished.
 */
type Job = () => boolean;

/**
 * Computations that have not started yet. They have their own queue, so that a small read does not wait for large reads
 * to finish.
 */
const newJobs: Job[] = [];
/** Jobs that have started but ran out of time, oldest first. */
const pausedJobs: Job[] = [];
let slicesOfPaused = 0;
let usedMs = 0;
let isTurnScheduled = false;

/**
 * Runs the computation `work` in time slices and resolves with its result, or rejects with its error. It starts
 * immediately if this turn of the event loop has time left, and otherwise in a later turn. Other code can run at each
 * `yield`, so `work` must read mutable state without a `yield` in between.
 */
export function runSliced<Result>(clock: SliceClock, work: Work<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const job = () => {
      const beganMs = clock.nowMs();
      const endMs = beganMs + sliceMs - usedMs;
      try {
        let step = work.next();
        while (!step.done && clock.nowMs() < endMs) step = work.next();
        if (step.done) resolve(step.value);
        return step.done === true;
      } catch (error) {
        reject(error);
        return true;
      } finally {
        countTime(clock.nowMs() - beganMs);
      }
    };
    if (isBudgetUsed()) newJobs.push(job);
    else if (!job()) pause(job);
  });
}

/** Runs a single synchronous function under the same time budget as `runSliced`. */
export function runStep<Result>(clock: SliceClock, step: () => Result): Promise<Awaited<Result>> {
  // biome-ignore lint/correctness/useYield: one step has no pause
  function* work(): Work<Result> {
    return step();
  }
  return runSliced(clock, work()) as Promise<Awaited<Result>>;
}

/**
 * Runs the first step of a read under the time budget, like `runStep`. Rejects with TOO_MANY_READS, without running it,
 * if too many reads are queued or this read has waited too long.
 */
export function startRead<Result>(clock: SliceClock, read: () => Result): Promise<Awaited<Result>> {
  if (newJobs.length >= readsWaitingMax) return Promise.reject(new ExpectedError('TOO_MANY_READS'));
  const deadlineMs = clock.nowMs() + readWaitMsMax;
  return runStep(clock, () => {
    if (clock.nowMs() > deadlineMs) throw new ExpectedError('TOO_MANY_READS');
    return read();
  });
}

/** Iterates over `items`, computing each item on demand under the same time budget as `runSliced`. */
export async function* iterateSliced<Item>(clock: SliceClock, items: Iterable<Item>): AsyncGenerator<Item> {
  const iterator = items[Symbol.iterator]();
  for (;;) {
    const next = await runStep(clock, () => iterator.next());
    if (next.done) return;
    yield next.value;
  }
}

/** Runs all steps without a pause, for input that is known to be small. */
export function runAtOnce<Result>(work: Work<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done) return step.value;
  }
}

export function isBudgetUsed(): boolean {
  return usedMs >= sliceMs;
}

/** Charges `ms` to the time budget of the current turn. */
export function countTime(ms: number): void {
  usedMs += ms;
  if (ms > 0) scheduleTurn();
}

function pause(job: Job): void {
  pausedJobs.push(job);
  scheduleTurn();
}

function scheduleTurn(): void {
  if (isTurnScheduled) return;
  isTurnScheduled = true;
  setImmediate(() => {
    isTurnScheduled = false;
    runPausedJobs();
    runNewJobs();
  });
}

/**
 * Continues paused jobs until the time budget is used up. Every second time slice goes to the oldest job. If all jobs
 * got equal shares, none would finish in time under overload.
 */
function runPausedJobs(): void {
  usedMs = 0;
  while (pausedJobs.length > 0 && !isBudgetUsed()) {
    slicesOfPaused += 1;
    const at = slicesOfPaused % 2 === 1 ? 0 : (slicesOfPaused / 2) % pausedJobs.length;
    if (pausedJobs[at]!()) pausedJobs.splice(at, 1);
  }
}

function runNewJobs(): void {
  usedMs = 0;
  while (newJobs.length > 0 && !isBudgetUsed()) {
    const job = newJobs.shift()!;
    if (!job()) pause(job);
  }
}
