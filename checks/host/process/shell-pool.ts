/**
 * Keeps parent shells for later scripts while scripts are frequent. To start a shell, Node.js forks the whole
 * agent, which takes several times as much CPU time as a small script.
 */
import type { Clock, Timer } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { ShellProcess } from './shell-process.ts';

/** The period in which runs are counted, and after which an unused shell ends. */
const periodMs = 10_000;
const idleShellsMax = 16;

interface IdleShell {
  readonly kind: string;
  readonly shell: ShellProcess;
  readonly timer: Timer;
}

export class ShellPool {
  readonly #clock: Clock;
  readonly #runsMin: number;
  readonly #idle: IdleShell[] = [];
  readonly #runTimesMs: number[] = [];

  /** Scripts are frequent from `runsMin` runs in 10 s. One check with an interval of 1 s stays below that. */
  constructor({ runsMin = 15, clock = hostClock() }: { runsMin?: number; clock?: Clock } = {}) {
    this.#runsMin = runsMin;
    this.#clock = clock;
  }

  /** Counts the start of a script, and returns whether scripts are frequent. */
  countRun(): boolean {
    const nowMs = this.#clock.nowMs();
    const times = this.#runTimesMs;
    times.push(nowMs);
    while (times.length > this.#runsMin || times[0]! < nowMs - periodMs) times.shift();
    return times.length >= this.#runsMin;
  }

  /** Removes and returns the shell of this kind that was used last, so that surplus shells expire. */
  take(kind: string): ShellProcess | undefined {
    const idle = this.#idle.findLast((each) => each.kind === kind);
    return idle && this.#remove(idle);
  }

  /** Returns false if the pool is full. The caller must then close the shell. */
  keep(kind: string, shell: ShellProcess): boolean {
    if (this.#idle.length >= idleShellsMax) return false;
    const timer = this.#clock.after(periodMs, () => void this.#remove(idle).close());
    const idle: IdleShell = { kind, shell, timer };
    this.#idle.push(idle);
    return true;
  }

  /** Ends all idle shells. */
  async clear(): Promise<void> {
    await Promise.all([...this.#idle].map((idle) => this.#remove(idle).close()));
  }

  #remove(idle: IdleShell): ShellProcess {
    this.#idle.splice(this.#idle.indexOf(idle), 1);
    idle.timer.cancel();
    return idle.shell;
  }
}
