// Prints the failed tests and the total of the test reports. A missing report, or a test file that did not load, is a failure.
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const shortened = (message = '') => message.split('\n').slice(0, 8).join('\n').slice(0, 800);

const [folder, ...runs] = process.argv.slice(2);
const total = { passed: 0, failed: 0, skipped: 0 };
let complete = true;
/** Printed last and kept short, because often only the end of the output is kept. */
const failures = [];
for (const run of runs) {
  const path = join(folder, `${run}.json`);
  if (!existsSync(path)) {
    console.log(`missing report: ${run}`);
    complete = false;
    continue;
  }
  const report = JSON.parse(readFileSync(path, 'utf8'));
  total.passed += report.numPassedTests;
  total.failed += report.numFailedTests;
  total.skipped += report.numPendingTests;
  for (const file of report.testResults) {
    const name = `${run}: ${relative('.', file.name ?? '')}`;
    if (file.status === 'failed' && !file.assertionResults.some(({ status }) => status === 'failed')) {
      failures.push(`failed outside of its tests: ${name}\n${shortened(file.message)}`);
      complete = false;
    }
    for (const test of file.assertionResults) {
      if (test.status === 'pending' || test.status === 'skipped') console.log(`skipped: ${test.fullName}`);
      if (test.status === 'failed') {
        // The error of a second attempt may only be a consequence of the first.
        const errors = [...new Set([test.failureMessages[0], test.failureMessages.at(-1)])];
        failures.push(`failed: ${name}: ${test.fullName}\n${errors.map(shortened).join('\nlast error:\n')}`);
      }
      // A test that passed in the second attempt has the error of the first one.
      if (test.status === 'passed' && test.failureMessages.length > 0) {
        console.log(
          `passed only in the second attempt: ${test.fullName}\n${shortened(test.failureMessages[0])}`,
        );
      }
    }
  }
}
for (const failure of failures) console.log(failure);
console.log(`tests: ${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped`);
process.exit(complete && total.passed > 0 && total.failed === 0 ? 0 : 1);
