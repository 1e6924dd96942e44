/**
 * Keeps parent shells for later programs while programs are frequent. To start a shell, Node.js forks the whole
 * agent, which takes several times as much CPU time as a small script.
 */
import type { Clock, SpawnRequest, Timer } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { ShellProcess } from './shell-process.ts';

/** The period in which runs are counted, and after which an unused shell ends. */
const periodMs = 10_000;
const idleShellsMax = 16;
/**
 * System tools are frequent from this many runs in 10 s, such as the pings of 15 devices every 30 s. The default
 * checks stay below that.
 */
const toolRunsMin = 5;
/**
 * Further system tools run without a shell. A shell adds two processes, and hundreds of pings can wait at once.
 */
const toolsInShellsMax = 32;

interface IdleShell {
  readonly kind: string;
  readonly shell: ShellProcess;
  readonly timer: Timer;
}

export class ShellPool {
  readonly #clock: Clock;
  readonly #runsMin: number;
  readonly #idle: IdleShell[] = [];
  readonly #scriptTimesMs: number[] = [];
  readonly #toolTimesMs: number[] = [];
  #toolsInShells = 0;

  /** Scripts are frequent from `runsMin` runs in 10 s. One check with an interval of 1 s stays below that. */
  constructor({ runsMin = 15, clock = hostClock() }: { runsMin?: number; clock?: Clock } = {}) {
    this.#runsMin = runsMin;
    this.#clock = clock;
  }

  /** Calls `run` if the program should run in a shared shell, and otherwise resolves with null. */
  async share<Result>(
    { isSystemTool, input }: Pick<SpawnRequest, 'isSystemTool' | 'input'>,
    run: () => Promise<Result>,
  ): Promise<Result | null> {
    if (input !== undefined) return null;
    if (!isSystemTool) return this.#countRun(this.#scriptTimesMs, this.#runsMin) ? run() : null;
    if (!this.#countRun(this.#toolTimesMs, toolRunsMin) || this.#toolsInShells >= toolsInShellsMax)
      return null;
    this.#toolsInShells++;
    return run().finally(() => this.#toolsInShells--);
  }

  /** Adds a run to `timesMs`, and returns whether the period has had `runsMin` runs. */
  #countRun(timesMs: number[], runsMin: number): boolean {
    const nowMs = this.#clock.nowMs();
    timesMs.push(nowMs);
    while (timesMs.length > runsMin || timesMs[0]! < nowMs - periodMs) timesMs.shift();
    return timesMs.length >= runsMin;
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
