/** The closing report of CI decides whether a commit is accepted. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';

/**
 * The step `first` has passed two tests with the same title. `statuses` are their results in the step
 * `second`.
 */
function report(statuses: readonly string[], exitStatus = 0) {
  const folder = mkdtempSync(`${tmpdir()}/rollcall-report-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/steps.txt`, `first 0 90 20 10\nsecond ${exitStatus} 30 5 1\n`);
  for (const [step, results] of Object.entries({ first: ['passed', 'passed'], second: statuses })) {
    const assertionResults = results.map((status) => ({ status, fullName: 'title', failureMessages: [] }));
    const file = {
      name: 'a.test.ts',
      startTime: 1_000,
      endTime: step === 'first' ? 3_000 : 8_000,
      assertionResults,
    };
    writeFileSync(`${folder}/${step}.json`, JSON.stringify({ testResults: [file] }));
  }
  return execa({ reject: false })`${process.execPath} .ci/report.mjs ${folder} 120 first second`;
}

test('it has the slowest files and the minutes of each step, and counts a test that ran twice once', async () => {
  const { exitCode, stdout } = await report(['passed', 'passed']);
  expect(stdout).toMatch(
    /7 s +a.test.ts \(second\)\n +2 s .*1\.5 min +first +0\.5 min of CPU.*\ntests: 2 passed, 0 failed, 0 skipped$/s,
  );
  expect(exitCode).toBe(0);
});

test.each([
  ['a failed test', ['passed', 'failed'], 0, 'tests: 1 passed, 1 failed, 0 skipped'],
  ['a skipped test', ['pending', 'passed'], 0, 'tests: 1 passed, 0 failed, 1 skipped'],
  ['a failed step whose tests have passed', ['passed', 'passed'], 1, 'the step second (exit status 1)'],
  ['a step without tests', [], 0, 'the step second has run no test'],
])('%s fails the run', async (_, statuses, exitStatus, text) => {
  expect(await report(statuses, exitStatus)).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining(text),
  });
});
