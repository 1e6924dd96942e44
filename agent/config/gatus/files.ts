/** Recognizes and reads the files of Gatus. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Problems } from '../problems.ts';
import { type ConfigFile, readConfigFiles } from '../sources/files.ts';
import { parseConfigText } from '../sources/parse.ts';
import type { SourceObject } from '../sources/source-tree.ts';

/** Top-level keys that identify a Gatus file. Neither Consul nor rollcall uses them. */
const gatusKeys = ['endpoints', 'external-endpoints', 'suites', 'alerting'];

export interface GatusFile {
  readonly path: string;
  readonly tree: SourceObject;
}

/**
 * Parses the Gatus configuration at `path`, including its subfolders, because Gatus merges all YAML files below a
 * folder. Returns null, and reports no problems, if the files are not for Gatus.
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
  // Recognize a Gatus file even if it has a syntax error, so that the error is reported and the file is not skipped as
  // another program's.
  if (tree === undefined) return new RegExp(`^(?:${gatusKeys.join('|')}):`, 'm').test(text);
  return gatusKeys.some((key) => tree.entries.has(key));
}

/**
 * Lists all subfolders of `path` recursively, or none if it is a file. As in Gatus, symbolic links are not followed.
 */
async function subfoldersOf(path: string): Promise<string[]> {
  const entries = await readdir(path, { withFileTypes: true }).catch(() => []);
  const names = entries
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith('.'))
    .map(({ name }) => name);
  const folders: string[] = [];
  for (const name of names.sort()) folders.push(join(path, name), ...(await subfoldersOf(join(path, name))));
  return folders;
}
