/** Runs tests with the mutant that ROLLCALL_MUTANT names. Processes that a test starts from `dist` do not have it. */
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { mutants } from './mutants.ts';
import { mutated } from './tree.ts';

const root = process.cwd();
const mutant = mutants.find(({ name }) => name === process.env.ROLLCALL_MUTANT);
if (mutant === undefined) throw new Error('ROLLCALL_MUTANT must be the name of a mutant');

export default defineConfig({
  root,
  plugins: [
    { name: 'mutant', load: (path) => (path === join(root, mutant.file) ? mutated(root, mutant) : null) },
  ],
  test: {
    include: ['test/**/*.test.ts'],
    globalSetup: ['test/global-setup.js'],
    setupFiles: ['test/setup.ts'],
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
