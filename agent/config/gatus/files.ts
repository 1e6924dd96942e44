/** Recognizes and reads the files of Gatus. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Problems } from '../problems.ts';
import { type ConfigFile, isConfigName, readConfigFiles } from '../sources/files.ts';
import { parseConfigText } from '../sources/parse.ts';
import { placeOfSource, type SourceObject } from '../sources/source-tree.ts';

/** Top-level keys that identify a Gatus file. Neither Consul nor rollcall uses them. */
const gatusKeys = ['endpoints', 'external-endpoints', 'suites', 'alerting'];

export interface GatusFile {
  readonly path: string;
  readonly tree: SourceObject;
}

/**
 * Parses the Gatus configuration at `path`, including its subfolders, because Gatus merges all YAML files
 * below a folder. Returns null, and reports no problems, if the files are not for Gatus.
 */
export async function readGatusFiles(
  path: string,
  inputs: readonly ConfigFile[],
  problems: Problems,
): Promise<GatusFile[] | null> {
  if (inputs.length > 0 && !inputs.some(isGatusFile)) return null;
  const found = new Problems();
  const others = (await filesBelow(path, found)).filter(
    (file) => !inputs.some((input) => input.path === file),
  );
  const all = [
    ...inputs,
    ...(await readConfigFiles(others, found)).map((file) => ({ ...file, isInFolder: true })),
  ];
  if (!all.some(isGatusFile)) return null;
  problems.addAll(found);
  return all.flatMap(({ path, text, isInFolder }) => {
    if (isInFolder && !/\.ya?ml$/.test(path)) {
      problems.warning(placeOfSource(path), [], 'is skipped: Gatus reads only YAML files');
      return [];
    }
    // Keep the spelling of numbers, as Gatus does where it needs a string. Otherwise the header `X-Version:
    // 2.0` would be sent with the value `2`.
    const tree = parseConfigText(path, text, problems, { keepSpelling: true });
    return tree === undefined ? [] : [{ path, tree }];
  });
}

function isGatusFile({ path, text }: ConfigFile): boolean {
  if (!gatusKeys.some((key) => text.includes(key))) return false;
  const tree = parseConfigText(path, text, new Problems());
  // Recognize a Gatus file even if it has a syntax error, so that the error is reported and the file is not
  // skipped as another program's.
  if (tree === undefined) return new RegExp(`^(?:${gatusKeys.join('|')}):`, 'm').test(text);
  return gatusKeys.some((key) => tree.entries.has(key));
}

/**
 * Lists the configuration files in `path` and its subfolders, or none if it is a file. As in Gatus, hidden
 * files count and links to folders are not followed. Names that begin with `..` are left out: in a Kubernetes
 * ConfigMap they hold the visible files a second time.
 */
async function filesBelow(path: string, problems: Problems): Promise<string[]> {
  const entries = await readdir(path, { withFileTypes: true }).catch(({ code }: NodeJS.ErrnoException) => {
    if (code !== 'ENOTDIR') problems.error(placeOfSource(path), [], `cannot be read (${code})`);
    return [];
  });
  const files: string[] = [];
  for (const entry of entries.sort((one, other) => (one.name < other.name ? -1 : 1))) {
    if (entry.name.startsWith('..')) continue;
    if (entry.isDirectory()) files.push(...(await filesBelow(join(path, entry.name), problems)));
    else if (isConfigName(entry.name)) files.push(join(path, entry.name));
  }
  return files;
}
