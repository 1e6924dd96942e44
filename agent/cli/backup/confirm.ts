/** Asks the operator before a restore changes something. */
import { createInterface } from 'node:readline/promises';
import { type Io, isTerminal } from '../terminal.ts';

/** Whether a person can see a question and answer it. `format` is the value of `--format`. */
export function canAsk(format: string, io: Io): boolean {
  return format !== 'json' && isTerminal(io.display) && process.stdin.isTTY;
}

/** Asks on the terminal. Every answer but "y" and "yes" means no. */
export async function isConfirmed(question: string): Promise<boolean> {
  using terminal = createInterface({ input: process.stdin, output: process.stdout });
  // Ctrl-C and Ctrl-D close the interface without an answer.
  const closed = new Promise<string>((resolve) => terminal.once('close', () => resolve('')));
  const answer = terminal.question(`${question} [y/N] `).catch(() => '');
  return /^y(es)?$/i.test((await Promise.race([answer, closed])).trim());
}
