/**
 * Chooses the test files that `npm run test:changed` runs. All paths are relative to the root of the
 * repository.
 */
import { dirname } from 'node:path';

/** Tests that reach a change only through other modules are added until the selection has this many files. */
export const filesMax = 60;

export interface Selection {
  readonly selected: readonly string[];
  /** The other test files that import a changed file, directly or not. */
  readonly leftOut: readonly string[];
}

/**
 * Selects the changed test files and those named after a changed file. Of the quick tests, it adds those in
 * the folder that mirrors a changed file, and those that import a changed file, with the shortest chains of
 * imports first.
 *
 * `imports` has the files that each file imports. `projects` has the project of each test file in
 * `vitest.config.ts`.
 */
export function selectTests(
  changed: readonly string[],
  imports: ReadonlyMap<string, readonly string[]>,
  projects: ReadonlyMap<string, string>,
): Selection {
  const distances = importDistances(changed, imports);
  const mirrors = changed.map((path) => (path.startsWith('test/') ? path : `test/${path}`));
  const isNamedAfter = (test: string) => mirrors.includes(test.replace(/(\.slow)?\.test\.ts$/, '.ts'));
  const isBeside = (test: string) => mirrors.some((mirror) => dirname(mirror) === dirname(test));
  const rankOf = (test: string) => (isNamedAfter(test) ? 0 : isBeside(test) ? 1 : distances.get(test)!);
  const affected = [...projects.keys()]
    .filter((test) => distances.has(test) || isBeside(test))
    .sort((a, b) => rankOf(a) - rankOf(b) || a.localeCompare(b));

  const selected = new Set(changed.filter((path) => projects.has(path) && projects.get(path) !== 'release'));
  for (const test of affected) {
    const project = projects.get(test);
    if ((project === 'slow' || project === 'simulations') && isNamedAfter(test)) selected.add(test);
    if (project === 'quick' && (rankOf(test) <= 1 || selected.size < filesMax)) selected.add(test);
  }
  return {
    selected: [...selected],
    leftOut: affected.filter((test) => distances.has(test) && !selected.has(test)),
  };
}

/**
 * For each file that imports a changed file, the length of the shortest chain of imports. A changed file
 * has 0.
 */
function importDistances(
  changed: readonly string[],
  imports: ReadonlyMap<string, readonly string[]>,
): Map<string, number> {
  const distances = new Map(changed.map((path) => [path, 0]));
  // The loop also visits the entries that it adds, in the order of their distance.
  for (const [path, distance] of distances) {
    for (const [importer, imported] of imports)
      if (!distances.has(importer) && imported.includes(path)) distances.set(importer, distance + 1);
  }
  return distances;
}
