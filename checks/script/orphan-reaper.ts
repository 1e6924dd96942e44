/**
 * Kills processes that left the process group of their script run, for example with `setsid`. They are found by a variable that
 * every process inherits from its run and, on hosts with cgroup v2, by the agent's control group:
 *
 * | variable in the environment | in the control group | |
 * | --- | --- | --- |
 * | yes | yes or no | killed when its run is over |
 * | no | yes | killed when all runs are over that were active when it was first seen |
 * | no | no | not found |
 */
import type { ControlGroup, ScriptProcess, ScriptProcesses } from '../../proto/check-host.ts';
import type { Clock, Random, Timer } from '../../proto/host.ts';

/** Environment variable whose value names the run. */
export const runVariable = 'ROLLCALL_RUN';
/** Time between the end of a run and the next scan. */
const scanDelayMs = 10_000;
/** A program that forks faster than it is found needs several scans in a row. */
const roundsMax = 10;
/** Program names that were reported, so that each is reported once. */
const reportedMax = 1_000;

export interface OrphanReaperOptions {
  readonly processes: ScriptProcesses;
  readonly group: ControlGroup;
  readonly clock: Clock;
  readonly random: Random;
  /** Identifies this agent over restarts, so that it finds what its runs left behind before a crash. */
  readonly owner: string;
  /**
   * Reports a process without the variable, and whether it could be killed. Called once for each program name, because a
   * script may leave one behind with every run.
   */
  readonly onUnmarkedOrphan?: (process: ScriptProcess, killed: boolean) => void;
}

export class OrphanReaper {
  readonly #options: OrphanReaperOptions;
  readonly #instance: string;
  readonly #activeRuns = new Set<string>();
  readonly #reported = new Set<string>();
  /** Processes without the variable, with the runs that may have started them. */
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

  /** Returns the value of `runVariable` for a new run. Call `endRun` with it in any case. */
  async startRun(): Promise<string> {
    await this.#options.group.enter();
    const run = `${this.#options.owner}:${this.#instance}:${++this.#runs}`;
    this.#activeRuns.add(run);
    return run;
  }

  /** `scanNow`: the run has probably left processes behind. Otherwise one later scan serves many runs. */
  async endRun(run: string, scanNow: boolean): Promise<void> {
    this.#activeRuns.delete(run);
    if (scanNow) await this.killOrphans();
    else if (!this.#stopped) {
      this.#timer ??= this.#options.clock.after(scanDelayMs, () => void this.killOrphans());
    }
  }

  /** Kills what is left of runs that are over, also of runs before a restart of the agent. */
  killOrphans(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = null;
    if (this.#scan === null) {
      this.#scan = this.#scanAndKill().finally(() => {
        this.#scan = null;
      });
      return this.#scan;
    }
    // The active scan may have missed a process that has become an orphan just now.
    this.#nextScan ??= this.#scan.then(() => {
      this.#nextScan = null;
      return this.killOrphans();
    });
    return this.#nextScan;
  }

  /** Call it when all runs have ended. */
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

/** The kernel reuses process ids, so the id alone is not enough. */
function idOf({ pid, startTicks }: ScriptProcess): string {
  return `${pid}@${startTicks}`;
}
