/**
 * Runs the computations of read requests in short time slices, so that Raft, the sync with agents,
 * notifications and checks can run in between. All computations in a thread share one time budget per turn of
 * the event loop, so a hundred readers delay a heartbeat no more than one reader does. In the simulator's
 * virtual time, a computation takes no time and therefore never has to wait.
 *
 * Each kind of work has its own queue, and the queues get the budget in round-robin order. For example, the
 * search for late cron jobs does not wait behind a thousand reads.
 */
import { ExpectedError } from '../../errors.ts';
import type { Clock } from '../host.ts';

/**
 * A computation that may be paused at each `yield`. The steps between them should take about a millisecond at
 * most.
 */
export type Work<Result> = Generator<void, Result, void>;
export type SliceClock = Pick<Clock, 'nowMs'>;
/** The kinds of work. `own` is the default, for the work of the process itself. */
type Queue =
  'own' | 'reads' | 'streams' | 'backlog' | 'answers' | 'sync' | `pings to ${'late' | 'punctual'} agents`;

/**
 * Time budget per turn of the event loop. New computations get this much time together, and so do paused
 * computations. The budget is small because a write takes several turns on each server, and each turn can be
 * delayed by it.
 */
export const sliceMs = 3;
/**
 * Maximum time that a read may wait before it starts, and again between its time slices. Both waits together
 * are shorter than the time for which a follower that forwarded the read waits for the leader's answer.
 */
export const readWaitMsMax = 3_000;
/** Maximum number of reads that wait for their start. */
export const readsWaitingMax = 16_384;
/** Time per turn in which `runPromptly` runs steps without queueing them. */
const promptMsMax = 30;
/** A step that takes longer than this suspends its queue; see `charge`. */
const longStepMs = 10;

/**
 * A function that continues one computation until the time budget is used up. It returns true when the
 * computation has finished.
 */
type Job = () => boolean;

/**
 * Computations that have not started yet. They have their own queue, so that a small read does not wait for
 * large reads to finish.
 */
const newJobs = new Map<Queue, Job[]>();
/** Jobs that have started but ran out of time, oldest first. */
const pausedJobs = new Map<Queue, Job[]>();
/** The number of time slices that each queue's list of paused jobs has had. */
const slicesOfPaused = new WeakMap<Job[], number>();
/**
 * The queues that are skipped after a long step, each with a function that is called once per turn and tells
 * whether that is over.
 */
const suspended = new Map<Queue, () => boolean>();
let usedMs = 0;
let isTurnScheduled = false;

/**
 * Runs the computation `work` in time slices and resolves with its result, or rejects with its error. It
 * starts immediately if this turn of the event loop has time left, and otherwise in a later turn. Other code
 * can run at each `yield`, so `work` must read mutable state without a `yield` in between.
 */
export function runSliced<Result>(
  clock: SliceClock,
  work: Work<Result>,
  queue: Queue = 'own',
): Promise<Result> {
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
        charge(clock, queue, clock.nowMs() - beganMs);
      }
    };
    if (isBudgetUsed() || suspended.has(queue)) enqueue(newJobs, queue, job);
    else if (!job()) enqueue(pausedJobs, queue, job);
  });
}

/** Runs a single synchronous function under the same time budget as `runSliced`. */
export function runStep<Result>(
  clock: SliceClock,
  step: () => Result,
  queue: Queue = 'own',
): Promise<Awaited<Result>> {
  // biome-ignore lint/correctness/useYield: one step has no pause
  function* work(): Work<Result> {
    return step();
  }
  return runSliced(clock, work(), queue) as Promise<Awaited<Result>>;
}

/**
 * Runs a step that is usually tiny and should not wait for reads, such as the filter of a subscriber. Returns
 * the result at once while this turn has time left. Otherwise it queues the step like `runStep`, and returns
 * a promise. Subscribers with a `backlog` get only one slice, so that the others always find time left.
 */
export function runPromptly<Result>(
  clock: SliceClock,
  step: () => Result,
  queue: Queue = 'streams',
): Result | Promise<Awaited<Result>> {
  if (usedMs >= (queue === 'backlog' ? sliceMs : promptMsMax) || suspended.has(queue))
    return runStep(clock, step, queue);
  const beganMs = clock.nowMs();
  try {
    return step();
  } finally {
    charge(clock, queue, clock.nowMs() - beganMs);
  }
}

/**
 * Runs the first step of a read under the time budget, like `runStep`. Rejects with TOO_MANY_READS, without
 * running it, if too many reads are queued or this read has waited too long.
 */
export function startRead<Result>(clock: SliceClock, read: () => Result): Promise<Awaited<Result>> {
  if ((newJobs.get('reads')?.length ?? 0) >= readsWaitingMax)
    return Promise.reject(new ExpectedError('TOO_MANY_READS'));
  const deadlineMs = clock.nowMs() + readWaitMsMax;
  return runStep(
    clock,
    () => {
      if (clock.nowMs() > deadlineMs) throw new ExpectedError('TOO_MANY_READS');
      return read();
    },
    'reads',
  );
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

/**
 * Charges `ms` to the budget. A step cannot be interrupted, so a queue whose step took many slices is skipped
 * for as many turns, but for no longer than the step took. Otherwise every turn of the event loop could
 * contain such a step.
 */
function charge(clock: SliceClock, queue: Queue, ms: number): void {
  countTime(ms);
  if (queue === 'own' || ms <= longStepMs) return;
  const untilMs = clock.nowMs() + ms;
  let turns = ms / sliceMs;
  suspended.set(queue, () => --turns < 0 || clock.nowMs() >= untilMs);
}

function enqueue(queues: Map<Queue, Job[]>, queue: Queue, job: Job): void {
  const jobs = queues.get(queue);
  if (jobs === undefined) queues.set(queue, [job]);
  else jobs.push(job);
  scheduleTurn();
}

function scheduleTurn(): void {
  if (isTurnScheduled) return;
  isTurnScheduled = true;
  setImmediate(() => {
    isTurnScheduled = false;
    for (const [queue, isOver] of suspended) if (isOver()) suspended.delete(queue);
    // Decide once per turn, so that a long step of a paused job does not keep its queue's new jobs from ever
    // starting.
    const skipped = new Set(suspended.keys());
    runQueues(pausedJobs, skipped, continueJob);
    runQueues(newJobs, skipped, startJob);
    if (suspended.size > 0) scheduleTurn();
  });
}

/**
 * Runs jobs until the time budget is used up. A queue that still has jobs then moves to the end of the order.
 */
function runQueues(
  queues: Map<Queue, Job[]>,
  skipped: ReadonlySet<Queue>,
  runOne: (jobs: Job[], queue: Queue) => void,
): void {
  usedMs = 0;
  for (const [queue, jobs] of queues) {
    if (skipped.has(queue)) continue;
    while (jobs.length > 0 && !isBudgetUsed()) runOne(jobs, queue);
    queues.delete(queue);
    if (jobs.length > 0) queues.set(queue, jobs);
    if (isBudgetUsed()) return;
  }
}

/**
 * Every second time slice goes to the oldest job. If all jobs got equal shares, none would finish in time
 * under overload.
 */
function continueJob(jobs: Job[]): void {
  const slices = (slicesOfPaused.get(jobs) ?? 0) + 1;
  slicesOfPaused.set(jobs, slices);
  const at = slices % 2 === 1 ? 0 : (slices / 2) % jobs.length;
  if (jobs[at]!()) jobs.splice(at, 1);
}

function startJob(jobs: Job[], queue: Queue): void {
  const job = jobs.shift()!;
  if (!job()) enqueue(pausedJobs, queue, job);
}
