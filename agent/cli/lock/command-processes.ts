/**
 * Starts the command that `rollcall lock` runs, and sends Unix signals to its processes.
 *
 * Without a terminal, the command gets its own process group. With a terminal it stays in the group of the
 * caller, as under `flock`. The reason is that Node.js can create a group only together with a new session,
 * in which `/dev/tty` and job control do not work. On Linux, processes outside the command's own group are
 * found through their parents, and through an environment variable that they inherit.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { hasLinuxProc } from '../../../proto/runtime/linux.ts';
import { exitStatusOf, parentShellArgs } from '../parent-shell.ts';
import { Exit, exitFailed } from '../terminal.ts';
import { type FoundProcess, findProcesses, terminalState } from './process-table.ts';
import type { RunningCommand } from './supervise.ts';

/**
 * Watchdog script that kills the user's command if `rollcall lock` itself is killed or frozen. It is a shell
 * script because a shell needs less memory than Node.js and survives `killall node`.
 *
 * The first line on its standard input is the pid of the command, which is also the id of the command's
 * process group if it has one. Each call of `killAfter` sends another line with the delay, the group or
 * `none`, and the pids that are known to belong to the command. The end of the input means that `rollcall
 * lock` was killed.
 *
 * Details of the script:
 * - If `rollcall lock` is killed before it has sent the pid, the command may run already. The search finds
 *   it.
 * - A timer ends its `sleep` with SIGKILL, because a process that the shell has only just forked can lose a
 *   SIGTERM.
 * - A process outside the group, such as one that `timeout` has started, gets its own SIGTERM.
 * - `kill_all` runs twice, to catch processes that were started during the first run.
 * - `kill_all` kills the known processes before it searches for others. The search reads the environment of
 *   every process on the host, which blocks if that process waits for a file system that hangs.
 */
const watchdogScript = `
marker=$1 stop_timeout=$2
read -r known
group=\${known:-none}
with_descendants() {
  for pid; do echo "$pid"; with_descendants $(cat /proc/"$pid"/task/*/children); done
}
find_all() {
  with_descendants $known $(grep -ls "$marker" /proc/[0-9]*/environ | cut -d/ -f3) | sort -u
}
kill_all() {
  kill -KILL $(with_descendants $known) "-$group"
  kill -KILL $(find_all)
}
while read -r seconds next_group pids; do
  group=$next_group known=$pids
  [ -z "$timer" ] || { kill "$timer"; wait "$timer"; }
  { trap 'kill -KILL $!; wait; exit' TERM; sleep "$seconds" & wait $! && { kill_all; kill_all; }; } &
  timer=$!
done
known=$(find_all)
for pid in $known; do grep -qs ") . [0-9]* $group " /proc/"$pid"/stat || kill -TERM "$pid"; done
kill -TERM "-$group"
sleep "$stop_timeout"
kill_all
kill_all
kill -KILL 0
`;

/**
 * Signals that a terminal sends to all processes of its foreground group: Ctrl-C, Ctrl-\ and a change of its
 * size.
 */
const terminalSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGWINCH'];

export class CommandProcesses implements RunningCommand {
  /** Resolves with the command's exit status. Rejects with `Exit` if its parent shell cannot be started. */
  readonly exited: Promise<number>;
  readonly #marker = `ROLLCALL_LOCK_RUN_${randomBytes(8).toString('hex')}`;
  readonly #watchdog: ChildProcess;
  /** The pid of the command's parent shell, which counts as its main process. */
  readonly #pid: number | undefined;
  /**
   * Whether the command's main process is still running. After its end, its pid may belong to another
   * process.
   */
  #isRunning = true;
  /**
   * The processes of the command that the last search in /proc has found. They are remembered so that they
   * are still recognized after their parent has ended.
   */
  #found: readonly FoundProcess[] = [];
  #lastSearch: Promise<unknown> = Promise.resolve();
  /**
   * Id of the process group that the command has or may create. It is undefined once the main process and the
   * group have ended, because the kernel can then give this number to another program.
   */
  #groupId: number | undefined;
  #isKilled = false;

