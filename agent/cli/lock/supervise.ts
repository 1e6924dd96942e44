/**
 * Decides how long a command may run under a lock. A session can end at any time, whatever its TTL: with its node, or by an operator.
 * Only the lock delay then keeps others out. So all times count from when the last successful confirmation was sent:
 *
 *     0                      the lock was held at this time or later
 *     kill − stop timeout    SIGTERM
 *     lock delay − 1 s       SIGKILL
 *     lock delay             another session may have the lock
 */
import { messageOf } from '../../../proto/errors.ts';
import type { Clock, Timer } from '../../../proto/host.ts';
import { sleep } from '../../../proto/notifier.ts';
import { every } from '../../../proto/tasks.ts';
import { formatDuration } from '../../../proto/text/duration.ts';
import type { Lock } from './lock.ts';

export interface RunningCommand {
  /** Exit status of the first process. */
  readonly exited: Promise<number>;
  /** Whether one of its other processes still runs. */
  hasProcesses(): Promise<boolean>;
  signal(name: NodeJS.Signals): void;
  /** It is killed after this time, also if this process is stopped. Replaces the time of the last call. */
  killAfter(delayMs: number): void;
}

export interface Supervision {
  readonly clock: Clock;
  readonly lock: Pick<Lock, 'isHeld'>;
  readonly lockDelayMs: number;
  /** From SIGTERM to SIGKILL. */
  readonly stopTimeoutMs: number;
  start(): RunningCommand;
  /** Called at most once, when the command is stopped or not started. */
  onLost(reason: string): void;
}

const confirmEveryMs = 1_000;
/** For late timers, clocks of different speed, and the end of the processes. */
const marginMs = 1_000;
const pollMs = 50;
/** By this time the lock delay must exceed the stop timeout, or one slow confirmation would stop the command. */
export const lockDelayExtraMsMin = marginMs + 2 * confirmEveryMs;

/** Starts the command after the first confirmation. Resolves when all its processes have ended: with its exit status, or null if the lock was lost. */
export async function supervise(options: Supervision): Promise<number | null> {
  const { clock, lock, lockDelayMs, stopTimeoutMs, onLost } = options;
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
  const expire = () => lose(`the lock was not confirmed for ${formatDuration(unconfirmedMsMax)}: ${problem}`);
  let expiry = clock.after(unconfirmedMsMax, expire);
  const confirm = async () => {
    const sentMs = clock.nowMs();
    if (!(await lock.isHeld())) return lose('the lock was lost');
    // After a pause of this process, the answer can be handled before the timer.
    if (until(stopMs()) === 0) expire();
    if (isLost || done.signal.aborted || sentMs < confirmedMs) return;
    confirmedMs = sentMs;
    problem = 'the agent does not respond';
    expiry.cancel();
    expiry = clock.after(until(stopMs()), expire);
    command?.killAfter(until(stopMs()) + stopTimeoutMs);
    decided.abort();
  };
  // The next confirmation does not wait for one that hangs.
  void every({ clock, signal: done.signal, firstMs: 0, intervalMs: confirmEveryMs }, () => {
    confirm().catch((error) => {
      problem = messageOf(error);
    });
  });

  try {
    await sleep(clock, lockDelayMs, decided.signal);
    if (isLost) return null;
    command = options.start();
    command.killAfter(until(stopMs()) + stopTimeoutMs);
    const status = await command.exited;
    if (until(stopMs()) === 0) expire();
    const result = isLost ? null : status;
    stop();
    while (await command.hasProcesses()) await sleep(clock, pollMs, done.signal);
    // For processes of the group that `hasProcesses` cannot see.
    command.signal('SIGKILL');
    return result;
  } finally {
    done.abort();
    expiry.cancel();
    killTimer?.cancel();
  }
}
