/**
 * Runs the checker on the saved run in the folder that is its argument. Exits with 1 after a violation, or if
 * the run has ended early.
 */
import { check } from './checker.ts';
import { readRun } from './saved-run.ts';

try {
  const run = readRun(process.argv[2]!);
  const { summary, violations } = check(run);
  console.log(summary);
  process.exitCode = violations.length === 0 && run.lastOffset !== null ? 0 : 1;
} catch (error) {
  // The stack would point into the bundle that the script `run` has made.
  console.log(String(error));
  process.exitCode = 1;
}