  /** Starts the watchdog and then the command. Throws `Exit` if the watchdog cannot be started. */
  constructor(argv: readonly string[], env: NodeJS.ProcessEnv, stopTimeoutMs: number) {
    const words = ['-c', watchdogScript, 'lock-watchdog', this.#marker, seconds(stopTimeoutMs)];
    this.#watchdog = spawn('/bin/sh', words, {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
      env: { PATH: `${process.env.PATH}:/usr/bin:/bin` },
    }).on('error', () => {});
    if (this.#watchdog.pid === undefined) throw new Exit(exitFailed, 'cannot start /bin/sh as a watchdog');
    this.#watchdog.stdin!.on('error', () => {});
    const shell = spawn('/bin/sh', parentShellArgs(argv), {
      env: { ...env, [this.#marker]: '1' },
      stdio: 'inherit',
      detached: terminalState() === 'none',
    });
    const { pid } = shell;
    this.#pid = pid;
    this.#groupId = pid;
    if (pid !== undefined) this.#watchdog.stdin!.write(`${pid}\n`);
    this.exited = exitStatusOf(shell)
      .finally(() => {
        this.#isRunning = false;
      })
      .catch(({ code }) => Promise.reject(new Exit(126, `${argv[0]}: cannot be started (${code})`)));
  }

  async processes(): Promise<string[]> {
    let found = await this.#search();
    // Search twice before concluding that no process is left. Processes are recognized by an environment
    // variable, and the environment of a process looks empty for a moment while the process calls `exec`.
    if (found.length === 0) found = await this.#search();
    if (this.#isKilled) for (const { pid } of found) send(pid, 'SIGKILL');
    // Systems other than Linux have no /proc, so there we can only test whether the process group still
    // exists.
    if (!hasLinuxProc && this.#signalGroup(0)) return [`process group ${this.#pid}`];
    return found.map(({ pid, name }) => `${name} (pid ${pid})`);
  }

  signal(name: NodeJS.Signals): void {
    this.#isKilled ||= name === 'SIGKILL';
    // If the command has its own process group, signal that group at once. Signal all other processes only
    // after searching for them, because once the signal has ended a parent, its children can no longer be
    // traced.
    const hasGroup = this.#signalGroup(name);
    void this.#search().then((found) => {
      for (const { pid, groupId } of found) if (!hasGroup || groupId !== this.#pid) send(pid, name);
    });
  }

  /**
   * Passes on a signal that `rollcall lock` has received, unless the terminal has sent it to the command as
   * well.
   */
  forward(name: NodeJS.Signals): void {
    if (!terminalSignals.includes(name) || terminalState() !== 'foreground') this.signal(name);
  }

  killAfter(delayMs: number): void {
    if (this.#pid === undefined) return;
    const pids = this.#isRunning ? [this.#pid] : this.#found.map(({ pid }) => pid);
    this.#watchdog.stdin!.write(`${seconds(delayMs)} ${this.#groupId ?? 'none'} ${pids.join(' ')}\n`);
  }

  /** Ends the watchdog. */
  close(): void {
    send(-this.#watchdog.pid!, 'SIGKILL');
  }

  #signalGroup(name: NodeJS.Signals | 0): boolean {
    return this.#groupId !== undefined && send(-this.#groupId, name);
  }

  /**
   * Searches for the command's processes. Searches run one after the other, so that signals keep their order.
   */
  #search(): Promise<readonly FoundProcess[]> {
    const isKnown = ({ pid, groupId, startTicks }: FoundProcess) =>
      groupId === this.#groupId ||
      (pid === this.#pid && this.#isRunning) ||
      this.#found.some((before) => before.pid === pid && before.startTicks === startTicks);
    const search = this.#lastSearch.then(async () => {
      this.#found = await findProcesses(this.#marker, isKnown);
      if (!this.#isRunning && !this.#signalGroup(0)) this.#groupId = undefined;
      return this.#found;
    });
    this.#lastSearch = search;
    return search;
  }
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(3);
}

/**
 * Sends a signal to a process, or to a process group if `pid` is negative. Returns false if no process
 * received the signal.
 */
function send(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}
