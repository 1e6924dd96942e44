/** Ends the agent's process, even while a file system hangs. */
import { type ErrorCode, isExpected } from '../../../proto/errors.ts';

/** The exit code of an agent that did not stop normally. */
export const exitFailed = 1;

/**
 * The exit code of an agent that would stop again for the same reason at each start (`EX_CONFIG` of
 * sysexits.h). The systemd unit does not restart the agent after this code.
 */
const exitNeedsOperator = 78;
const codesThatNeedOperator: readonly ErrorCode[] = ['VERSION_TOO_OLD', 'DISK_OUTDATED', 'NODE_REMOVED'];

/**
 * Returns the exit code after `rollcall leave`: ROLLCALL_LEAVE_EXIT_CODE, or 0 unless that is a number from 1
 * to 125. The systemd unit restarts the agent after code 0, so it sets the variable to a code after which it
 * does not.
 */
export function exitCodeAfterLeave(): number {
  const code = Number(process.env.ROLLCALL_LEAVE_EXIT_CODE);
  return Number.isInteger(code) && code > 0 && code <= 125 ? code : 0;
}

/** Returns the exit code of an agent that this error has stopped. */
export function exitCodeOf(error: Error): number {
  return isExpected(error) && codesThatNeedOperator.includes(error.code) ? exitNeedsOperator : exitFailed;
}

/** How long to wait for file operations to end before the process is ended by a signal. */
const fileOperationsMsMax = 1_000;
const pollMs = 20;

/**
 * Ends the process with `exitCode`. `process.exit` waits for every file operation that has begun, so it would
 * never return while the data directory hangs. In that case the process ends by a signal: SIGTERM for exit
 * code 0, which systemd counts as a clean end, and otherwise SIGKILL.
 */
export function exitProcess(exitCode: number, waitedMs = 0): void {
  const hasFileOperations = process.getActiveResourcesInfo().some((name) => /^(?:FSReq|CloseReq)/.test(name));
  if (!hasFileOperations) process.exit(exitCode);
  if (waitedMs >= fileOperationsMsMax) {
    process.removeAllListeners('SIGTERM');
    process.kill(process.pid, exitCode === 0 ? 'SIGTERM' : 'SIGKILL');
    // The signal has no effect if the agent is process 1 of a container, so try a normal exit as well.
    process.exit(exitCode);
  }
  setTimeout(exitProcess, pollMs, exitCode, waitedMs + pollMs);
}
