/**
 * RPC methods for cursors. A cursor is the offset up to which a subscriber has acknowledged the event log,
 * stored by the servers under a name.
 */
import * as z from 'zod';
import { cursorName } from '../command.ts';
import { call, type Nothing } from './wire.ts';

/** The state of a cursor: how far the subscriber with this name has acknowledged the event log. */
export interface CursorStatus {
  readonly name: string;
  /** Everything up to this offset is acknowledged. */
  readonly offset: number;
  /** Number of events after the acknowledged offset. */
  readonly lag: number;
  /** Whether a subscriber is currently reading with this cursor. */
  readonly taken: boolean;
  /** How long an event may wait for the cursor before the leader warns; null for never. */
  readonly warnAfterMs: number | null;
  /** The number of open problems that a new subscriber has to handle before it reads the log. */
  readonly pendingProblems: number;
}

export const cursorRpc = {
  /**
   * Acknowledges all events up to `offset`. The offset is written to the Raft log at most once a second.
   * Rejects with OFFSET_FUTURE if it is after the last event.
   */
  'cursor.acknowledge': call(
    z.object({
      name: cursorName,
      offset: z.int().nonnegative(),
      pendingProblems: z.int().nonnegative().optional(),
    }),
  ).returns<{
    offset: number;
  }>(),
  /** Sets `warnAfterMs` of a cursor, and returns its offset. Rejects with NOT_FOUND. */
  'cursor.configure': call(
    z.object({ name: cursorName, warnAfterMs: z.number().positive().nullable() }),
  ).returns<{ offset: number }>(),
  'cursor.remove': call(z.object({ name: cursorName })).returns<Nothing>(),
  /** Returns all cursors, or only the one with this `name`. Version 2.0 ignores the name. */
  'cursor.list': call(z.object({ name: cursorName.optional() })).returns<{
    cursors: readonly CursorStatus[];
  }>(),
};
