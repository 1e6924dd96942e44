/**
 * Runs each program in its own process group, and returns even if the program hangs. After the timeout, the
 * group receives SIGTERM and later SIGKILL. Processes that are still in the group when the program ends are
 * killed. `checks/script/orphan-reaper.ts` finds processes that have left the group.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { posix } from 'node:path';
import type { Spawner, SpawnLimits, SpawnRequest, SpawnResult } from '../../../proto/runtime/host.ts';
import { lazyImport } from '../../../proto/runtime/lazy-import.ts';
import { LightAbortController } from '../../../proto/runtime/tasks/light-abort.ts';
import { textOf } from '../../output-buffer.ts';
import { defaultPath, interpreterOf, setprivPath } from '../../script/verify-program.ts';
import { firstLine, isDirectlyAccessible } from '../path-access.ts';
import { lastPid, mayHaveOrphansAfter } from './new-orphans.ts';
import { OutputPipe } from './output-pipe.ts';
import { PipePool } from './pipe-pool.ts';
import { type Exit, limitTime, ProcessGroup } from './process-group.ts';
import { ProgramOutput } from './program-output.ts';
import { createInputPipe } from './real-pipe.ts';
import {
  changeFolder,
  ownShellCode,
  sharedShellCode,
  shellKeeps,
  shellName,
  withStartError,
} from './script-shell.ts';
import { ShellPool } from './shell-pool.ts';
import { type ProgramStreams, ShellProcess } from './shell-process.ts';
import { type Started, startProcess } from './start-process.ts';

/** Loads execa when the first script runs, to save memory in agents without script checks. */
const loadExeca = lazyImport(() => import('execa'));

/** Only tests pass `pool`. */
export function hostSpawner(pool = new ShellPool()): Required<Spawner> {
  const pipes = new PipePool();
  return { run: (request) => run(request, pool, pipes), stop: () => pool.clear().then(() => pipes.clear()) };
}

async function run(original: SpawnRequest, pool: ShellPool, pipes: PipePool): Promise<SpawnResult> {
  const mayHang = original.mayHang ?? (await startMayHang(original).catch(() => true));
  const request = { ...original, mayHang };
  if (!shellKeeps(request)) return runWithoutShell(request, pipes);
  const shared = await pool.share(request, () => runInSharedShell(request, pool, pipes));
  // System tools run on every host and use no real-time signals, so they need no shell of their own.
  if (shared === null && request.isSystemTool) return runWithoutShell(request, pipes);
  return withStartError(shared ?? (await runInOwnShell(request, pipes)));
}

/** Returns the buffer for a program's output, which interrupts the program at `stopAtOutput`. */
function outputOf(request: SpawnRequest, group: ProcessGroup): ProgramOutput {
  const output = new ProgramOutput(request);
  const { stopAtOutput } = request;
  if (stopAtOutput === undefined) return output;
  output.all.onPush = () => {
    if (!stopAtOutput.test(textOf(output.all.bytes()))) return;
    output.all.onPush = null;
    // A shared shell outlives this signal.
    group.signal('SIGINT');
  };
  return output;
}

async function runWithoutShell(request: SpawnRequest, pipes: PipePool): Promise<SpawnResult> {
  const steps = setupSteps(request);
  // This shell replaces itself with the program.
  const wrapper = steps.length === 0 ? [] : ['/bin/sh', '-c', `${steps.join(' && ')} && exec "$@"`, 'sh'];
  const { child, error, streams } = await startWithPipes(
    request,
    pipes,
    ({ input, output, errors = output }) =>
      start([...wrapper, ...request.argv], request, { stdio: [input, output, errors] }),
  );
  if (child === null) return notStarted(error);
  const stdin = streams.input ?? child.stdin;
  stdin?.on('error', () => {}).end(request.input ?? '');
  const group = new ProcessGroup(child.pid);
  const output = outputOf(request, group);
  const outputs = [streams.output ?? child.stdout, streams.errors ?? child.stderr].flatMap((stream, at) =>
    stream ? new OutputPipe(stream, output.sinks[at]!) : [],
  );
  const exited = new Promise<Exit>((resolve) => {
    child.once('exit', (exitCode, signal) => resolve({ exitCode, signal }));
  });
  const end = await waitForEnd(request, group, exited, performance.now());
  stdin?.destroy();
  return resultOf(end, output, await group.cleanUp(outputs, hasExited(end)));
}

