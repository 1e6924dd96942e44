/** Runs a test file with a mutant. `vitest.config.ts` of this folder changes the source while it is loaded. */
import { execa } from 'execa';
import type { JsonTestResults } from 'vitest/node';
import type { Mutant } from './mutant.ts';

/** The title of the first test of `file` that fails; null if all pass. Rejects if no test ran. */
export async function failedTest(root: string, { name }: Mutant, file: string): Promise<string | null> {
  const { stdout, stderr } = await execa(
    'vitest',
    ['run', '--config=test/mutants/vitest.config.ts', '--reporter=json', '--bail=1', '--silent=true', file],
    { cwd: root, env: { ROLLCALL_MUTANT: name }, preferLocal: true, reject: false },
  );
  const files = stdout === '' ? [] : (JSON.parse(stdout) as JsonTestResults).testResults;
  const tests = files.flatMap(({ assertionResults }) => assertionResults);
  if (tests.length === 0) throw new Error(`${name}: no test of ${file} ran: ${files[0]?.message ?? stderr}`);
  return tests.find(({ status }) => status === 'failed')?.title ?? null;
}
