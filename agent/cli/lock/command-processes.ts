/**
 * Starts the command that `rollcall lock` runs, and sends Unix signals to its processes. The processes get their own
 * process group. Some programs, such as `timeout` and `setsid`, leave that group. On Linux they are still found,
 * through an environment variable that they inherit.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { constants } from 'node:os';
import { hostProcesses } from '../../../checks/host/process/processes.ts';
import { Exit, exitFailed } from '../terminal.ts';
import type { RunningCommand } from './supervise.ts';

/**
 * Watchdog script that kills the user's command if `rollcall lock` itself is killed or frozen. From standard input it
 * reads the id of the command's process group, and then one delay for each call of `killAfter`. The end of the input
 * means that `rollcall lock` was killed. It is a shell script because a shell needs less memory than Node.js and
 * survives `killall node`.
 */
const watchdogScript = `
marker=$1 stop_timeout=$2
read -r group || exit
kill_all() {
  kill -KILL "-$group"
  for pid in $(grep -ls "$marker" /proc/[0-9]*/environ | cut -d/ -f3); do kill -KILL "$pid"; done
}
while read -r seconds; do
  [ -z "$timer" ] || { kill "$timer"; wait "$timer"; }
  { trap 'kill $!; wait; exit' TERM; sleep "$seconds" & wait $! && kill_all; } &
  timer=$!
done
kill -TERM "-$group"
sleep "$stop_timeout"
kill_all
kill -KILL 0
`;

/** Returns the exit status for a process ended by a signal: 128 plus the signal's number, as in shells. */
export function statusOfSignal(name: NodeJS.Signals): number {
  return 128 + constants.signals[name];
}

export class CommandProcesses implements RunningCommand {
  /** Resolves with the command's exit status. Rejects with `Exit` if the program cannot be started. */
  readonly exited: Promise<number>;
  readonly #marker = `ROLLCALL_LOCK_RUN_${randomBytes(8).toString('hex')}`;
  readonly #processes = hostProcesses();
  readonly #watchdog: ChildProcess;
  readonly #child: ChildProcess;
  #isKilled = false;

  /** Starts the watchdog and then the command. Throws `Exit` if the watchdog cannot be started. */
  constructor([program = '', ...args]: readonly string[], env: NodeJS.ProcessEnv, stopTimeoutMs: number) {
    const words = ['-c', watchdogScript, 'lock-watchdog', this.#marker, seconds(stopTimeoutMs)];
    this.#watchdog = spawn('/bin/sh', words, {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
      env: { PATH: `${process.env.PATH}:/usr/bin:/bin` },
    }).on('error', () => {});
    if (this.#watchdog.pid === undefined) throw new Exit(exitFailed, 'cannot start /bin/sh as a watchdog');
    this.#watchdog.stdin!.on('error', () => {});
    this.#child = spawn(program, args, {
      detached: true,
      stdio: 'inherit',
      env: { ...env, [this.#marker]: '1' },
    });
    if (this.#child.pid !== undefined) this.#watchdog.stdin!.write(`${this.#child.pid}\n`);
    this.exited = new Promise((resolve, reject) => {
      this.#child.on('exit', (code, signal) => resolve(code ?? statusOfSignal(signal!)));
      this.#child.on('error', ({ code }: NodeJS.ErrnoException) => {
        const [status, reason] =
          code === 'ENOENT' ? [127, 'not found'] : [126, `cannot be started (${code})`];
        reject(new Exit(status, `${program}: ${reason}`));
      });
    });
  }

  async hasProcesses(): Promise<boolean> {
    const found = await this.#processes.find(this.#marker, new Set());
    if (this.#isKilled) for (const each of found) this.#processes.kill(each);
    return found.length > 0;
  }

  signal(name: NodeJS.Signals): void {
    signalGroup(this.#child, name);
    this.#isKilled ||= name === 'SIGKILL';
    if (this.#isKilled) void this.hasProcesses();
  }

  killAfter(delayMs: number): void {
    if (this.#child.pid !== undefined) this.#watchdog.stdin!.write(`${seconds(delayMs)}\n`);
  }

  /** Ends the watchdog. */
  close(): void {
    signalGroup(this.#watchdog, 'SIGKILL');
  }
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(3);
}

function signalGroup({ pid }: ChildProcess, name: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, name);
  } catch {
    // All processes of the group have already exited.
  }
}