async function runInOwnShell(request: SpawnRequest, pipes: PipePool): Promise<SpawnResult> {
  const shell = await startShell(request, pipes);
  if (shell instanceof Error) return notStarted(shell);
  const output = new ProgramOutput(request);
  const startedAtMs = performance.now();
  const { exited } = await shell.run(ownShellCode(request, setupSteps(request)), output);
  const end = await waitForEnd(request, shell.group, exited, startedAtMs);
  return resultOf(end, output, await shell.close(hasExited(end)));
}

/**
 * Returns null if the script was not started, for example because the shell is dead or hangs, or cannot change
 * to the script's folder.
 */
async function runInSharedShell(
  request: SpawnRequest,
  pool: ShellPool,
  pipes: PipePool,
): Promise<SpawnResult | null> {
  // A system tool leaves no process behind, and does not change its output.
  const isTool = request.isSystemTool === true;
  const pidBefore = isTool ? 0 : lastPid();
  if (pidBefore === null) return null;
  // A shell cannot change these for its child. The shell of a system tool has a socket for the output.
  const kind = `${request.uid}:${request.gid}:${request.groups}:${request.nice}:${isTool}:${request.separatesStreams}`;
  const shell = pool.take(kind) ?? (await startSharedShell(request, pipes));
  if (shell instanceof Error) return null;
  const output = outputOf(request, shell.group);
  const startedAtMs = performance.now();
  const { hasStarted, exited } = await shell.run(sharedShellCode(request, setupSteps(request)), output);
  if (!hasStarted) {
    await shell.kill();
    return null;
  }
  const end = await waitForEnd(request, shell.group, exited, startedAtMs);
  // SIGKILL for a process that the script has left behind also ends the shell, which is in the same group.
  const isClean = isTool || (hasExited(end) && !mayHaveOrphansAfter(pidBefore));
  const isKept = isClean && (await shell.finishRun()) && pool.keep(kind, shell);
  return resultOf(end, output, !isKept && (await shell.close(hasExited(end))));
}

type End = Exit & Pick<SpawnResult, 'timedOut' | 'durationMs'>;

function hasExited({ exitCode, timedOut }: End): boolean {
  return exitCode !== null && !timedOut;
}

async function waitForEnd(
  request: SpawnRequest,
  group: ProcessGroup,
  exited: Promise<Exit>,
  startedAtMs: number,
): Promise<End> {
  const limit = limitTime(request, group);
  const exit = await Promise.race([exited, limit.killFailed]);
  limit.stop();
  return { ...exit, timedOut: limit.timedOut(), durationMs: performance.now() - startedAtMs };
}

function resultOf(end: End, output: ProgramOutput, leftProcesses: boolean): SpawnResult {
  return { ...output.take(), leftProcesses, ...end };
}

async function startShell(request: SpawnRequest, pipes: PipePool): Promise<ShellProcess | Error> {
  const { child, error, streams } = await startWithPipes(request, pipes, (ends) => startSh(request, ends));
  return child === null ? error : new ShellProcess(child, request.input, streams);
}

async function startSharedShell(first: SpawnRequest, pipes: PipePool): Promise<ShellProcess | Error> {
  const request = { ...first, cwd: '/', mayHang: false, env: {} };
  if (request.isSystemTool) return startShell(request, pipes);
  const output = await pipes.borrow(request.uid);
  const errors = request.separatesStreams ? await pipes.borrow(request.uid) : undefined;
  const shared = [output, errors].flatMap((pipe) => pipe ?? []);
  const { child, error }: Started =
    output === null || errors === null
      ? { child: null, error: new Error('no pipe can be created') }
      : await startSh(request, { input: 'ignore', output: output.reader, errors: errors?.reader });
  if (child === null) for (const pipe of shared) pipe.release(true);
  return child === null ? error : new ShellProcess(child, undefined, { shared });
}

function startSh(request: SpawnRequest, { input, output, errors = 'ignore' }: ProgramEnds): Promise<Started> {
  const stdio: Stdio[] = ['pipe', output, 'pipe', input, 'ignore', errors];
  return start(['/bin/sh', '-s'], request, { argv0: shellName, stdio });
}

/** A file descriptor, or a socket that Node.js creates (`pipe`), or nothing. */
type Stdio = number | 'pipe' | 'ignore';

interface ProgramEnds {
  readonly input: Stdio;
  readonly output: Stdio;
  /** Undefined if standard error shares `output`. */
  readonly errors: Stdio | undefined;
}

/**
 * Calls `startWith` with the program's ends of real pipes, and adds the agent's ends to its result. A system
 * tool gets sockets, and so does any program for which no pipe can be created.
 */
