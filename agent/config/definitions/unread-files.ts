/**
 * Finds the files that `rollcall apply` does not read although they are in the folders that it was given, and that
 * may hold definitions. `--prune` would take the absence of those definitions as a wish to remove them.
 */
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { fleetKinds } from '../../../proto/schema/constants.ts';
import { type ConfigFile, configExtensions, isConfigName, isFolder } from '../sources/files.ts';
import { isBackup, notConfiguration, textWithoutComments } from '../sources/skipped-files.ts';

export interface UnreadFile {
  readonly path: string;
  /** What is wrong, as the rest of a sentence that begins with the path. */
  readonly message: string;
}

/** Matches a key such as `cron_jobs` in YAML, JSON or HCL. */
const definitionKey = new RegExp(`(?:^|[{,])[ \\t]*["']?(?:${fleetKinds.join('|')})["']?[ \\t]*[:={]`, 'm');
/** Folders that are not searched. Other endings say nothing about a folder, which may be named `shop.pl` after a domain. */
const ignoredFolder = /\.(disabled|off)$|^(\.git|lost\+found)$/;
/** Limits of the search, for somebody who names a folder such as their home by mistake. */
const entriesMax = 10_000;
const searchedBytesMax = 16 * 1024 * 1024;

/**
 * Searches the folders among `paths` at any depth. `files` are the files that were read. Any other file counts if it
 * has a key such as `targets`, if it cannot be read, or if it is a visible file with an extension such as `.yaml` that
 * no definition refers to. A Makefile and `.github/ci.yml` therefore do not count. Neither do backups, documents and
 * files that were switched off with a name such as `web.yaml.disabled`.
 */
export async function findUnreadFiles(
  paths: readonly string[],
  files: readonly ConfigFile[],
): Promise<UnreadFile[]> {
  // Links are resolved, because a Kubernetes ConfigMap has each file under two names, and links can form a loop.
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
      // `.#web.yaml` is the lock of Emacs, a link that points nowhere.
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
    // `readConfigFiles` has already reported a path that cannot be read, and a file has nothing to search.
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
