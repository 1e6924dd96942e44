import { Problems } from '../problems.ts';
import { parseConfigText } from './parse.ts';
import { plainAt } from './source-tree.ts';

/**
 * Returns the value of a key such as `ports.http` in the last file that sets it, or undefined. Unlike
 * `loadConfig`, it validates nothing, and so loads no schemas.
 */
export function settingIn(files: ReadonlyArray<{ name: string; text: string }>, key: string): unknown {
  const trees = files.flatMap(({ name, text }) => parseConfigText(name, text, new Problems()) ?? []);
  return trees.map((tree) => plainAt(tree, key.split('.'))).findLast((value) => value !== undefined);
}
