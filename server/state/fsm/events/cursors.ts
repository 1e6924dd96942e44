/** The offsets that subscribers have acknowledged, and since when events have waited for each subscriber. */

import * as z from 'zod';
import { cursorName } from '../../../../proto/schema/command.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { commandList, count, defineTable, sortedEntries } from '../table.ts';

const warnAfterMsDefault = 5 * 60_000;

const cursorRow = z.object({
  /** All events up to this offset are acknowledged. */
  offset: count,
  /**
   * The number of open problems that a new subscriber has to handle before it reads the log. 0 once the
   * subscriber reads the log.
   */
  pendingProblems: count,
  /** How long an event may wait before the leader warns. Null if the leader never warns. */
  warnAfterMs: z.number().positive().nullable(),
  /**
   * Since when the events after the offset `after` have waited. Null if no event waits, or if the cursor has
   * just moved.
   */
  wait: z.object({ after: count, sinceClusterMs: z.number() }).nullable(),
});
export type CursorRow = Readonly<z.infer<typeof cursorRow>>;

/**
 * Says that the events after the offset `after` wait for a cursor from now on. `after` is null if no event
 * waits any more.
 */
const cursorWait = z.object({ name: cursorName, after: count.nullable() });
export type CursorWait = z.infer<typeof cursorWait>;

export interface CursorsState {
  /** The cursors by name. */
  readonly cursors: Map<string, CursorRow>;
}

const cursorPutBody = z.object({ name: cursorName, offset: count, pendingProblems: count.exactOptional() });
const cursorConfigureBody = z.object({ name: cursorName, warnAfterMs: cursorRow.shape.warnAfterMs });
const cursorWaitsBody = z.object({ waits: commandList(cursorWait) });
const cursorRemoveBody = z.object({ name: cursorName });

export const cursorsTable = defineTable({
  name: 'cursors',
  empty: (): CursorsState => ({ cursors: new Map() }),
  records: {
    cursor: {
      schema: z.tuple([cursorName, cursorRow]),
      save: ({ cursors }) => sortedEntries(cursors),
      load: ({ cursors }, row) => cursors.set(...row),
    },
  },
  /**
   * Merges the snapshot's cursors, without ever moving a cursor back. If the snapshot is from another event
   * log, its offsets mean nothing here. A new cursor is then set to where this log ended before the restore,
   * so that its subscriber is told about the offsets that the restore skips.
   */
  restore({ state: { cursors } }, saved, { isSameLog, offsetBefore }) {
    for (const [name, row] of saved.cursors) {
      const current = cursors.get(name);
      const offset = isSameLog
        ? Math.max(row.offset, current?.offset ?? 0)
        : (current?.offset ?? offsetBefore);
      if (offset !== current?.offset) cursors.set(name, { ...(current ?? row), offset, wait: null });
    }
  },
  commands: {
    'cursor.put': { schema: cursorPutBody, apply: applyCursorPut },
    'cursor.configure': { schema: cursorConfigureBody, apply: applyCursorConfigure },
    'cursor.waits': { schema: cursorWaitsBody, apply: applyCursorWaits },
    'cursor.remove': { schema: cursorRemoveBody, apply: applyCursorRemove },
  },
});

/**
 * Whether an acknowledgement is progress. While a subscriber handles the open problems, only a lower number
 * of these problems is progress, because a subscriber that crashes at the same problem each time begins again
 * with a newer offset.
 */
export function movesCursor(row: CursorRow | undefined, offset: number, pendingProblems = 0): boolean {
  if (row === undefined || pendingProblems < row.pendingProblems) return true;
  return pendingProblems === 0 && offset > row.offset;
}

/**
 * Stores a cursor's acknowledged offset. A cursor never moves back, so an acknowledgement that arrives late
 * has no effect.
 */
function applyCursorPut(change: Change<CursorsState>, body: z.infer<typeof cursorPutBody>): ApplyResult {
  const { cursors, events } = change.state;
  const known = cursors.get(body.name);
  if (known === undefined && cursors.size >= sharedLimits.cursors.max) {
    return tooMany(sharedLimits.cursors);
  }
  if (body.offset > events.last) {
    return reject('OFFSET_FUTURE', `offset ${body.offset} is after the last event, ${events.last}`);
  }
  if (!movesCursor(known, body.offset, body.pendingProblems)) return unchanged;
  cursors.set(body.name, {
    // This offset is lower only if two subscribers handle the open problems of different offsets, and the
    // earlier one is ahead.
    offset: body.offset,
    pendingProblems: body.pendingProblems ?? 0,
    warnAfterMs: known === undefined ? warnAfterMsDefault : known.warnAfterMs,
    wait: null,
  });
  return {};
}

function applyCursorConfigure(
  { state: { cursors } }: Change<CursorsState>,
  { name, warnAfterMs }: z.infer<typeof cursorConfigureBody>,
): ApplyResult {
  const row = cursors.get(name);
  if (row === undefined) return reject('NOT_FOUND', `No cursor ${JSON.stringify(name)}`);
  cursors.set(name, { ...row, warnAfterMs });
  return {};
}

function applyCursorWaits(
  { state: { cursors, clusterMs } }: Change<CursorsState>,
  { waits }: z.infer<typeof cursorWaitsBody>,
): ApplyResult {
  for (const { name, after } of waits) {
    const row = cursors.get(name);
    if (row !== undefined)
      cursors.set(name, { ...row, wait: after === null ? null : { after, sinceClusterMs: clusterMs } });
  }
  return {};
}

function applyCursorRemove(
  change: Change<CursorsState>,
  body: z.infer<typeof cursorRemoveBody>,
): ApplyResult {
  return change.state.cursors.delete(body.name) ? {} : unchanged;
}
