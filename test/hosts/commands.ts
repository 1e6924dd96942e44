/** Runs the programs that build and control the test hosts. */
import { execa } from 'execa';

export interface Outcome {
  /** Undefined if a signal has ended the program. */
  readonly exitCode: number | undefined;
  readonly stdout: string;
  /** Standard output and standard error together. */
  readonly output: string;
}

export interface CommandOptions {
  /** Text for standard input. Default: none. */
  readonly input?: string | undefined;
  /** Variables to add to the environment. */
  readonly env?: Readonly<Record<string, string>>;
}

/** Shorter than the limit of a step, so that the error names the command that hangs. */
const timeoutMs = 480_000;

/**
 * Runs a program, given as its name and arguments, and resolves also if it fails. Outputs have no final line
 * break.
 */
export async function attempt(command: readonly string[], options: CommandOptions = {}): Promise<Outcome> {
  const [program, ...args] = command;
  const { input = '', env = {} } = options;
  const result = await execa(program!, args, { input, env, all: true, reject: false, timeout: timeoutMs });
  const output = result.exitCode === undefined ? String(result.message) : result.all;
  return { exitCode: result.exitCode, stdout: result.stdout, output };
}

/**
 * Like `attempt`, but resolves with the standard output, and rejects with all output unless the exit code
 * is 0.
 */
export async function run(command: readonly string[], options: CommandOptions = {}): Promise<string> {
  return stdoutOf(await attempt(command, options), command.join(' '));
}

/**
 * Returns the standard output of a command that has succeeded. Otherwise throws an error that begins with
 * `description`.
 */
export function stdoutOf({ exitCode, stdout, output }: Outcome, description: string): string {
  if (exitCode !== 0) throw new Error(`${description}\nfailed with exit code ${exitCode}:\n${output}`);
  return stdout;
}
