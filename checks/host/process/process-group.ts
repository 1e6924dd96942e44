/** Signals the process group of a program, and ends it after its timeout. */
import { readFileSync } from 'node:fs';
import os from 'node:os';
import type { SpawnRequest, SpawnResult, Timer } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';
import type { OutputPipe } from './output-pipe.ts';

/**
 * How long the spawner waits for a process to end after SIGKILL. A process that takes longer is stuck in the
 * kernel.
 */
const killTimeoutMs = 5_000;
/** How long a child may take to pass on the program's last output, as after `exec > >(tee FILE)`. */
const filterMsMax = 1_000;
/** Maximum time to wait for killed processes to disappear. */
const disappearMsMax = 100;
const disappearStepMs = 2;
/** Maximum delay between SIGTERM and SIGKILL when a run is aborted, for example because the agent stops. */
const killAfterAbortMsMax = 1_000;

const clock = hostClock({ keepAlive: true });

export type Exit = Pick<SpawnResult, 'exitCode' | 'signal' | 'startError'>;

/**
 * A POSIX process group. Its id is the pid of its first process, and it exists as long as it has any member.
 */
export class ProcessGroup {
  readonly #id: number;

  constructor(id: number) {
    this.#id = id;
  }

  /** Sends a POSIX signal to all processes in the group. Returns false if the group is empty. */
  signal(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(-this.#id, signal);
    } catch (error) {
      // EPERM: the group exists, but belongs to another user.
      return (error as NodeJS.ErrnoException).code === 'EPERM';
    }
  }

  /**
   * Like `signal`, but also reaches a script that has left the group of its parent shell for its own, as
   * `timeout` does. Call it only while the first process runs.
   */
  signalWithChildren(signal: NodeJS.Signals): void {
    try {
      const children = readFileSync(`/proc/${this.#id}/task/${this.#id}/children`, 'latin1');
      for (const pid of children.match(/\d+/g) ?? []) new ProcessGroup(Number(pid)).signal(signal);
    } catch {
      // Only Linux lists the children of a process.
    }
    this.signal(signal);
  }

  /**
   * Kills the rest of the group and closes its pipes. Returns whether any process was left behind. `hasExited`
   * tells that the program has ended by itself.
   */
  async cleanUp(pipes: readonly OutputPipe[], hasExited: boolean): Promise<boolean> {
    if (hasExited) await Promise.all(pipes.map((pipe) => pipe.ended(filterMsMax)));
    const leftInGroup = this.signal('SIGKILL');
    const closed = await Promise.all(pipes.map((pipe) => pipe.close()));
    if (leftInGroup) await this.#disappear();
    return leftInGroup || closed.includes(false);
  }

  /**
   * Waits until the killed processes of the group have disappeared. The wait is limited, because zombies may
   * never be reaped.
   */
  async #disappear(): Promise<void> {
    for (let waitedMs = 0; waitedMs < disappearMsMax && this.signal(0); waitedMs += disappearStepMs) {
      await new Promise((resolve) => setTimeout(resolve, disappearStepMs));
    }
  }

  /** Sets the program's nice value. If that is not permitted, the program keeps the agent's priority. */
  setPriority(nice: number): void {
    try {
      os.setPriority(this.#id, nice);
    } catch {}
  }
}

interface TimeLimit {
  /** Resolves when the process did not even end after SIGKILL. */
  readonly killFailed: Promise<Exit>;
  timedOut(): boolean;
  stop(): void;
}

/** Sends SIGTERM after the timeout or when the request is aborted, and SIGKILL some time later. */
export function limitTime(request: SpawnRequest, group: ProcessGroup): TimeLimit {
  let reason: 'timeout' | 'abort' | null = null;
  let timer: Timer | undefined;
  const { promise: killFailed, resolve: onKillFailed } = Promise.withResolvers<Exit>();
  const kill = () => {
    group.signalWithChildren('SIGKILL');
    timer = afterRunning(clock, killTimeoutMs, () => onKillFailed({ exitCode: null, signal: 'SIGKILL' }));
  };
  const terminate = (why: 'timeout' | 'abort', killAfterMs: number) => {
    if (reason !== null) return;
    reason = why;
    timer?.cancel();
    // A program that is stopped at its output is ping, which writes its buffered first line only after SIGINT.
    group.signalWithChildren(request.stopAtOutput ? 'SIGINT' : 'SIGTERM');
    // A suspended process cannot handle SIGTERM until it is resumed.
    group.signalWithChildren('SIGCONT');
    timer = afterRunning(clock, killAfterMs, kill);
  };
  const onAbort = () => terminate('abort', Math.min(request.killAfterMs, killAfterAbortMsMax));
  timer = afterRunning(clock, request.timeoutMs, () => terminate('timeout', request.killAfterMs));
  request.signal?.addEventListener('abort', onAbort, { once: true });
  if (request.signal?.aborted) onAbort();
  return {
    killFailed,
    timedOut: () => reason === 'timeout',
    stop: () => {
      timer?.cancel();
      request.signal?.removeEventListener('abort', onAbort);
    },
  };
}
