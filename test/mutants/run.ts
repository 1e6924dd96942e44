/**
 * `node test/mutants/run.ts [NAME …]`: simulates seeds with each mutant until a rule is
 * violated, or runs its test. Prints a line of the table in README.md for each mutant. Exits with 1 when one
 * is not found.
 */
import { failedTest } from './failed-test.ts';
import type { Mutant } from './mutant.ts';
import { mutants } from './mutants.ts';
import { violatedRule } from './violated-rule.ts';

const seedsMax = 100;
const minutes = 0.5;

const names = process.argv.slice(2);
const unknown = names.find((name) => !mutants.some((mutant) => mutant.name === name));
if (unknown !== undefined) {
  console.error(`There is no mutant "${unknown}". test/mutants/README.md lists the names.`);
  process.exit(2);
}
const chosen = names.length === 0 ? mutants : mutants.filter(({ name }) => names.includes(name));
let missed = 0;
for (const mutant of chosen) {
  const result = await find(mutant);
  if (result === null) missed += 1;
  console.log(`| ${mutant.name} | ${mutant.bug} | ${result ?? '**not found**'} |`);
}
process.exitCode = missed === 0 ? 0 : 1;

async function find(mutant: Mutant): Promise<string | null> {
  if (mutant.test !== undefined) return failedTest(process.cwd(), mutant, mutant.test);
  const detection = await violatedRule(process.cwd(), mutant, {
    first: 1,
    count: seedsMax,
    minutes,
  });
  return detection && `${detection.seed} | ${detection.rule}`;
}
