/**
 * Runs work for readers in slices, so that Raft, journals, notifications and checks run in between. All work of a thread shares one time
 * budget per turn of the event loop: a hundred readers delay a heartbeat no longer than one. In virtual time nothing ever waits.
 */
import { ExpectedError } from '../errors.ts';
import type { Clock } from '../host.ts';

/** A computation that may be paused at each `yield`. The steps between them should take about a millisecond at most. */
export type Work<Result> = Generator<void, Result, void>;
export type SliceClock = Pick<Clock, 'nowMs'>;

/** Per turn, for new work and again for paused work. A write needs several turns on each server. */
export const sliceMs = 3;
/** Before a read starts, and again between its slices. Both together are shorter than a follower waits for the leader's answer. */
export const readWaitMsMax = 3_000;
export const readsWaitingMax = 16_384;

/** Runs until the budget is used. Returns true when the work has ended. */
type Job = () => boolean;

/** New work has its own queue, so that a small read does not wait for the end of large ones. */
const newJobs: Job[] = [];
/** Oldest first. */
const pausedJobs: Job[] = [];
let slicesOfPaused = 0;
let usedMs = 0;
let isTurnScheduled = false;

/** Begins at once if this turn has time left, otherwise later. So `work` must read mutable state within one step. Rejects with its error. */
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

/** As `runSliced`, for work of one step. */
export function runStep<Result>(clock: SliceClock, step: () => Result): Promise<Awaited<Result>> {
  // biome-ignore lint/correctness/useYield: one step has no pause
  function* work(): Work<Result> {
    return step();
  }
  return runSliced(clock, work()) as Promise<Awaited<Result>>;
}

/** As `runStep`, for the start of a read. Rejects with TOO_MANY_READS instead of running it if the queue is too long or too slow. */
export function startRead<Result>(clock: SliceClock, read: () => Result): Promise<Awaited<Result>> {
  if (newJobs.length >= readsWaitingMax) return Promise.reject(new ExpectedError('TOO_MANY_READS'));
  const deadlineMs = clock.nowMs() + readWaitMsMax;
  return runStep(clock, () => {
    if (clock.nowMs() > deadlineMs) throw new ExpectedError('TOO_MANY_READS');
    return read();
  });
}

/** Computes each item of a generator as one step, when it is read. */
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

/** Subtracts from the budget of this turn. */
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

/** Every second slice goes to the oldest job. With equal shares, none would end in time under overload. */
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
