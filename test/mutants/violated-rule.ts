/** Runs a simulation with a mutant, in another process. */
import { execa } from 'execa';
import type { Mutant } from './mutant.ts';
import { mutantVariables } from './mutated-source.ts';

export interface Detection {
  readonly seed: number;
  readonly rule: string;
  readonly text: string;
}

/** A mutant with an endless loop is detected by this timeout. */
const timeoutMs = 600_000;

/**
 * Simulates up to `count` seeds with the mutant. Null: no rule was violated. Throws when the mutant does not
 * match its file.
 */
export async function violatedRule(
  root: string,
  mutant: Mutant,
  { first, count, minutes }: { first: number; count: number; minutes: number },
): Promise<Detection | null> {
  const program = ['--import', './test/mutants/load-mutant.js', 'test/mutants/run-mutants.ts'];
  // A large young generation makes the simulations faster.
  const args = [
    '--max-semi-space-size=64',
    ...program,
    `${first}`,
    `${count}`,
    `${minutes}`,
    ...simulationOf(mutant),
  ];
  const env = await mutantVariables(root, mutant);
  const result = await execa('node', args, { cwd: root, env, timeout: timeoutMs, reject: false });
  if (result.timedOut) return { seed: first, rule: 'liveness', text: 'the simulation does not end' };
  // Errors of the simulated program are violations. This one means that the simulation did not run.
  if (result.failed) throw new Error(result.stderr);
  return JSON.parse(result.stdout) as Detection | null;
}

/** The last arguments of `run-mutants.ts`. */
function simulationOf({ model, notify, locks, faults = [] }: Mutant): string[] {
  if (model !== undefined) return [model];
  if (locks !== undefined) return ['locks', locks];
  return [notify ? 'notify' : faults.join()];
}
