/** Result of a command. It is the same on every server; the proposer receives it. */
import type { ErrorCode } from '../../proto/errors.ts';

export interface CommandError {
  readonly code: ErrorCode;
  readonly message: string;
}

/** The fields that all results have; see `CommandResultOf` for those of one kind. */
export interface CommandResult {
  /** Kind of the command. */
  readonly kind: string;
  /** Index of the entry in the Raft log. */
  readonly index: number;
  /** Offset of the last event after the command. */
  readonly offset: number;
  /** Number of events that the command has caused. Only the result for the proposer has it. */
  readonly eventCount?: number;
  /** Why the command was rejected; null when it was applied. */
  readonly error: CommandError | null;
}

/** What a command returns: its own fields of the result, or why it was rejected. */
export type ApplyResult<Fields = object> = Fields | { error: CommandError };

/** Returned by a command without effect, so that the index of its table stays. */
export const unchanged: object = Object.freeze({});

export function reject(code: ErrorCode, message: string): { error: CommandError } {
  return { error: { code, message } };
}