async function startWithPipes(
  request: SpawnRequest,
  pipes: PipePool,
  startWith: (ends: ProgramEnds) => Promise<Started>,
): Promise<Started & { streams: ProgramStreams }> {
  const hasInput = request.input !== undefined;
  const input = hasInput ? await createInputPipe() : null;
  const output = request.isSystemTool ? null : await pipes.take(request.uid);
  const errors = request.separatesStreams ? await pipes.take(request.uid) : null;
  const started = await startWith({
    input: input?.descriptor ?? (hasInput ? 'pipe' : 'ignore'),
    output: output?.descriptor ?? 'pipe',
    errors: errors?.descriptor ?? (request.separatesStreams ? 'pipe' : undefined),
  });
  for (const pipe of [input, output, errors]) if (pipe !== null) closeSync(pipe.descriptor);
  if (started.child === null) {
    input?.stream.destroy();
    // After its end, a pipe is used again.
    for (const pipe of [output, errors]) pipe?.stream.resume();
  }
  return { ...started, streams: { input: input?.stream, output: output?.stream, errors: errors?.stream } };
}

/** Starts a process in a new session. Resolves with the reason if the process could not be started. */
async function start(
  argv: readonly string[],
  request: SpawnRequest,
  more: { argv0?: string; stdio: Stdio[] },
): Promise<Started> {
  const { uid, gid, groups } = request;
  const { command, env } = groups ? withSetpriv(argv, request) : { command: argv, env: request.env };
  const [program, ...args] = command;
  const options = {
    ...(request.cwd === undefined || request.mayHang ? {} : { cwd: request.cwd }),
    ...(uid === undefined || groups ? {} : { uid }),
    ...(gid === undefined || groups ? {} : { gid }),
    ...more,
    env,
    detached: true,
  };
  try {
    let started: Started;
    // The packages run `systemctl` on every host, and execa would add about 3 MiB to each of these agents.
    if (request.isSystemTool) started = await startedOrError(spawn(program!, args, options));
    else {
      // Loading execa can fail when the agent is out of file descriptors.
      const { execa } = await loadExeca();
      const all = { ...options, extendEnv: false, cleanup: false, buffer: false, reject: false };
      // The types of execa allow only the descriptors up to 9.
      const stdio = more.stdio as ['pipe', 'pipe', 'pipe'];
      started = await startProcess(() => execa(program!, args, { ...all, stdio }));
    }
    if (started.child !== null && request.nice) new ProcessGroup(started.child.pid).setPriority(request.nice);
    return started;
  } catch (error) {
    return { child: null, error: error as Error };
  }
}

/** Changes the user with `setpriv`, because Node.js would drop all supplementary groups. */
function withSetpriv(
  argv: readonly string[],
  { uid, gid, groups, env }: SpawnRequest,
): { command: string[]; env: SpawnRequest['env'] } {
  // `setpriv` starts as root, so it must not load code from a folder that the user can write to.
  const isForLoader = ([name]: [string, string]) => /^(?:LD_|GCONV_PATH$|LOCPATH$|NLSPATH$)/.test(name);
  const later = Object.entries(env)
    .filter(isForLoader)
    .map((entry) => entry.join('='));
  const setUser = [setprivPath, `--reuid=${uid}`, `--regid=${gid}`, `--groups=${groups}`, '--'];
  return {
    command: [...setUser, '/usr/bin/env', ...later, ...argv],
    env: Object.fromEntries(Object.entries(env).filter((entry) => !isForLoader(entry))),
  };
}

/** Node.js reports common errors, such as a missing program, as an event, and throws the others. */
async function startedOrError(child: ChildProcess): Promise<Started> {
  if (child.pid !== undefined) return { child: child as ChildProcess & { pid: number }, error: null };
  const [error] = await once(child, 'error');
  return { child: null, error };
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
 * The commands that a shell must run before the program: to set resource limits, which Node.js cannot do
 * itself, and so that the shell and not the agent waits for a file system that may hang.
 */
function setupSteps({ cwd = '.', limits, mayHang }: SpawnRequest): string[] {
  const steps = limits === undefined ? [] : ulimitCommands(limits);
  // A failed `cd` ends with 126, "cannot execute". In some shells its own exit code is 1, which would be a
  // warning.
  if (mayHang) steps.push(`{ ${changeFolder(cwd)} || exit 126; }`);
  return steps;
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

function notStarted(error: NodeJS.ErrnoException): SpawnResult {
  return {
    exitCode: null,
    signal: null,
    startError: error.code ?? error.message,
    timedOut: false,
    durationMs: 0,
    output: new Uint8Array(),
    outputBytes: 0,
  };
}
