/**
 * The result of a command. Every server computes the same result, and the server that proposed the command
 * returns it to its caller.
 */
import type { ErrorCode } from '../../../proto/errors.ts';

export interface CommandError {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * The fields that the results of all commands have. `CommandResultOf` adds the fields of a specific kind of
 * command.
 */
export interface CommandResult {
  /** Kind of the command. */
  readonly kind: string;
  /** Index of the command as API clients see it; see `Change.index`. */
  readonly index: number;
  /** Offset of the last event after the command. */
  readonly offset: number;
  /** The number of the command's events. Set only in the result that is returned to the proposer. */
  readonly eventCount?: number;
  /** Why the command was rejected; null when it was applied. */
  readonly error: CommandError | null;
}

/**
 * What a command's `apply` function returns: the result fields specific to that command, or the reason for
 * rejecting it.
 */
export type ApplyResult<Fields = object> = Fields | { error: CommandError };

/** The result of a command that changed nothing. Returning it keeps the table's index from being raised. */
export const unchanged: object = Object.freeze({});

export function reject(code: ErrorCode, message: string): { error: CommandError } {
  return { error: { code, message } };
}
