/** Checks that all mutants match the sources, and runs two of them. `run.ts` runs all. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { failedTest } from './failed-test.ts';
import { mutants } from './mutants.ts';
import { mutated } from './mutated-source.ts';
import { violatedRule } from './violated-rule.ts';

const root = process.cwd();
const minutes = 0.5;

test('every mutant matches its source file once and has a unique name', async () => {
  for (const mutant of mutants) expect(await mutated(root, mutant)).not.toContain(mutant.from);
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
});

test('the test file that a mutant names exists', () => {
  expect(mutants.filter((mutant) => mutant.test !== undefined && !existsSync(mutant.test))).toEqual([]);
});

test('the simulator finds that a held lock is granted again', async () => {
  const mutant = mutants.find(({ name }) => name === 'held-lock-granted')!;
  // The search ends at the first seed that finds the mutant. Which seed that is changes with the code.
  expect(await violatedRule(root, mutant, { first: 1, count: 30, minutes })).toMatchObject({
    rule: 'one holder',
  });
});

test('a test finds that a server sends all rows to every token', async () => {
  const mutant = mutants.find(({ name }) => name === 'unfiltered-read')!;
  expect(await failedTest(root, mutant, mutant.test!)).toContain('is filtered by the token');
});
