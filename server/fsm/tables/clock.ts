/**
 * The state machine's table for steps of the wall clock. Silences, tokens and cron jobs store wall clock times, but their
 * durations are elapsed time. So when the servers' clock is stepped, the command `clock.step` moves these times by the
 * same amount (`Table.onClockStep`). For example, a token that expires at 14:00 expires at 15:00 after the clock was set
 * an hour ahead. `server/consensus/wall-clock.ts` makes sure that no server uses the new time before this command.
 */
import { z } from 'zod';
import { unixMsMax } from '../../../proto/schema/limits.ts';
import type { Change, StepOf } from '../change.ts';
import type { CoreState } from '../core-state.ts';
import type { ApplyResult } from '../outcome.ts';
import { count, defineTable } from '../table.ts';

/** A difference between two clocks that counts as none. The clocks of two servers always differ a little. */
export const clockToleranceMs = 2_000;
/** For how long after a stop of all servers a step back may prove that they started with a wrong clock. */
const correctionMs = 24 * 3_600_000;

/** How many stops are kept. An operator may restart a server several times before they notice its wrong clock. */
const stopsMax = 16;

const clockHistory = z
  .object({
    /** Number of steps so far, and their sum. */
    steps: count,
    steppedMs: z.number(),
    /** The time to which the last step has set the clock. */
    steppedToWallMs: z.number(),
    /** The recent times in which no server ran since the last step, shortest first. */
    stops: z.array(z.object({ untilWallMs: z.number(), lengthMs: z.number() }).readonly()).readonly(),
  })
  .readonly();

export interface ClockState {
  clock: z.infer<typeof clockHistory>;
}

const clockStepBody = z.object({ stepMs: z.int().min(-unixMsMax).max(unixMsMax) });

export const clockTable = defineTable({
  name: 'clock',
  empty: (): ClockState => ({ clock: { steps: 0, steppedMs: 0, steppedToWallMs: 0, stops: [] } }),
  records: {
    clock: {
      schema: clockHistory,
      save: ({ clock }) => (clock.steps === 0 && clock.stops.length === 0 ? [] : [clock]),
      load(state, clock) {
        state.clock = clock;
      },
    },
  },
  // The cluster keeps its own record. `restoreSnapshot` reads that of the snapshot to find the steps since.
  restore() {},
  commands: { 'clock.step': { level: 1, version: 1, schema: clockStepBody, apply: applyClockStep } },
});

/**
 * Records a stop of all servers, which shows as wall clock time that has passed between two commands without cluster
 * time. Call this with the times of each command other than `clock.step`, before `state` gets them.
 */
export function noteStop(state: CoreState & ClockState, wallMs: number, clusterMs: number): void {
  const lengthMs = wallMs - state.events.wallMs - (clusterMs - state.clusterMs);
  if (state.events.wallMs === 0 || lengthMs <= 2 * clockToleranceMs) return;
  const recent = state.clock.stops.filter(({ untilWallMs }) => wallMs - untilWallMs < correctionMs);
  // The shortest stops are dropped, because a wrong clock that is mistaken for one of them does the least harm.
  const stops = [...recent, { untilWallMs: wallMs, lengthMs }]
    .sort((a, b) => a.lengthMs - b.lengthMs)
    .slice(-stopsMax);
  state.clock = { ...state.clock, stops };
}

/** Records a step. The command already carries the new wall clock time. */
function applyClockStep(change: Change<ClockState>, { stepMs }: z.infer<typeof clockStepBody>): ApplyResult {
  const { steps, steppedMs, steppedToWallMs, stops } = change.state.clock;
  // A server that is off for a minute and starts with its clock a year ahead seems to have been off for a year. When
  // that clock is corrected, the times from before the stop are right again and must not move. Of several stops that are
  // long enough, the shortest is nearest to the size of the step. A real stop of almost that size cannot be told from a false one.
  const falseStop = stops.find(
    ({ untilWallMs, lengthMs }) =>
      change.wallMs - stepMs - untilWallMs < correctionMs &&
      -stepMs > lengthMs / 2 &&
      -stepMs < lengthMs + clockToleranceMs,
  );
  const keptBeforeWallMs = falseStop === undefined ? 0 : falseStop.untilWallMs - clockToleranceMs;
  change.clockStep = {
    stepOf: boundedStep((wallMs) => (wallMs < keptBeforeWallMs ? 0 : stepMs)),
    hasPassed: (wallMs) =>
      Math.max(steppedToWallMs, keptBeforeWallMs) <= wallMs && wallMs <= change.wallMs - stepMs,
  };
  change.state.clock = {
    steps: steps + 1,
    steppedMs: steppedMs + stepMs,
    steppedToWallMs: change.wallMs,
    stops: [],
  };
  return {};
}

/** Limits a step, so that each moved time is still a date between 1970 and the year 9999. */
export function boundedStep(stepOf: StepOf): StepOf {
  return (wallMs) => Math.max(-wallMs, Math.min(stepOf(wallMs), unixMsMax - wallMs));
}
