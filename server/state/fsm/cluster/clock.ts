/**
 * The state machine's table for steps of the wall clock. Silences, tokens and cron jobs store wall clock
 * times, but their durations are elapsed time. So when the servers' clock is stepped, the command
 * `clock.step` moves these times by the same amount (`Table.onClockStep`). For example, a token that expires
 * at 14:00 expires at 15:00 after the clock was set an hour ahead. `server/raft/consensus/wall-clock.ts`
 * makes sure that no server uses the new time before this command.
 *
 * After a step, a job with `cron` is late only by both the old and the new time, because nobody knows which
 * of them its host follows.
 */
import * as z from 'zod';
import type { CheckRow } from '../../../../proto/schema/catalog.ts';
import { unixMsMax } from '../../../../proto/schema/limits.ts';
import { bootStop } from '../../../../proto/schema/rpc/silences.ts';
import type { Change, StepOf } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import type { ApplyResult } from '../outcome.ts';
import { count, defineTable } from '../table.ts';
import { unconfirmedStop } from '../unconfirmed-stop.ts';

/** A difference between two clocks that counts as none. The clocks of two servers always differ a little. */
export const clockToleranceMs = 2_000;
/** For how long after a stop of all servers a step back may prove that they started with a wrong clock. */
const correctionMs = 24 * 3_600_000;

/**
 * How many stops are kept. An operator may restart a server several times before they notice its wrong clock.
 */
const stopsMax = 16;

/** How many steps are kept, to correct the times that `onClockStep` cannot move. */
const recentStepsMax = 16;

/** One step, and the index of its command. Times before `keptBeforeWallMs` were right, and did not move. */
const step = z.object({ index: count, stepMs: z.number(), keptBeforeWallMs: z.number() }).readonly();

const clockHistory = z
  .object({
    /** Number of steps so far, and their sum. */
    steps: count,
    steppedMs: z.number(),
    /** The time to which the last step has set the clock. */
    steppedToWallMs: z.number(),
    /** The recent times in which no server ran since the last step, shortest first. */
    stops: z.array(z.object({ untilWallMs: z.number(), lengthMs: z.number() }).readonly()).readonly(),
    /** The last stop after which the hosts had booted; see `../unconfirmed-stop.ts`. */
    bootStop: bootStop.nullable(),
    /** Oldest first. */
    recentSteps: z.array(step).readonly(),
  })
  .readonly();

export interface ClockState {
  clock: z.infer<typeof clockHistory>;
}

const clockStepBody = z.object({ stepMs: z.int().min(-unixMsMax).max(unixMsMax) });

export const clockTable = defineTable({
  name: 'clock',
  empty: (): ClockState => ({
    clock: { steps: 0, steppedMs: 0, steppedToWallMs: 0, stops: [], bootStop: null, recentSteps: [] },
  }),
  records: {
    clock: {
      schema: clockHistory,
      save: ({ clock }) =>
        clock.steps === 0 && clock.stops.length === 0 && clock.bootStop === null ? [] : [clock],
      load(state, clock) {
        state.clock = clock;
      },
    },
  },
  // The cluster keeps its own record. `restoreSnapshot` reads that of the snapshot to find the steps since.
  restore() {},
  commands: { 'clock.step': { schema: clockStepBody, apply: applyClockStep } },
});

/**
 * Records a stop of all servers, which shows as wall clock time that has passed between two commands without
 * cluster time. Call this with the times of each command other than `clock.step`, before `state` gets them.
 */
export function noteStop(
  state: CoreState & ClockState,
  wallMs: number,
  clusterMs: number,
  isAfterBoot: boolean,
): void {
  if (state.events.wallMs === 0) return;
  const lengthMs = wallMs - state.events.wallMs - (clusterMs - state.clusterMs);
  if (isAfterBoot) {
    const fromWallMs = wallMs - lengthMs;
    // A second boot makes an unconfirmed stop longer, but does not begin the wait for NTP again.
    const stop = unconfirmedStop(state, fromWallMs) ?? { fromWallMs, untilWallMs: fromWallMs };
    state.clock = { ...state.clock, bootStop: { ...stop, untilWallMs: stop.untilWallMs + lengthMs } };
  }
  addStop(state, wallMs, lengthMs);
}

