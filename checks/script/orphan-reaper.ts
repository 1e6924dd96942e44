/**
 * Kills processes that left the process group of their script run, for example with `setsid`. They are found
 * by a variable that every process inherits from its run and, on hosts with cgroup v2, by the agent's control
 * group:
 *
 * | variable in the environment | in the control group | |
 * | --- | --- | --- |
 * | yes | yes or no | killed when its run is over |
 * | no | yes | killed when all runs are over that were active when it was first seen |
 * | no | no | not found |
 */
import type { ControlGroup, ScriptProcess, ScriptProcesses } from '../../proto/runtime/check-host.ts';
import type { Clock, Random, Timer } from '../../proto/runtime/host.ts';

/**
 * Name of the environment variable that identifies a script run. Every process that the script starts
 * inherits it.
 */
export const runVariable = 'ROLLCALL_RUN';
/** Time between the end of a run and the next scan. */
const scanDelayMs = 10_000;
/**
 * Maximum number of scans in a row for processes to kill. One scan is not enough if a program forks again
 * before it is killed.
 */
const roundsMax = 10;
/**
 * Maximum number of program names that are remembered in order to call `onUnmarkedOrphan` only once per name.
 */
const reportedMax = 1_000;

export interface OrphanReaperOptions {
  readonly processes: ScriptProcesses;
  readonly group: ControlGroup;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * A string that identifies this agent across restarts, so that the agent also finds the processes that its
   * scripts left behind before a crash.
   */
  readonly owner: string;
  /**
   * Called for a process that a script has left behind and that lacks the `ROLLCALL_RUN` environment
   * variable. It is called only once per program name, because a script may leave such a process behind on
   * every run.
   */
  readonly onUnmarkedOrphan?: (process: ScriptProcess, killed: boolean) => void;
}

export class OrphanReaper {
  readonly #options: OrphanReaperOptions;
  readonly #instance: string;
  readonly #activeRuns = new Set<string>();
  readonly #reported = new Set<string>();
  /**
   * Processes that lack the `ROLLCALL_RUN` environment variable, each with the script runs that were active
   * when the process was first seen. Any of these runs may have started the process.
   */
  #unmarked = new Map<string, ReadonlySet<string>>();
  #runs = 0;
  #killed = 0;
  #scan: Promise<void> | null = null;
  #nextScan: Promise<void> | null = null;
  #timer: Timer | null = null;
  #stopped = false;

  constructor(options: OrphanReaperOptions) {
    this.#options = options;
    this.#instance = Buffer.from(options.random.bytes(6)).toString('hex');
  }

  /** Number of processes killed since the start of the agent. */
  get killed(): number {
    return this.#killed;
  }

  /**
   * Registers a new run and returns its value for `runVariable`. The caller must always pass that value to
   * `endRun`.
   */
  async startRun(): Promise<string> {
    await this.#options.group.enter();
    const run = `${this.#options.owner}:${this.#instance}:${++this.#runs}`;
    this.#activeRuns.add(run);
    return run;
  }

  /**
   * Marks a run as ended. Pass `scanNow` if the run has probably left processes behind. Otherwise the scan
   * for orphans is delayed, so that one scan covers many runs. If `mayStartDaemons` is false, as for
   * `systemctl`, the run needs no scan of its own, which saves reading the environment of every process of
   * the host.
   */
  async endRun(run: string, scanNow: boolean, mayStartDaemons = true): Promise<void> {
    this.#activeRuns.delete(run);
    if (scanNow) await this.killOrphans();
    else if (!this.#stopped && (mayStartDaemons || this.#unmarked.size > 0)) {
      this.#timer ??= this.#options.clock.after(scanDelayMs, () => void this.killOrphans());
    }
  }

  /**
   * Kills the processes that finished runs have left behind, including runs from before a restart of the
   * agent.
   */
  killOrphans(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = null;
    if (this.#scan === null) {
      this.#scan = this.#scanAndKill().finally(() => {
        this.#scan = null;
      });
      return this.#scan;
    }
    // Queue a second scan, because the scan in progress may have missed a process that has only just become
    // an orphan.
    this.#nextScan ??= this.#scan.then(() => {
      this.#nextScan = null;
      return this.killOrphans();
    });
    return this.#nextScan;
  }

  /** Kills the remaining orphans and leaves the control group. Call it after all runs have ended. */
  async stop(): Promise<void> {
    this.#stopped = true;
    if (this.#runs > 0) await this.killOrphans();
    await this.#options.group.leave();
  }

  async #scanAndKill(): Promise<void> {
    const { processes, group, owner } = this.#options;
    const killed = new Set<string>();
    for (let round = 0; round < roundsMax; round++) {
      const runsBefore = [...this.#activeRuns];
      const found = await processes.find(`${runVariable}=${owner}:`, await group.members());
      this.#updateUnmarked(found, [...runsBefore, ...this.#activeRuns]);
      const killedNow = found.filter((process) => this.#isOrphan(process) && this.#kill(process));
      if (killedNow.length === 0) break;
      for (const process of killedNow) killed.add(idOf(process));
    }
    this.#killed += killed.size;
  }

  #updateUnmarked(found: readonly ScriptProcess[], activeRuns: readonly string[]): void {
    const before = this.#unmarked;
    this.#unmarked = new Map();
    for (const process of found) {
      const id = idOf(process);
      if (process.run === null) this.#unmarked.set(id, before.get(id) ?? new Set(activeRuns));
    }
  }

  #isOrphan(process: ScriptProcess): boolean {
    const runs = process.run === null ? this.#unmarked.get(idOf(process))! : [process.run];
    return [...runs].every((run) => !this.#activeRuns.has(run));
  }

  #kill(process: ScriptProcess): boolean {
    const killed = this.#options.processes.kill(process);
    if (process.run === null && !this.#reported.has(process.name) && this.#reported.size < reportedMax) {
      this.#reported.add(process.name);
      this.#options.onUnmarkedOrphan?.(process, killed);
    }
    return killed;
  }
}

/** Identifies a process by its pid and start time, because the kernel reuses pids. */
function idOf({ pid, startTicks }: ScriptProcess): string {
  return `${pid}@${startTicks}`;
}
