/**
 * Runs the command of a cron job so that signals act on the job as they would without rollcall.
 *
 * The job stays in the caller's process group. Ctrl-C, `timeout` and systemd therefore signal the job
 * directly, and only a signal for this process alone must be forwarded. Node.js cannot tell the two cases
 * apart. So a small shell, the relay, runs in the same group, and forwards a signal only if the relay has not
 * received that signal too.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import type { Duplex } from 'node:stream';
import { hasOtherGroup } from '../lock/process-table.ts';
import { exitStatusOf, parentShellArgs, requireProgram, statusOfSignal } from '../parent-shell.ts';

/** The environment for small programs of the system. The PATH of a crontab may lack their folders. */
export const helperEnv = { PATH: `/usr/bin:/bin:${process.env.PATH ?? '/usr/local/bin'}` };

const forwardedNames = ['HUP', 'INT', 'QUIT', 'ABRT', 'USR1', 'USR2', 'ALRM', 'TERM', 'WINCH'] as const;
/**
 * How long a signal waits before it is forwarded. systemd signals the processes of a service one after the
 * other.
 */
const forwardAfterMs = 100;

/**
 * Reads the job's pid, and then names of signals. The end of the input means that rollcall got SIGKILL, so
 * the job gets SIGKILL too.
 */
const relayScript = `
for name; do trap "got_$name=1 interrupted=1" "$name"; done
echo ready
while interrupted=; read -r line || [ -n "$interrupted" ]; do
  case $line in
    [0-9]*) job=$line ;;
    ?*) eval "got=\\$got_$line got_$line="; [ -n "$got" ] || kill -s "$line" "$job" ;;
  esac
done
kill -s KILL "$job"
`;

/**
 * Writes its pid to descriptor 3, because Node.js knows only the pid of the job's parent shell. It replaces
 * itself with the job when it gets an answer, which means that the relay has the pid. A job that started
 * earlier could outlive a SIGKILL for rollcall.
 */
const tellPid = [
  '/bin/sh',
  '-c',
  `echo $$ >&3; (read -r _) <&3 || exit; ${requireProgram}; exec "$@" 3>&-`,
  'rollcall',
];

export interface JobEnd {
  /**
   * As in a shell: the exit code, 128 plus the number of a signal, or 126 or 127 for a program that cannot be
   * started.
   */
  readonly status: number;
  /** The signal that `status` stands for, if this process has received that signal too. */
  readonly signal?: NodeJS.Signals;
  /** Why the job's parent shell could not be started. */
  readonly error?: string;
}

/**
 * Runs the job with the descriptors `outputs` as its standard output and standard error, and calls `onStart`
 * as soon as it runs. Never rejects. The forwarded signals no longer end this process.
 */
export async function runJob(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  outputs: readonly [number, number],
  onStart: () => void,
): Promise<JobEnd> {
  const relay = await startRelay();
  let pid: number | undefined;
  try {
    const received = forwardSignals(relay, () => pid);
    const shell = spawn('/bin/sh', parentShellArgs([...tellPid, ...argv]), {
      env,
      stdio: [0, ...outputs, 'pipe'],
    });
    const channel = shell.stdio?.[3] as Duplex | undefined;
    // The answer fails if a signal has ended the job meanwhile. The exit status reports that.
    channel?.on('error', () => {});
    channel?.once('data', (line) => {
      pid = Number(String(line));
      const letStart = (): void => {
        channel.write('\n');
        onStart();
      };
      if (relay.stdin) relay.stdin.write(line, letStart);
      else letStart();
    });
    const status = await exitStatusOf(shell);
    channel?.destroy();
    const signal = [...received].find((name) => statusOfSignal(name) === status);
    return signal ? { status, signal } : { status };
  } catch (error) {
    return { status: 126, error: `${argv[0]}: cannot be started (${(error as NodeJS.ErrnoException).code})` };
  } finally {
    pid = undefined;
    relay.kill('SIGKILL');
  }
}

/**
 * `runningPid` returns undefined while there is no job. Returns a set to which each received signal is added.
 */
function forwardSignals(
  relay: ChildProcess,
  runningPid: () => number | undefined,
): ReadonlySet<NodeJS.Signals> {
  const received = new Set<NodeJS.Signals>();
  for (const name of forwardedNames) {
    let isWaiting = false;
    const forward = () => {
      const pid = runningPid();
      // On a busy host, the job may not have told its pid yet.
      if (pid === undefined) return void setTimeout(forward, forwardAfterMs);
      isWaiting = false;
      try {
        if (relay.stdin?.writable && !hasOtherGroup(pid)) relay.stdin.write(`${name}\n`);
        else process.kill(pid, `SIG${name}`);
      } catch {
        // The job has just ended, or has become another user.
      }
    };
    process.on(`SIG${name}`, () => {
      if (!isWaiting) setTimeout(forward, forwardAfterMs);
      isWaiting = true;
      received.add(`SIG${name}`);
    });
  }
  return received;
}

/**
 * Resolves when the relay is ready or has failed. Without a relay, this process forwards every signal itself.
 */
function startRelay(): Promise<ChildProcess> {
  return new Promise((resolve) => {
    const relay = spawn('/bin/sh', ['-c', relayScript, 'signal-relay', ...forwardedNames], {
      stdio: ['pipe', 'pipe', 'ignore'],
      env: helperEnv,
    });
    const done = () => resolve(relay);
    relay.on('error', done).on('exit', done);
    relay.stdin?.on('error', () => {});
    relay.stdout?.once('data', done);
  });
}

/**
 * Ends this process at once, with the signal if there is one. A shell stops its loop after Ctrl-C only if the
 * command died of SIGINT.
 */
export function endLike({ status, signal }: JobEnd): never {
  if (signal !== undefined) {
    // A core dump of this process would replace that of the job.
    spawnSync('prlimit', [`--pid=${process.pid}`, '--core=0'], { env: helperEnv, stdio: 'ignore' });
    // Removing the last listener restores the default action.
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  }
  process.exit(status);
}