function addStop(state: ClockState, wallMs: number, lengthMs: number): void {
  if (lengthMs <= 2 * clockToleranceMs) return;
  const recent = state.clock.stops.filter(({ untilWallMs }) => wallMs - untilWallMs < correctionMs);
  // The shortest stops are dropped, because a wrong clock that is mistaken for one of them does the least
  // harm.
  const stops = [...recent, { untilWallMs: wallMs, lengthMs }]
    .sort((a, b) => a.lengthMs - b.lengthMs)
    .slice(-stopsMax);
  state.clock = { ...state.clock, stops };
}

/** Records a step. The command already carries the new wall clock time. */
function applyClockStep(change: Change<ClockState>, { stepMs }: z.infer<typeof clockStepBody>): ApplyResult {
  const { state, index, wallMs } = change;
  const { steps, steppedMs, steppedToWallMs, recentSteps } = state.clock;
  const unconfirmed = unconfirmedStop(state, wallMs - stepMs);
  // A step that corrects the length of a stop does not move the times from before that stop. Agents report
  // what happened during the stop by its age, so those times lie near the false end of the stop, and must
  // move.
  const stoppedWallMs = unconfirmed?.fromWallMs ?? falseStopWallMs(state, wallMs - stepMs, stepMs);
  const keptBeforeWallMs = stoppedWallMs === null ? 0 : stoppedWallMs + Math.max(0, -stepMs / 2);
  const bootStop = unconfirmed && { ...unconfirmed, untilWallMs: unconfirmed.untilWallMs + stepMs };
  state.clock = {
    steps: steps + 1,
    steppedMs: steppedMs + stepMs,
    steppedToWallMs: wallMs,
    stops: [],
    bootStop,
    recentSteps: [...recentSteps, { index, stepMs, keptBeforeWallMs }].slice(-recentStepsMax),
  };
  if (bootStop !== null) addStop(state, bootStop.untilWallMs, bootStop.untilWallMs - bootStop.fromWallMs);
  const runsSinceWallMs = stoppedWallMs === null ? 0 : stoppedWallMs + Math.max(0, -stepMs);
  change.clockStep = {
    stepOf: stepsAfter(state, index - 1),
    hasPassed: (atWallMs) =>
      Math.max(steppedToWallMs, runsSinceWallMs) <= atWallMs && atWallMs <= wallMs - stepMs,
  };
  return {};
}

/**
 * Returns the start of the stop that a step back at `wallMs` shows to be false, or null. A server that is off
 * for a minute and starts with its clock a year ahead seems to have been off for a year. Of several stops
 * that are long enough, the shortest is nearest to the size of the step. A real stop of almost that size
 * cannot be told from a false one.
 */
function falseStopWallMs({ clock }: ClockState, wallMs: number, stepMs: number): number | null {
  const stop = clock.stops.find(
    ({ untilWallMs, lengthMs }) =>
      wallMs - untilWallMs < correctionMs && -stepMs > lengthMs / 2 && -stepMs < lengthMs + clockToleranceMs,
  );
  return stop === undefined ? null : stop.untilWallMs - stop.lengthMs;
}

/**
 * Returns the sum of the steps that a time has missed which was stored or read at `index`, as `Change.index`
 * counts.
 */
export function stepsAfter({ clock }: ClockState, index: number): StepOf {
  return boundedStep((wallMs) => {
    let sumMs = 0;
    for (const step of clock.recentSteps)
      if (step.index > index && wallMs + sumMs >= step.keptBeforeWallMs) sumMs += step.stepMs;
    return sumMs;
  });
}

/**
 * Returns `lastChange` of a check in Unix milliseconds on the present clock, or NaN without a check. A step
 * does not rewrite the catalog, because that would send every check to every reader again.
 */
export function lastChangeWallMs(state: ClockState, check: CheckRow | undefined): number {
  if (check === undefined) return Number.NaN;
  const wallMs = Date.parse(check.lastChange);
  return wallMs + stepsAfter(state, check.modifyIndex)(wallMs);
}

/** Limits a step, so that each moved time is still a date between 1970 and the year 9999. */
export function boundedStep(stepOf: StepOf): StepOf {
  return (wallMs) => Math.max(-wallMs, Math.min(stepOf(wallMs), unixMsMax - wallMs));
}
