/**
 * The state machine's table for silences. A silence that has ended is deleted only when the table is full and a new
 * silence needs the room.
 */

import { z } from 'zod';
import { boundedName } from '../../../proto/schema/bounded.ts';
import { type BootStop, type Silence, silence, silenceDraft } from '../../../proto/schema/rpc/silences.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { defineTable } from '../table.ts';

export interface SilencesState {
  /** The silences by id, oldest first. Commands replace the whole map instead of modifying it. */
  silences: Map<string, Silence>;
}

const silencePutBody = z.object({ silence: silenceDraft });
const silenceRemoveBody = z.object({ id: boundedName });

export const silencesTable = defineTable({
  name: 'silences',
  empty: (): SilencesState => ({ silences: new Map() }),
  records: {
    silence: {
      schema: silence,
      save: ({ silences }) => silences.values(),
      load: ({ silences }, row) => silences.set(row.id, row),
    },
  },
  /** Adds the snapshot's silences. If both have a silence with the same id, the current silence is kept. */
  restore({ state }, saved) {
    state.silences = new Map([...saved.silences, ...state.silences]);
  },
  /** Moves the start of each silence that has begun, so that it keeps its remaining time. A later start stays a time of day. */
  onClockStep(state, { stepOf, hasPassed }) {
    const moved = (row: Silence): Silence =>
      row.isElapsed || (row.recurring === null && hasPassed(row.startWallMs))
        ? { ...row, isElapsed: true, startWallMs: row.startWallMs + stepOf(row.startWallMs) }
        : row;
    state.silences = new Map(Array.from(state.silences, ([id, row]) => [id, moved(row)]));
  },
  commands: {
    'silence.put': { level: 1, version: 1, schema: silencePutBody, apply: applySilencePut },
    'silence.remove': { level: 1, version: 1, schema: silenceRemoveBody, apply: applySilenceRemove },
  },
});

/** Gives each silence the stop that `activeUntil` must leave out, or removes that stop from the silences. */
export function setBootStop(state: SilencesState, bootStop: BootStop | null): void {
  const updated = ({ bootStop: _, ...row }: Silence) => (bootStop === null ? row : { ...row, bootStop });
  state.silences = new Map(Array.from(state.silences, ([id, row]) => [id, updated(row)]));
}

/** Adds a silence, or replaces the one with this id. */
function applySilencePut(
  change: Change<SilencesState>,
  { silence }: z.infer<typeof silencePutBody>,
): ApplyResult {
  const silences = new Map(change.state.silences);
  if (!silences.has(silence.id) && silences.size >= sharedLimits.silences.max) {
    const ended = [...silences.values()].find((each) => lastEnd(each) <= change.wallMs);
    if (ended === undefined) {
      return tooMany(sharedLimits.silences);
    }
    silences.delete(ended.id);
  }
  silences.set(silence.id, {
    ...silence,
    startWallMs: silence.startWallMs ?? Math.floor(change.wallMs),
    ...(silence.startWallMs === null && { isElapsed: true }),
  });
  change.state.silences = silences;
  return {};
}

function applySilenceRemove(
  change: Change<SilencesState>,
  { id }: z.infer<typeof silenceRemoveBody>,
): ApplyResult {
  const silences = new Map(change.state.silences);
  if (!silences.delete(id)) return unchanged;
  change.state.silences = silences;
  return {};
}

/**
 * Returns the latest time at which the silence can end. It does not evaluate the cron expression, because servers with
 * different time zone data would then delete different silences.
 */
export function lastEnd({ startWallMs, durationMs, recurring }: Silence): number {
  return (recurring === null ? startWallMs : (recurring.endWallMs ?? Number.POSITIVE_INFINITY)) + durationMs;
}
