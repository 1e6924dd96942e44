/** Errors of the disk, with advice for the operator. */
import { type ErrorCode, ExpectedError, messageOf, systemCodeOf } from '../../errors.ts';

/** Describes damage in a log: records that had been written durably and cannot be read any more. */
export interface LogCorruption {
  readonly file: string;
  /** Position in the file at which the damage starts. */
  readonly byte: number;
  readonly reason: string;
  /** Log positions of the first and last lost record. */
  readonly from: number;
  readonly to: number;
}

const advice: Readonly<Record<string, string>> = {
  ENOSPC: 'the disk is full: free some space and start again',
  EDQUOT: 'the disk quota is used up: raise it or free some space and start again',
  EIO: 'the device reports an error: check the disk (dmesg, smartctl) before you start again',
  EACCES: 'no permission: give this user the right to write there',
  EPERM: 'not permitted: give this user the right to write there',
  EROFS: 'the file system is mounted read-only: remount it, or choose another data_dir',
  ENOTDIR: 'a part of the path is a file: choose another data_dir',
  EEXIST: 'a file with that name exists: move it away, or choose another data_dir',
  ENOENT: 'the directory cannot be created: choose another data_dir',
};

export function diskErrorAdvice(error: unknown): string {
  return advice[systemCodeOf(error)] ?? messageOf(error);
}

/**
 * Wraps a failed write in a CANNOT_WRITE error. The process must not retry, because after a failed flush the
 * kernel may have dropped the data (docs/internals/raft.md, Durability).
 */
export function writeError(path: string, cause: unknown): ExpectedError {
  return fault('CANNOT_WRITE', `cannot write ${path}: ${diskErrorAdvice(cause)}`, cause);
}

export function readError(path: string, cause: unknown): ExpectedError {
  return fault('DISK_DAMAGED', `cannot read ${path}: ${diskErrorAdvice(cause)}`, cause);
}

/**
 * Creates the DISK_DAMAGED error for a corrupt log. `what` names the lost items in the message: `records`,
 * `entries` or `events`.
 */
export function damaged(damage: LogCorruption, what = 'records'): ExpectedError {
  const text = `${damage.file}: ${damage.reason}; ${what} ${damage.from} to ${damage.to} are lost on this disk`;
  return new ExpectedError('DISK_DAMAGED', text, { data: damage });
}

/** Wraps `cause` in an `ExpectedError`, unless it already is one. */
function fault(code: ErrorCode, text: string, cause: unknown): ExpectedError {
  return cause instanceof ExpectedError ? cause : new ExpectedError(code, text, { cause });
}
