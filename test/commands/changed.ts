/**
 * `npm run test:changed [-- COMMIT]`: runs the tests for the files that differ from COMMIT, by default from
 * HEAD.
 *
 * `vitest --changed` is too slow for this: most modules are part of every agent, so it would run most tests
 * for most changes.
 */
import { relative } from 'node:path';
import { build } from 'esbuild';
import { execa } from 'execa';
import { selectTests } from './select-tests.ts';

const [commit = 'HEAD', ...others] = process.argv.slice(2);
const run = execa({ preferLocal: true });
if (others.length > 0 || (await run({ reject: false })`git cat-file -e --end-of-options ${commit}`).failed) {
  console.error('usage: npm run test:changed [-- COMMIT]\nTo run certain test files: npm run unit -- PATH');
  process.exit(2);
}

const changed = [
  ...(await run({ lines: true })`git diff --name-only --no-renames ${commit} --`).stdout,
  ...(await run({ lines: true })`git ls-files --others --exclude-standard`).stdout,
];
if (changed.length === 0) {
  console.log(
    `No file differs from ${commit}. For the changes of the last commit: npm run test:changed -- HEAD~1`,
  );
  process.exit();
}

const listed: Array<{ file: string; projectName: string }> = JSON.parse(
  (await run`vitest list --filesOnly --json`).stdout,
);
const projects = new Map(listed.map(({ file, projectName }) => [relative('.', file), projectName]));
const { selected, leftOut } = selectTests(changed, await importsOf([...projects.keys()]), projects);
// The tests of the rules for the code, of the documents and of the examples read files that they do not
// import.
const always = [...projects.keys()].filter(
  (path) => /^test\/(house\.|docs\/|examples\/)/.test(path) && projects.get(path) === 'quick',
);

const { failed } = await run({ stdio: 'inherit', reject: false })`vitest run ${selected} ${always}`;
const notRun = leftOut.filter((path) => !always.includes(path)).length;
if (notRun > 0)
  console.log(
    `Not run: ${notRun} slower or more distant test files that also import the changed code. Tests that only start the built program are not counted.`,
  );
process.exitCode = failed ? 1 : 0;

/** The files that each of the test files imports, and so on. */
async function importsOf(tests: readonly string[]): Promise<Map<string, string[]>> {
  const { metafile } = await build({
    stdin: { contents: tests.map((path) => `import './${path}';`).join(''), resolveDir: '.' },
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    metafile: true,
    write: false,
    logLevel: 'error',
    // esbuild has already printed the errors.
  }).catch(() => process.exit(1));
  return new Map(
    Object.entries(metafile.inputs).map(([file, { imports }]) => [file, imports.map(({ path }) => path)]),
  );
}
