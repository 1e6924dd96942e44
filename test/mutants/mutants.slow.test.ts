/** Checks that all mutants match the sources. `run.ts` runs them. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { mutants } from './mutants.ts';
import { mutated } from './mutated-source.ts';

const root = process.cwd();

test('every mutant matches its source file once and has a unique name', async () => {
  for (const mutant of mutants) expect(await mutated(root, mutant)).not.toContain(mutant.from);
  for (const mutant of mutants) await mutated(root, { ...mutant, ...mutant.also });
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
});

test('the test file that a mutant names exists', () => {
  expect(mutants.filter((mutant) => mutant.test !== undefined && !existsSync(mutant.test))).toEqual([]);
});
