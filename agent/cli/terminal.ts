/** Input and output of the commands, and their exit codes. */
import { fstatSync, writeFileSync } from 'node:fs';
import { messageOf } from '../../proto/errors.ts';
import { replaceControlChars } from '../../proto/text/control-chars.ts';
import { printable } from './output/own-sequences.ts';
import { ProgressLine, type ProgressText, withoutProgress } from './output/progress.ts';

export interface Io {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The URL of this host's agent; undefined unless the host is enrolled. */
  readonly ownAddress?: string | undefined;
  /** The current size and color support of standard output. */
  readonly display: Display;
  /** Whether standard output is a pipe to another program. */
  readonly isPiped?: boolean;
  /** An AbortSignal that cancels the HTTP requests of the command. */
  readonly signal?: AbortSignal;
  /**
   * Writes to standard output and resolves when the text is written. Rejects with `OutputClosedError`, or
   * with `Exit` if the output is a file that cannot be written. See `withPrintableOutput`.
   */
  print(text: string | Buffer): Promise<void>;
  /** Writes to standard error. */
  printError(text: string): Promise<void>;
  /**
   * Shows `text` as a progress line on standard error while a slow operation runs. Shows nothing if the
   * output is a pipe or a file.
   */
  progress<T>(text: ProgressText, work: () => Promise<T>): Promise<T>;
  /**
   * Returns an AbortSignal that aborts on SIGINT or SIGTERM, so that the command can finish cleanly. A second
   * SIGINT or SIGTERM exits at once.
   */
  stopSignal(): AbortSignal;
}

/** The size and color support of the output. A pipe or a file has unlimited size and no colors. */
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

/**
 * Thrown when the reader has closed the pipe, as in `rollcall events --follow | head -1`. The command then
 * ends with exit code 0.
 */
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
/** Exit code for wrong usage, such as an unknown flag or a missing argument. */
export const exitUsage = 2;
/** A process that ends because of a signal exits with this value plus the signal's number, as in shells. */
const exitBySignal = 128;

export function processIo(ownAddress?: string): Io {
  // Without a handler, a closed pipe would end the process with a stack trace.
  process.stdout.on('error', () => {});
  process.stderr.on('error', () => {});
  // Show progress only if standard output is a terminal too. A program at the end of a pipe, such as a pager,
  // may write to the same terminal.
  const hasProgress = process.stdout.isTTY && process.stderr.isTTY && process.env.TERM !== 'dumb';
  const line = new ProgressLine(process.stderr);
  const print = (stream: NodeJS.WriteStream, text: string | Buffer) => {
    line.clear();
    return write(stream, text);
  };
  const output = fstatSync(process.stdout.fd);
  const hasReader = process.stdout.isTTY || output.isFIFO() || output.isSocket();
  return {
    progress: hasProgress ? (text, work) => line.during(text, work) : withoutProgress,
    env: process.env,
    ownAddress,
    // Node.js and ksh give a child a socket in place of a pipe. So does systemd, for the journal.
    isPiped:
      output.isFIFO() || (output.isSocket() && process.env.JOURNAL_STREAM !== `${output.dev}:${output.ino}`),
    get display() {
      return displayOf(process.stdout);
    },
    print: (text) => (hasReader ? print(process.stdout, text) : printToFile(text)),
    printError: (text) => print(process.stderr, text).catch(() => {}),
    stopSignal,
  };
}

/**
 * Returns a stream's size and color support. Some terminals report a size of 0, which becomes 80 by 24.
 * `hasColors` honors `NO_COLOR`.
 */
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

/** `process.stdout` would report no error if a full disk has taken only a part of the text. */
async function printToFile(text: string | Buffer): Promise<void> {
  try {
    writeFileSync(process.stdout.fd, text);
  } catch (error) {
    throw new Exit(exitFailed, `the output is incomplete: ${messageOf(error)}`);
  }
}

/**
 * Wraps an `Io` so that it escapes control characters in all output. Text from other hosts then cannot send
 * commands to the terminal. Output to a pipe is escaped too, because it often ends up on a terminal. The only
 * exception is a `Buffer` written to a pipe or file.
 */
export function withPrintableOutput(io: Io): Io {
  return {
    env: io.env,
    ownAddress: io.ownAddress,
    isPiped: io.isPiped,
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

/**
 * Replaces tabs and newlines with spaces, and other control characters with U+FFFD. The result is a single
 * line whose width can be measured for a table.
 */
export function stripControlChars(text: string): string {
  return replaceControlChars(text.replaceAll('\r\n', '\n'), (character) =>
    character === '\t' || character === '\n' ? ' ' : '\u{fffd}',
  );
}

/** Splits an output into printable lines. Web servers and Windows programs end theirs with CR LF. */
export function plainLines(text: string): string[] {
  return text.split('\n').map((line) => stripControlChars(line.replace(/\r$/, '')));
}
