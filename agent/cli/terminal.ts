/** Input and output of the commands, and their exit codes. */
import { replaceControlChars } from '../../proto/text/control-chars.ts';
import { printable } from './output/own-sequences.ts';
import { ProgressLine, type ProgressText, withoutProgress } from './output/progress.ts';

export interface Io {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Of standard output, now. */
  readonly display: Display;
  /** Cancels the requests of the command. */
  readonly signal?: AbortSignal;
  /** Writes to standard output and resolves when the text is written. Rejects with `OutputClosedError`. See `withPrintableOutput`. */
  print(text: string | Buffer): Promise<void>;
  /** Writes to standard error. */
  printError(text: string): Promise<void>;
  /** Shows `text` on standard error while long work runs. Shows nothing in a pipe or a file. */
  progress<T>(text: ProgressText, work: () => Promise<T>): Promise<T>;
  /** SIGINT and SIGTERM abort the returned signal, so that the command can finish its work. A second one exits at once. */
  stopSignal(): AbortSignal;
}

/** How a person sees the output. A pipe or a file has no limits and no colors. */
export interface Display {
  readonly columns: number;
  readonly rows: number;
  readonly colors: boolean;
}

export const plainDisplay: Display = {
  columns: Number.POSITIVE_INFINITY,
  rows: Number.POSITIVE_INFINITY,
  colors: false,
};

export function isTerminal({ columns }: Display): boolean {
  return Number.isFinite(columns);
}

/** The reader has closed the pipe, as in `rollcall events --follow | head -1`. The command ends with exit code 0. */
export class OutputClosedError extends Error {
  override readonly name = 'OutputClosed';
}

/** Ends a command with this exit code. The message is printed to standard error, unless it is ''. */
export class Exit extends Error {
  override readonly name = 'Exit';
  readonly code: number;

  constructor(code: number, message = '') {
    super(message);
    this.code = code;
  }
}

export const exitFailed = 1;
/** Wrong usage, such as an unknown flag or a missing argument. */
export const exitUsage = 2;
/** Ended by a signal: 128 plus its number, as in shells. */
const exitBySignal = 128;

export function processIo(): Io {
  // Without a handler, a closed pipe would end the process with a stack trace.
  process.stdout.on('error', () => {});
  process.stderr.on('error', () => {});
  // A program behind a pipe, such as a pager, may write to the same terminal.
  const hasProgress = process.stdout.isTTY && process.stderr.isTTY && process.env.TERM !== 'dumb';
  const line = new ProgressLine(process.stderr);
  const print = (stream: NodeJS.WriteStream, text: string | Buffer) => {
    line.clear();
    return write(stream, text);
  };
  return {
    progress: hasProgress ? (text, work) => line.during(text, work) : withoutProgress,
    env: process.env,
    get display() {
      return displayOf(process.stdout);
    },
    print: (text) => print(process.stdout, text),
    printError: (text) => print(process.stderr, text).catch(() => {}),
    stopSignal,
  };
}

/** Some terminals report a size of 0. Node.js knows the terminals with colors, and `NO_COLOR`. */
function displayOf(stream: NodeJS.WriteStream): Display {
  if (!stream.isTTY) return plainDisplay;
  return { columns: stream.columns || 80, rows: stream.rows || 24, colors: stream.hasColors() };
}

function stopSignal(): AbortSignal {
  const stop = new AbortController();
  const onSignal = (_name: string, number: number) => {
    if (stop.signal.aborted) process.exit(exitBySignal + number);
    stop.abort();
  };
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal);
  return stop.signal;
}

function write(stream: NodeJS.WriteStream, text: string | Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    stream.write(text, (error) => (error ? reject(new OutputClosedError(error.message)) : resolve()));
  });
}

/**
 * The same `Io`, which escapes control characters in all output, so that text from other hosts cannot send commands to the terminal.
 * It does so for a pipe too, which often ends on a terminal. Only a `Buffer` that does not go to a terminal is written unchanged.
 */
export function withPrintableOutput(io: Io): Io {
  return {
    env: io.env,
    get display() {
      return io.display;
    },
    ...(io.signal && { signal: io.signal }),
    print: (text) =>
      io.print(typeof text === 'string' || isTerminal(io.display) ? printable(text.toString()) : text),
    printError: (text) => io.printError(printable(text)),
    progress: (text, work) => io.progress(text, work),
    stopSignal: () => io.stopSignal(),
  };
}

/** Makes one line of a text, with one column for each control character, so that it can be measured and put into a table. */
export function stripControlChars(text: string): string {
  return replaceControlChars(text, (character) =>
    character === '\t' || character === '\n' ? ' ' : '\u{fffd}',
  );
}
