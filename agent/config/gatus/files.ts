/** Recognizes and reads the files of Gatus. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Problems } from '../problems.ts';
import { type ConfigFile, readConfigFiles } from '../sources/files.ts';
import { parseConfigText } from '../sources/parse.ts';
import type { SourceObject } from '../sources/source-tree.ts';

/** Neither Consul nor rollcall has these at the top of a file. */
const gatusKeys = ['endpoints', 'external-endpoints', 'suites', 'alerting'];

export interface GatusFile {
  readonly path: string;
  readonly tree: SourceObject;
}

/**
 * Null, and no problem reported, if `inputs` are not of Gatus. Gatus merges all YAML files of a folder and of its subfolders, so these
 * are read too.
 */
export async function readGatusFiles(
  path: string,
  inputs: readonly ConfigFile[],
  problems: Problems,
): Promise<GatusFile[] | null> {
  if (inputs.length > 0 && !inputs.some(isGatusFile)) return null;
  const found = new Problems();
  const all = [...inputs, ...(await readConfigFiles(await subfoldersOf(path), found))];
  if (!all.some(isGatusFile)) return null;
  problems.addAll(found);
  return all.flatMap(({ path, text, isInFolder }) => {
    if (isInFolder && !/\.ya?ml$/.test(path)) {
      problems.warning({ file: path, line: 0, column: 0 }, [], 'is skipped: Gatus reads only YAML files');
      return [];
    }
    const tree = parseConfigText(path, text, problems);
    return tree === undefined ? [] : [{ path, tree }];
  });
}

function isGatusFile({ path, text }: ConfigFile): boolean {
  if (!gatusKeys.some((key) => text.includes(key))) return false;
  const tree = parseConfigText(path, text, new Problems());
  // A file with a syntax error must be reported, and not skipped as that of another program.
  if (tree === undefined) return new RegExp(`^(?:${gatusKeys.join('|')}):`, 'm').test(text);
  return gatusKeys.some((key) => tree.entries.has(key));
}

/** None for a file. Links are not followed, as in Gatus. */
async function subfoldersOf(path: string): Promise<string[]> {
  const entries = await readdir(path, { withFileTypes: true }).catch(() => []);
  const names = entries
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith('.'))
    .map(({ name }) => name);
  const folders: string[] = [];
  for (const name of names.sort()) folders.push(join(path, name), ...(await subfoldersOf(join(path, name))));
  return folders;
}
