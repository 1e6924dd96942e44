/** The offsets that subscribers have acknowledged. */

import { z } from 'zod';
import { cursorName } from '../../../proto/schema/command.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, reject, unchanged } from '../outcome.ts';
import { sharedLimits, tooMany } from '../shared-limits.ts';
import { count, defineTable, sortedEntries } from '../table.ts';

export interface CursorsState {
  /** The acknowledged offset of each cursor, by cursor name. */
  readonly cursors: Map<string, number>;
}

const cursorPutBody = z.object({ name: cursorName, offset: count });
const cursorRemoveBody = z.object({ name: cursorName });

export const cursorsTable = defineTable({
  name: 'cursors',
  empty: (): CursorsState => ({ cursors: new Map() }),
  records: {
    cursor: {
      schema: z.tuple([cursorName, count]),
      save: ({ cursors }) => sortedEntries(cursors),
      load: ({ cursors }, row) => cursors.set(...row),
    },
  },
  /**
   * Merges the snapshot's cursors, without ever moving a cursor back. If the snapshot is from another event log, its
   * offsets mean nothing here. A new cursor is then set to where this log ended before the restore, so that its
   * subscriber is told about the offsets that the restore skips.
   */
  restore({ state: { cursors } }, saved, { isSameLog, offsetBefore }) {
    for (const [name, offset] of saved.cursors) {
      const current = cursors.get(name);
      cursors.set(name, isSameLog ? Math.max(offset, current ?? 0) : (current ?? offsetBefore));
    }
  },
  commands: {
    'cursor.put': { level: 1, version: 1, schema: cursorPutBody, apply: applyCursorPut },
    'cursor.remove': { level: 1, version: 1, schema: cursorRemoveBody, apply: applyCursorRemove },
  },
});

/**
 * Stores a cursor's acknowledged offset. A cursor never moves back, so an acknowledgement that arrives late has no
 * effect.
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
  cursors.set(body.name, Math.max(known ?? 0, body.offset));
  return {};
}

function applyCursorRemove(
  change: Change<CursorsState>,
  body: z.infer<typeof cursorRemoveBody>,
): ApplyResult {
  return change.state.cursors.delete(body.name) ? {} : unchanged;
}
