/**
 * Runs each program in its own process group, and returns even if the program hangs. After the timeout, the
 * group receives SIGTERM and later SIGKILL. Processes that are still in the group when the program ends are
 * killed. `checks/script/orphan-reaper.ts` finds processes that have left the group.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { type EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import os from 'node:os';
import { posix } from 'node:path';
import type { Duplex, Readable } from 'node:stream';
import type { Spawner, SpawnLimits, SpawnRequest, SpawnResult, Timer } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import { LightAbortController } from '../../../proto/runtime/tasks/light-abort.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';
import { OutputBuffer, textOf } from '../../output-buffer.ts';
import { defaultPath, interpreterOf } from '../../script/verify-program.ts';
import { orNullAfter } from '../../types/timeout.ts';
import { firstLine, isDirectlyAccessible } from '../path-access.ts';
import { type Command, resultOfScript, scriptShell, shellKeeps } from './script-shell.ts';
import { type Started, startProcess } from './start-process.ts';

/** Loads execa when the first script runs, to save memory in agents without script checks. */
const loadExeca = lazyImport(() => import('execa'));
/** Time to read the rest of the output after the program has ended. */
const drainMs = 200;
/**
 * How long the spawner waits for a process to end after SIGKILL. A process that takes longer is stuck in the
 * kernel.
 */
const killTimeoutMs = 5_000;
/** Maximum time to wait for killed processes to disappear. */
const disappearMsMax = 100;
const disappearStepMs = 2;
/** Maximum delay between SIGTERM and SIGKILL when a run is aborted, for example because the agent stops. */
const killAfterAbortMsMax = 1_000;
/**
 * Rate limit for reading a program's output: `windowBytesMax` per `windowMs`. Without it, a program that
 * writes very fast would block the agent.
 */
const windowMs = 16;
const windowBytesMax = 1_048_576;
const shellOutputBytesMax = 64;

const clock = hostClock({ keepAlive: true });

export function hostSpawner(): Spawner {
  return { run };
}

async function run(request: SpawnRequest): Promise<SpawnResult> {
  // Loading execa can fail when the agent is out of file descriptors.
  const start = request.isSystemTool ? startWithNode : await loadExecaStart().catch((error: Error) => error);
  if (start instanceof Error) return notStarted(start, 0);
  const mayHang = request.mayHang ?? (await startMayHang(request).catch(() => true));
  const startedAtMs = performance.now();
  const output = new OutputBuffer(request.outputBytesMax);
  // System tools run on every host and use no real-time signals, so they do without the extra process.
  const hasParentShell = !request.isSystemTool && shellKeeps(request.env);
  const shellOutput = hasParentShell ? new OutputBuffer(shellOutputBytesMax) : null;
  const { argv, env } = commandOf(request, mayHang, hasParentShell);
  const [program, ...args] = argv;
  const options = {
    ...(request.cwd === undefined || mayHang ? {} : { cwd: request.cwd }),
    ...(request.uid === undefined ? {} : { uid: request.uid }),
    ...(request.gid === undefined ? {} : { gid: request.gid }),
    env,
    detached: true,
  };
  const { child, error } = await start(program!, args, options, request.input);
  if (child === null) return notStarted(error, performance.now() - startedAtMs);

  const group = new ProcessGroup(child.pid);
  if (request.nice !== undefined && request.nice !== 0) group.setPriority(request.nice);
  const pipes = [new OutputPipe(child.stdout, output), new OutputPipe(child.stderr, shellOutput ?? output)];
  const { stopAtOutput } = request;
  if (stopAtOutput !== undefined) {
    child.stdout.on('data', () => {
      if (stopAtOutput.test(textOf(output.bytes()))) group.signal('SIGKILL');
    });
  }
  const exited = new Promise<Exit>((resolve) => {
    child.once('exit', (exitCode, signal) => resolve({ exitCode, signal }));
  });
  const limit = limitTime(request, group);
  // The shell waits for this line before it starts the script.
  if (hasParentShell) (child.stderr as Duplex).write('\n');
  const exit = await Promise.race([exited, limit.killFailed]);
  limit.stop();
  const durationMs = performance.now() - startedAtMs;
  const leftInGroup = group.signal('SIGKILL');
  const closed = await Promise.all(pipes.map((pipe) => pipe.close()));
  if (leftInGroup) await group.disappear();
  const result = {
    ...exit,
    timedOut: limit.timedOut(),
    durationMs,
    output: output.bytes(),
    outputBytes: output.totalBytes,
    leftProcesses: leftInGroup || closed.includes(false),
  };
  // The child process and its pipes refer to the buffer, and often stay in the heap until a full garbage
  // collection, which an idle agent runs only every few hours.
  output.clear();
  return shellOutput === null ? result : resultOfScript(result, shellOutput.totalBytes > 0);
}

