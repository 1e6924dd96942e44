/**
 * Decides how long a command may run under a lock. A session can end at any time, whatever its TTL, for
 * example when its node fails or an operator destroys it. After that, only the lock delay keeps other
 * sessions out. So the supervisor regularly confirms that it holds the lock, and counts all deadlines from
 * the moment when the last successful confirmation was sent:
 *   0                      the lock was held at this time or later
 *   kill − stop timeout    SIGTERM
 *   lock delay − 1 s       SIGKILL
 *   lock delay             another session may have the lock
 */

import { messageOf } from '../../../proto/errors.ts';
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { durationText } from '../../../proto/time/duration.ts';
import type { Lock } from './lock.ts';

export interface RunningCommand {
  /** Resolves with the exit status of the command's main process. */
  readonly exited: Promise<number>;
  /** Describes each process of the command that is still running, such as `gzip (pid 4711)`. */
  processes(): Promise<readonly string[]>;
  signal(name: NodeJS.Signals): void;
  /**
   * Schedules the command to be killed after `delayMs`, even if this process is suspended. Each call replaces
   * the previous deadline.
   */
  killAfter(delayMs: number): void;
}

export interface Supervision {
  readonly clock: Clock;
  readonly lock: Pick<Lock, 'isHeld'>;
  readonly lockDelayMs: number;
  /** Time between SIGTERM and SIGKILL. */
  readonly stopTimeoutMs: number;
  start(): RunningCommand;
  /**
   * Called at most once, when the lock is lost or could not be confirmed in time. The command is then
   * stopped, or never started.
   */
  onLost(reason: string): void;
  /**
   * Aborts when the user has asked `rollcall lock` to end, for example with Ctrl-C. Processes that remain
   * after the command's main process are then stopped instead of awaited.
   */
  readonly interrupted: AbortSignal;
  /**
   * Tells the user that processes of the command are still running after its main process has ended, and
   * whether `rollcall lock` waits for them or stops them. Called at most once for each action.
   */
  onRemaining(action: 'waiting for' | 'stopping', processes: readonly string[]): void;
}

const confirmEveryMs = 1_000;
/**
 * Safety margin before the lock delay ends. It allows for late timers, clocks that run at different speeds,
 * and the time that processes need to die.
 */
const marginMs = 1_000;
/**
 * Time between searches for processes of the command that are still running after its main process has ended.
 * The time doubles after each search, up to `pollMsMax`.
 */
const pollMsMin = 50;
const pollMsMax = 1_000;
/**
 * How long `rollcall lock` waits for the command's background processes before it prints a message about
 * them. A short wait prints nothing, because cron sends a mail for any output.
 */
const quietWaitMs = 3_000;
/**
 * Minimum amount by which the lock delay must exceed the stop timeout. With less, a single slow check of
 * whether the lock is still held would stop the command.
 */
export const lockDelayExtraMsMin = marginMs + 2 * confirmEveryMs;

/**
 * Runs the command while the lock is held, starting when the lock is first confirmed. As with `flock`, the
 * lock is kept until the command's background processes have ended too. Then resolves with the exit status of
 * the main process, or with null if the lock was lost.
 */
export async function supervise(options: Supervision): Promise<number | null> {
  const { clock, lock, lockDelayMs, stopTimeoutMs, onLost, interrupted, onRemaining } = options;
  const unconfirmedMsMax = lockDelayMs - marginMs - stopTimeoutMs;
  const done = new AbortController();
  const decided = new AbortController();
  let command: RunningCommand | undefined;
  let confirmedMs = clock.nowMs();
  let problem = 'the agent does not respond';
  let isLost = false;
  let killTimer: Timer | undefined;
  const stopMs = () => confirmedMs + unconfirmedMsMax;
  const until = (timeMs: number) => Math.max(0, timeMs - clock.nowMs());

  const stop = () => {
    if (killTimer !== undefined) return;
    command?.signal('SIGTERM');
    const delayMs = Math.min(stopTimeoutMs, until(stopMs() + stopTimeoutMs));
    killTimer = clock.after(delayMs, () => command?.signal('SIGKILL'));
  };
  const lose = (reason: string) => {
    if (isLost || done.signal.aborted) return;
    isLost = true;
    stop();
    onLost(reason);
    decided.abort();
  };
  const expire = () =>
    lose(`the lock was not confirmed for ${durationText(unconfirmedMsMax, 'exact')}: ${problem}`);
  let expiry = clock.after(unconfirmedMsMax, expire);
  const confirm = async () => {
    const sentMs = clock.nowMs();
    if (!(await lock.isHeld())) return lose('the lock was lost');
    // Check the deadline here too: if this process was paused, the response can be handled before the overdue
    // timer fires.
    if (until(stopMs()) === 0) expire();
    if (isLost || done.signal.aborted || sentMs < confirmedMs) return;
    confirmedMs = sentMs;
    problem = 'the agent does not respond';
    expiry.cancel();
    expiry = clock.after(until(stopMs()), expire);
    command?.killAfter(until(stopMs()) + stopTimeoutMs);
    decided.abort();
  };
  // Do not await the request that confirms the lock, so that a hanging request cannot delay the next one.
  const keepConfirming = () => {
    nextConfirmation = clock.after(confirmEveryMs, keepConfirming);
    confirm().catch((error) => {
      problem = messageOf(error);
    });
  };
  let nextConfirmation = clock.after(0, keepConfirming);

  const waitForRemaining = async (running: RunningCommand) => {
    let tellMs = clock.nowMs() + quietWaitMs;
    let before: Awaited<ReturnType<RunningCommand['processes']>> = [];
    for (let pollMs = pollMsMin; ; pollMs = Math.min(2 * pollMs, pollMsMax)) {
      const remaining = await running.processes();
      if (remaining.length === 0) {
        // Tell the user which processes were stopped, even if they are gone already. A signal such as Ctrl-C
        // is passed on to the processes at once, and may have ended them since the previous search.
        if (interrupted.aborted && killTimer === undefined && before.length > 0)
          onRemaining('stopping', before);
        return;
      }
      before = remaining;
      if (killTimer !== undefined) pollMs = pollMsMin;
      else if (interrupted.aborted) {
        onRemaining('stopping', remaining);
        stop();
      } else if (until(tellMs) === 0) {
        onRemaining('waiting for', remaining);
        tellMs = Number.POSITIVE_INFINITY;
      }
      await sleep(clock, pollMs, done.signal);
    }
  };

  try {
    await sleep(clock, lockDelayMs, decided.signal);
    if (isLost) return null;
    command = options.start();
    command.killAfter(until(stopMs()) + stopTimeoutMs);
    const status = await command.exited;
    await waitForRemaining(command);
    if (until(stopMs()) === 0) expire();
    return isLost ? null : status;
  } finally {
    done.abort();
    nextConfirmation.cancel();
    expiry.cancel();
    killTimer?.cancel();
  }
}
