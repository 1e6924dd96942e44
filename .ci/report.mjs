/**
 * Prints the end of a run of CI: the slowest test files, the minutes of each step, what has failed, and the
 * total.
 *
 *     node .ci/report.mjs FOLDER SECONDS STEP…
 *
 * FOLDER has the files of `step` in steps.sh, and SECONDS is the time of the whole run. The exit code is 1 if
 * a step or a test has failed, a test was skipped, or one of the named steps has run no test. A test that ran
 * on two versions of Node.js counts once, with its worse result.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

const slowestCount = 20;
const outcomes = ['passed', 'skipped', 'failed'];

const [folder, totalSeconds, ...testSteps] = process.argv.slice(2);
const read = (name) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : '');
const shortened = (message = '') => message.split('\n').slice(0, 8).join('\n').slice(0, 800);
const minutes = (seconds) => `${(seconds / 60).toFixed(1).padStart(6)} min`;

const steps = read('steps.txt')
  .trim()
  .split('\n')
  .map((line) => line.split(' '));
const files = steps.flatMap(([step]) =>
  (JSON.parse(read(`${step}.json`) || '{}').testResults ?? []).map((file) => ({
    ...file,
    step,
    path: relative('.', file.name),
    seconds: (file.endTime - file.startTime) / 1_000,
  })),
);

console.log(`\nThe ${slowestCount} slowest test files, from their first to their last test:`);
for (const { seconds, path, step } of files.toSorted((a, b) => b.seconds - a.seconds).slice(0, slowestCount))
  console.log(`${seconds.toFixed(0).padStart(6)} s    ${path} (${step})`);
console.log('\nThe steps, some of which run at the same time:');
for (const [step, , seconds, userSeconds, systemSeconds] of steps)
  console.log(
    `${minutes(seconds)}  ${step.padEnd(16)} ${minutes(+userSeconds + +systemSeconds)} of CPU time`,
  );
console.log(`${minutes(totalSeconds)}  the whole run\n`);

/** Printed last and kept short, because often only the end of the output is kept. */
const problems = [];
for (const [step, status] of steps.filter(([, status]) => status !== '0')) {
  // A step can fail although all its tests pass, for example by a type error or by a promise that nobody
  // awaits.
  const lines = stripVTControlCharacters(read(`${step}.log`))
    .trimEnd()
    .split('\n');
  problems.push(
    `failed: the step ${step} (exit status ${status}). Its last lines:\n${lines.slice(-40).join('\n')}`,
  );
}
for (const step of testSteps) {
  if (!files.some((file) => file.step === step && file.assertionResults.length > 0))
    problems.push(`failed: the step ${step} has run no test`);
}

/** The index in `outcomes` of each test, by its file and its position there. Titles are not unique. */
const results = new Map();
for (const { step, path, status, message, assertionResults: tests } of files) {
  if (status === 'failed' && !tests.some((test) => test.status === 'failed'))
    problems.push(`failed outside of its tests: ${step}: ${path}\n${shortened(message)}`);
  for (const [position, test] of tests.entries()) {
    const outcome = outcomes.includes(test.status) ? test.status : 'skipped';
    const key = `${path} ${position}`;
    results.set(key, Math.max(results.get(key) ?? 0, outcomes.indexOf(outcome)));
    if (outcome !== 'passed')
      problems.push(`${outcome}: ${step}: ${path}: ${test.fullName}\n${shortened(test.failureMessages[0])}`);
  }
}

for (const problem of problems) console.log(problem.trimEnd());
const [passed, skipped, failed] = outcomes.map(
  (_, index) => [...results.values()].filter((each) => each === index).length,
);
console.log(`tests: ${passed} passed, ${failed} failed, ${skipped} skipped`);
process.exitCode = problems.length === 0 ? 0 : 1;
