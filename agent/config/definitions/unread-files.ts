/**
 * Finds files that may hold definitions, but that `rollcall apply` skips although they are in the folders
 * that it was given. The user must be told about these files, because `--prune` would delete their
 * definitions from the cluster.
 */
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { definitionKinds } from '../../../proto/schema/constants.ts';
import { type ConfigFile, configExtensions, isConfigName, isFolder } from '../sources/files.ts';
import { isBackup, notConfiguration, textWithoutComments } from '../sources/skipped-files.ts';

export interface UnreadFile {
  readonly path: string;
  /** What is wrong, as the rest of a sentence that begins with the path. */
  readonly message: string;
}

/** Matches a key such as `cron_jobs` in YAML, JSON or HCL. */
const definitionKey = new RegExp(
  `(?:^|[{,])[ \\t]*["']?(?:${definitionKinds.join('|')}|notify|status_page)["']?[ \\t]*[:={]`,
  'm',
);
/**
 * Matches the names of folders that are not searched for skipped definitions. Unlike files, folders are not
 * ignored for other extensions: `shop.pl` may be named after a domain and hold definitions.
 */
const ignoredFolder = /\.(disabled|off)$|^(\.git|lost\+found)$/;
/**
 * Limits for the search for skipped definitions, in case somebody passes a huge folder, such as their home,
 * by mistake.
 */
const entriesMax = 10_000;
const searchedBytesMax = 16 * 1024 * 1024;

/**
 * Searches the folders among `paths`, at any depth, for files that look like definitions but are not among
 * the `files` that were read. A file is reported if:
 * - it contains a key such as `targets`;
 * - it cannot be read; or
 * - it is not hidden, has an extension such as `.yaml`, and no definition refers to it.
 *
 * So a Makefile and `.github/ci.yml` are not reported. Neither are backups, documents, and files that were
 * switched off with a name such as `web.yaml.disabled`.
 */
export async function findUnreadFiles(
  paths: readonly string[],
  files: readonly ConfigFile[],
): Promise<UnreadFile[]> {
  // Links are resolved, because a Kubernetes ConfigMap has each file under two names, and links can form a
  // loop.
  const realPathOf = (path: string) => realpath(path).catch(() => resolve(path));
  const seen = new Set(await Promise.all([...paths, ...files.map(({ path }) => path)].map(realPathOf)));
  const settings = textWithoutComments(files);
  const unread: UnreadFile[] = [];
  let entries = 0;

  async function search(folder: string, isSubfolder: boolean, isInHiddenFolder: boolean): Promise<void> {
    const names = (await readdir(folder)).sort();
    for (const name of names) {
      if (++entries > entriesMax) return;
      const path = join(folder, name);
      const realPath = await realPathOf(path);
      const isHidden = isInHiddenFolder || name.startsWith('.');
      const isAFolder = await isFolder(path);
      // Skip files and folders that cannot hold definitions. A name such as `.#web.yaml` is a lock file of
      // Emacs.
      const isIrrelevant = name.startsWith('.#') || (isAFolder ? ignoredFolder : notConfiguration).test(name);
      if (isIrrelevant || isBackup(name, names) || seen.has(realPath)) continue;
      seen.add(realPath);
      try {
        if (isAFolder) await search(path, true, isHidden);
        else if (
          (isConfigName(name.toLowerCase()) && !isHidden && !settings.includes(resolve(path))) ||
          (await hasDefinitionKey(path))
        ) {
          unread.push({ path, message: `is skipped, because ${reasonFor(name, isSubfolder)}` });
        }
      } catch (error) {
        unread.push({ path, message: `cannot be read (${(error as NodeJS.ErrnoException).code})` });
      }
    }
  }

  for (const path of paths) {
    // Errors can be ignored here. Either the path is a file and not a folder, or `readConfigFiles` has
    // already reported that the path cannot be read.
    await search(path, false, false).catch(() => {});
    if (entries <= entriesMax) continue;
    return [
      ...unread,
      { path, message: `has more than ${entriesMax} files, and the others were not examined` },
    ];
  }
  return unread;
}

async function hasDefinitionKey(path: string): Promise<boolean> {
  const facts = await stat(path);
  if (!facts.isFile() || facts.size > searchedBytesMax) return false;
  return definitionKey.test(new TextDecoder().decode(await readFile(path)));
}

function reasonFor(name: string, isInSubfolder: boolean): string {
  if (name.startsWith('.')) return 'its name starts with a dot: rename it, or move it out of this folder';
  return isInSubfolder && isConfigName(name)
    ? 'subfolders are not read: name its folder too, or move the file'
    : `only files that end in ${configExtensions.join(', ')} are read: rename it, or move it out of this folder`;
}
