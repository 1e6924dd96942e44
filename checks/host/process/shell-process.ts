/**
 * A parent shell, which runs one script at a time in its process group. `script-shell.ts` has its code. The
 * agent itself keeps the time and sends the signals, so a shell that dies or hangs affects one run at most.
 */
import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:fs';
import type { Socket } from 'node:net';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { afterRunning } from '../../../proto/runtime/tasks/running-time.ts';
import type { OutputBuffer } from '../../output-buffer.ts';
import { orNullAfter } from '../../types/timeout.ts';
import { afterPoll } from '../after-poll.ts';
import { readKernelNumber } from '../read-kernel-file.ts';
import { OutputPipe } from './output-pipe.ts';
import { type Exit, ProcessGroup } from './process-group.ts';
import { endMark, exitOfScript, firstCode, startMark } from './script-shell.ts';

/** How long to wait for the shell to start a script, or to exit. */
const responseMsMax = 1_000;
const messageLengthMax = 64;
/** Node.js reads at least this much of a pipe in one turn of the event loop. */
const bytesPerRead = 65_536;

const clock = hostClock({ keepAlive: true });

interface Run {
  readonly output: OutputBuffer;
  onStart(): void;
  onExit(exit: Exit): void;
}

/** The agent's ends of a program's real pipes. Where one is missing, the child process has a socket. */
export interface ProgramStreams {
  readonly input?: Socket | undefined;
  readonly output?: Socket | undefined;
}

export class ShellProcess {
  readonly group: ProcessGroup;
  readonly #child: ChildProcess;
  readonly #output: Socket;
  readonly #sockets: ReadonlyArray<Socket | null | undefined>;
  readonly #pipe: OutputPipe;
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
    this.#output = streams.output ?? (child.stdout as Socket);
    this.#sockets = [...(child.stdio as Array<Socket | null>), streams.input, streams.output];
    this.#pipe = new OutputPipe(this.#output, { push: (chunk) => this.#run?.output.push(chunk) });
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
  run(code: string, output: OutputBuffer): Promise<{ hasStarted: boolean; exited: Promise<Exit> }> {
    if (this.#cleanedUp !== null)
      return Promise.resolve({
        hasStarted: false,
        exited: Promise.resolve({ exitCode: null, signal: 'SIGKILL' }),
      });
    return new Promise((resolve) => {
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
  async finishRun(mayChangeOutput: boolean): Promise<boolean> {
    if (this.#pipe.isPaused) return false;
    // Between these two steps, the event loop reads every pipe that has data.
    await afterPoll().then(afterPoll);
    if (this.#pipe.isPaused || this.#run!.output.totalBytes >= bytesPerRead) return false;
    // The next script would inherit an output that this one has shut down or made non-blocking.
    if (!this.#output.readable || (mayChangeOutput && !this.#hasBlockingOutput())) return false;
    this.#run = null;
    return true;
  }

  #hasBlockingOutput(): boolean {
    const flags = readKernelNumber(`/proc/${this.#child.pid}/fdinfo/4`, /^flags:\s+(\d+)/m, 8);
    return flags !== null && (flags & constants.O_NONBLOCK) === 0;
  }

  /** Lets the watchdog and the shell exit, and kills the rest. Returns whether any process was left behind. */
  async close(): Promise<boolean> {
    (this.#child.stderr as Socket).write('\n');
    this.#child.stdin!.end('wait\n');
    return (await orNullAfter(clock, responseMsMax, this.#ended)) ?? this.kill();
  }

  /** Kills the process group. It does so only once, because the kernel may reuse the id afterwards. */
  kill(): Promise<boolean> {
    this.#cleanedUp ??= this.group.cleanUp([this.#pipe]).finally(() => {
      for (const socket of this.#sockets) socket?.destroy();
    });
    return this.#cleanedUp;
  }
}
