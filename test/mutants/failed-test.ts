/** Runs a test file with a mutant. `load-mutant.js` changes the source while it is loaded. */
import { execa } from 'execa';
import type { JsonTestResults } from 'vitest/node';
import type { Mutant } from './mutant.ts';
import { mutantVariables } from './mutated-source.ts';

/** The title of the first test of `file` that fails; null if all pass. Rejects if no test ran. */
export async function failedTest(root: string, mutant: Mutant, file: string): Promise<string | null> {
  const { stdout, stderr } = await execa(
    'vitest',
    ['run', '--config=test/mutants/vitest.config.ts', '--bail=1', '--silent=true', file],
    { cwd: root, env: await mutantVariables(root, mutant), preferLocal: true, reject: false },
  );
  const files = stdout === '' ? [] : (JSON.parse(stdout) as JsonTestResults).testResults;
  const tests = files.flatMap(({ assertionResults }) => assertionResults);
  if (tests.length === 0)
    throw new Error(`${mutant.name}: no test of ${file} ran: ${files[0]?.message ?? stderr}`);
  return tests.find(({ status }) => status === 'failed')?.title ?? null;
}
