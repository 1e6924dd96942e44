/** `rollcall check test FILE`: runs all checks of a file side by side, and prints a line for each. */
import { ConcurrencyLimiter } from '../../checks/concurrency-limiter.ts';
import { defaultConcurrencyLimits } from '../../checks/runner.ts';
import { LightAbortController } from '../../proto/runtime/tasks/light-abort.ts';
import { withFailingItems } from '../local/applied/test-runs.ts';
import type { CheckInFile } from './checks-of-files.ts';
import { paintStatus } from './output/colors.ts';
import { type Io, plainLines, stripControlChars } from './terminal.ts';
import { jsonOfRun, repeatLines, type TestRun, testCheck } from './test-check.ts';

type Host = Parameters<typeof testCheck>[2];

/**
 * Prints the results in the order of the file; as JSON, one object per line. Resolves with whether something
 * ran, and all of that passed.
 */
export async function testAllChecks(checks: readonly CheckInFile[], host: Host, isJson: boolean, io: Io) {
  const limiter = new ConcurrencyLimiter(defaultConcurrencyLimits);
  const runs = checks.map(async ({ definition, obstacle }) => {
    if (definition === null || obstacle !== null) return null;
    const runClass = host.kinds.classOf(definition.spec.type);
    const release = await limiter.acquire(runClass, new LightAbortController().signal);
    const { value } = await testCheck(definition, 1, host).next().finally(release);
    return value as TestRun;
  });
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const [at, { id, obstacle }] of checks.entries()) {
    const run = await io.progress(`Running ${stripControlChars(id)}`, () => runs[at]!);
    const { status, output } = run ? withFailingItems(run.result) : { status: 'skipped', output: '' };
    counts[run === null ? 'skipped' : status === 'passing' ? 'passed' : 'failed']++;
    const label = status.padEnd('critical'.length);
    const title = stripControlChars(run ? `${id} (${Math.round(run.durationMs)} ms)` : `${id}: ${obstacle}`);
    const shown = status === 'passing' || output.trim() === '' ? [] : plainLines(output.trimEnd());
    const lines = [
      `${io.display.colors ? paintStatus(status, label) : label}  ${title}`,
      ...shown.map((line) => `  | ${line}`),
      ...(run ? repeatLines(run) : []),
    ];
    const json = { id, status, ...(run ?? { reason: obstacle }) };
    await io.print(`${isJson ? jsonOfRun(json) : lines.join('\n')}\n`);
  }
  const { passed, failed, skipped } = counts;
  const note = passed + failed === 0 ? ', so nothing was tested' : '';
  if (!isJson) await io.print(`${passed} passed, ${failed} failed, ${skipped} skipped${note}\n`);
  return passed > 0 && failed === 0;
}
