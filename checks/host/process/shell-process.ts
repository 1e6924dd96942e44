/**
 * A parent shell, which runs one script at a time in its process group. `script-shell.ts` has its code. The
 * agent itself keeps the time and sends the signals, so a shell that dies or hangs affects one run at most.
 */
import type { ChildProcess } from 'node:child_process';
import { closeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';
import { orNullAfter } from '../../types/timeout.ts';
import { afterPoll } from '../after-poll.ts';
import { OutputPipe } from './output-pipe.ts';
import { openOutput, type PooledPipe } from './pipe-pool.ts';
import { type Exit, ProcessGroup } from './process-group.ts';
import type { ProgramOutput } from './program-output.ts';
import { endMark, exitOfScript, firstCode, startMark } from './script-shell.ts';

/** How long to wait for the shell to start a script, or to exit. */
const responseMsMax = 1_000;
const messageLengthMax = 64;
/** Node.js reads at least this much of a pipe in one turn of the event loop. */
const bytesPerRead = 65_536;

const clock = hostClock({ keepAlive: true });

interface Run {
  readonly output: ProgramOutput;
  onStart(): void;
  onExit(exit: Exit): void;
}

/** The agent's ends of a program's real pipes. Where one is missing, the child process has a socket. */
export interface ProgramStreams {
  readonly input?: Socket | undefined;
  readonly output?: Socket | undefined;
  /** Standard error, if it does not share `output`. */
  readonly errors?: Socket | undefined;
  /** Take the place of `output` and `errors` in a shell for many scripts, each of which opens them anew. */
  readonly shared?: readonly PooledPipe[];
}

export class ShellProcess {
  readonly group: ProcessGroup;
  readonly #child: ChildProcess;
  readonly #shared: readonly PooledPipe[];
  readonly #sockets: ReadonlyArray<Socket | null | undefined>;
  #pipes: readonly OutputPipe[];
  /** Whether the last script has ended by itself. */
  #hasExited = false;
  /** Resolves when the shell has ended, with whether any process was left behind. */
  readonly #ended: Promise<boolean>;
  #cleanedUp: Promise<boolean> | null = null;
  #run: Run | null = null;
  /** The end of what the shell has written since the last mark. */
  #message = '';

  constructor(
    child: ChildProcess & { readonly pid: number },
    input: string | undefined,
    streams: ProgramStreams = {},
  ) {
    this.#child = child;
    this.group = new ProcessGroup(child.pid);
    this.#shared = streams.shared ?? [];
    const stdio = child.stdio as Array<Socket | null>;
    this.#sockets = [...stdio, streams.input, streams.output, streams.errors];
    this.#pipes = [streams.output ?? stdio[1], streams.errors ?? stdio[5]].flatMap((stream, at) =>
      stream ? new OutputPipe(stream, { push: (chunk) => this.#run?.output.sinks[at]?.push(chunk) }) : [],
    );
    child.stderr!.on('data', (chunk: Buffer) => this.#receive(chunk.toString('latin1')));
    this.#ended = new Promise((resolve) => {
      child.once('exit', (exitCode, signal) => {
        // The shell's own exit code must not decide a check. The shell fails only if it cannot fork, as at the
        // limit of `TasksMax`, and Node.js reports a real-time signal as exit code 0.
        const cause = exitCode ? { signal, startError: 'EAGAIN' } : { signal: signal ?? 'an unknown signal' };
        this.#run?.onExit({ exitCode: null, ...cause });
        resolve(this.kill());
      });
    });
    // An idle shell must not keep Node.js running. During a run, the timers do that.
    child.unref();
    for (const socket of this.#sockets) socket?.on('error', () => {}).unref();
    if (input !== undefined) (streams.input ?? (child.stdio[3] as Socket)).end(input);
    child.stdin!.write(firstCode);
  }

  /** Sends the code for a script. Resolves when the script starts or cannot start, or after a second. */
  run(code: string, output: ProgramOutput): Promise<{ hasStarted: boolean; exited: Promise<Exit> }> {
    const opened =
      this.#cleanedUp === null ? this.#shared.flatMap(({ reader }) => openOutput(reader) ?? []) : [];
    if (opened.length > 0)
      this.#pipes = opened.map(({ stream }, at) => new OutputPipe(stream, output.sinks[at]!));
    const closeWriters = (): void => {
      for (const { descriptor } of opened) closeSync(descriptor);
    };
    if (this.#cleanedUp !== null || opened.length < this.#shared.length) {
      closeWriters();
      return Promise.resolve({
        hasStarted: false,
        exited: Promise.resolve({ exitCode: null, signal: 'SIGKILL' }),
      });
    }
    const started = new Promise<{ hasStarted: boolean; exited: Promise<Exit> }>((resolve) => {
      const settle = (hasStarted: boolean) => {
        timer.cancel();
        resolve({ hasStarted, exited });
      };
      const timer = afterRunning(clock, responseMsMax, () => settle(false));
      const exited = new Promise<Exit>((onExit) => {
        this.#run = { output, onStart: () => settle(true), onExit };
      });
      void exited.then(() => settle(false));
      this.#child.stdin!.write(code);
    });
    // Until the script has opened the pipes, these writers keep the streams from ending.
    return started.finally(closeWriters);
  }

  #receive(text: string): void {
    const parts = (this.#message + text).split(startMark);
    if (parts.length > 1) this.#run?.onStart();
    const message = parts.at(-1)!;
    const end = endMark.exec(message);
    this.#message = end === null ? message.slice(-messageLengthMax) : '';
    if (end !== null) this.#run?.onExit(exitOfScript(Number(end[1]), end.index > 0));
  }

  /**
   * Reads the remaining output of a script whose processes have all ended. Returns false if the shell cannot
   * run another script. The output is then complete only after `close`.
   */
  async finishRun(): Promise<boolean> {
    // A script may have passed its output to an older process, such as a shared SSH connection.
    if (this.#shared.length > 0)
      return !(await Promise.all(this.#pipes.map((each) => each.ended()))).includes(false);
    const pipe = this.#pipes[0]!;
    if (pipe.isPaused) return false;
    // Between these two steps, the event loop reads every pipe that has data.
    await afterPoll().then(afterPoll);
    if (pipe.isPaused || this.#run!.output.all.totalBytes >= bytesPerRead) return false;
    this.#run = null;
    return true;
  }

  /** Lets the watchdog and the shell exit, and kills the rest. Returns whether any process was left behind. */
  async close(hasExited = false): Promise<boolean> {
    this.#hasExited = hasExited;
    (this.#child.stderr as Socket).write('\n');
    this.#child.stdin!.end('wait\n');
    return (await orNullAfter(clock, responseMsMax, this.#ended)) ?? this.kill();
  }

  /** Kills the process group. It does so only once, because the kernel may reuse the id afterwards. */
  kill(): Promise<boolean> {
    this.#cleanedUp ??= this.group.cleanUp(this.#pipes, this.#hasExited).then((hasLeftAny) => {
      for (const socket of this.#sockets) socket?.destroy();
      for (const pipe of this.#shared) pipe.release(!hasLeftAny);
      return hasLeftAny;
    });
    return this.#cleanedUp;
  }
}