type Child = Pick<ChildProcessByStdio<null, Readable, Readable>, 'stdout' | 'stderr'> &
  Pick<EventEmitter, 'once'>;

/**
 * Starts a process with pipes for its output. Resolves with the reason if the process could not be started.
 */
type Start = (
  program: string,
  args: readonly string[],
  options: Pick<SpawnRequest, 'cwd' | 'uid' | 'gid' | 'env'> & { readonly detached: boolean },
  input: string | undefined,
) => Promise<Started<Child>>;

/** Returns the function that starts the scripts of users. */
async function loadExecaStart(): Promise<Start> {
  const { execa } = await loadExeca();
  return (program, args, options, input) =>
    startProcess(() =>
      execa(program, args, {
        ...options,
        ...(input === undefined ? { stdin: 'ignore' as const } : { input }),
        extendEnv: false,
        cleanup: false,
        buffer: false,
        reject: false,
      }),
    );
}

/**
 * Starts a system tool without execa. The packages run `systemctl` on every host, and execa would add about
 * 3 MiB to each of these agents.
 */
const startWithNode: Start = async (program, args, options) => {
  try {
    const child = spawn(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    if (child.pid !== undefined) return { child: child as typeof child & { pid: number }, error: null };
    // Node.js reports common errors, such as a missing program, as an event, and throws the others.
    const [error] = await once(child, 'error');
    return { child: null, error };
  } catch (error) {
    return { child: null, error: error as Error };
  }
};

type Exit = Pick<SpawnResult, 'exitCode' | 'signal'>;

/**
 * A POSIX process group. Its id is the pid of its first process, and it exists as long as it has any member.
 */
class ProcessGroup {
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
   * Waits until the killed processes of the group have disappeared. The wait is limited, because zombies may
   * never be reaped.
   */
  async disappear(): Promise<void> {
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

/** Reads stdout or stderr at a limited rate. */
class OutputPipe {
  readonly #stream: Readable;
  readonly #ended: Promise<boolean>;
  #windowStartMs = 0;
  #windowBytes = 0;
  #pause: NodeJS.Timeout | null = null;
  #closing = false;

  constructor(stream: Readable, output: OutputBuffer) {
    this.#stream = stream;
    this.#ended = new Promise((resolve) => {
      for (const event of ['close', 'end', 'error']) stream.once(event, () => resolve(true));
    });
    stream.on('data', (chunk: Uint8Array) => {
      output.push(chunk);
      this.#limitRate(chunk.length);
    });
  }

  #limitRate(bytes: number): void {
    const nowMs = performance.now();
    if (nowMs - this.#windowStartMs >= windowMs) {
      this.#windowStartMs = nowMs;
      this.#windowBytes = 0;
    }
    this.#windowBytes += bytes;
    if (this.#windowBytes < windowBytesMax || this.#pause !== null || this.#closing) return;
    this.#stream.pause();
    this.#pause = setTimeout(() => {
      this.#pause = null;
      this.#stream.resume();
    }, windowMs);
  }

  /**
   * Reads the remaining output and closes the pipe. Returns false if another process still has the pipe open.
   */
  async close(): Promise<boolean> {
    this.#closing = true;
    if (this.#pause !== null) clearTimeout(this.#pause);
    this.#stream.resume();
    const closed = (await orNullAfter(clock, drainMs, this.#ended)) ?? false;
    this.#stream.destroy();
    return closed;
  }
}

interface TimeLimit {
  /** Resolves when the process did not even end after SIGKILL. */
  readonly killFailed: Promise<Exit>;
  timedOut(): boolean;
  stop(): void;
}

/** Sends SIGTERM after the timeout or when the request is aborted, and SIGKILL some time later. */
function limitTime(request: SpawnRequest, group: ProcessGroup): TimeLimit {
  let reason: 'timeout' | 'abort' | null = null;
  let timer: Timer | undefined;
  let onKillFailed: (exit: Exit) => void = () => {};
  const killFailed = new Promise<Exit>((resolve) => {
    onKillFailed = resolve;
  });
  const kill = () => {
    group.signalWithChildren('SIGKILL');
    timer = afterRunning(clock, killTimeoutMs, () => onKillFailed({ exitCode: null, signal: 'SIGKILL' }));
  };
  const terminate = (why: 'timeout' | 'abort', killAfterMs: number) => {
    if (reason !== null) return;
    reason = why;
    timer?.cancel();
    group.signalWithChildren('SIGTERM');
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

/**
 * Whether the program, its interpreter or its working directory is on a file system that may hang. Node.js
 * blocks its main thread until a new process has changed to its directory and loaded its program.
 */
async function startMayHang({ argv, cwd = '.', env }: SpawnRequest): Promise<boolean> {
  // With one signal, the calls share one reading of the mounts.
  const { signal } = new LightAbortController();
  if (!(await isDirectlyAccessible(cwd, signal))) return true;
  const name = argv[0]!;
  for (const folder of name.includes('/') ? ['.'] : (env.PATH ?? defaultPath).split(':')) {
    const program = posix.resolve(cwd, folder, name);
    if (!(await isDirectlyAccessible(program, signal))) return true;
    const line = await firstLine.direct(program).catch(() => '');
    const interpreter = interpreterOf(line);
    if (interpreter !== undefined && !(await isDirectlyAccessible(interpreter, signal))) return true;
  }
  return false;
}

/**
 * Wraps the command in a shell where that is needed: to set resource limits, which Node.js cannot do itself,
 * or so that the shell and not the agent waits for a file system that may hang. Without `hasParentShell`, the
 * shell then replaces itself with the program.
 */
function commandOf(
  { argv, cwd = '.', limits, env }: SpawnRequest,
  mayHang: boolean,
  hasParentShell: boolean,
): Command {
  const commands = limits === undefined ? [] : ulimitCommands(limits);
  // A failed `cd` ends with 126, "cannot execute". In some shells its own exit code is 1, which would be a
  // warning.
  if (mayHang) commands.push('{ cd -P -- "$1" || exit 126; }', 'shift');
  if (commands.length === 0 && !hasParentShell) return { argv, env };
  const start = [...commands, 'exec "$@"'].join(' && ');
  const args = mayHang ? [cwd, ...argv] : argv;
  if (hasParentShell) return scriptShell(start, { argv: args, env });
  return { argv: ['/bin/sh', '-c', start, 'sh', ...args], env };
}

/** `ulimit` counts memory in KiB and the size of files in blocks of 512 bytes. */
function ulimitCommands({ memoryBytes, openFiles, fileBytes, cpuSeconds }: SpawnLimits): string[] {
  const commands: string[] = [];
  if (memoryBytes !== null) commands.push(`ulimit -v ${Math.ceil(memoryBytes / 1_024)}`);
  if (openFiles !== null) commands.push(`ulimit -n ${openFiles}`);
  if (fileBytes !== null) commands.push(`ulimit -f ${Math.ceil(fileBytes / 512)}`);
  if (cpuSeconds !== null) commands.push(`ulimit -t ${cpuSeconds}`);
  return commands;
}

function notStarted(error: NodeJS.ErrnoException, durationMs: number): SpawnResult {
  return {
    exitCode: null,
    signal: null,
    startError: error.code ?? error.message,
    timedOut: false,
    durationMs,
    output: new Uint8Array(),
    outputBytes: 0,
  };
}
