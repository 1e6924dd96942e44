/** Cursors of subscribers. */
import { z } from 'zod';
import { cursorName } from '../command.ts';
import { call, type Nothing, noParams } from './wire.ts';

/** The acknowledged offset of a named subscriber. */
export interface CursorStatus {
  readonly name: string;
  /** Everything up to this offset is acknowledged. */
  readonly offset: number;
  /** Number of events after it. */
  readonly lag: number;
  /** Whether a subscriber is reading with it. */
  readonly taken: boolean;
}

export const cursorRpc = {
  /**
   * Acknowledges all events up to `offset`. Written to the Raft log at most once a second. Rejects with
   * OFFSET_FUTURE.
   */
  'cursor.acknowledge': call(z.object({ name: cursorName, offset: z.int().nonnegative() })).returns<{
    offset: number;
  }>(),
  'cursor.remove': call(z.object({ name: cursorName })).returns<Nothing>(),
  'cursor.list': call(noParams).returns<{ cursors: readonly CursorStatus[] }>(),
};
