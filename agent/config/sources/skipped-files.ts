/**
 * Warns about files in a configuration folder that the agent does not read. Somebody who writes
 * `checks.conf`, for example, expects its checks to run.
 */
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Problems } from '../problems.ts';
import { withoutCommentLines } from './comment-lines.ts';
import { type ConfigFile, configExtensions, isConfigName, isFolder } from './files.ts';
import { placeOfSource } from './source-tree.ts';

/**
 * File names that cause no warning: tokens, keys, programs, documents, and files that were switched off on
 * purpose.
 */
export const notConfiguration =
  /\.(token|pem|crt|key|sh|py|pl|md|disabled|off|example|sample)$|^(README|LICENSE)(\.txt)?$|^lost\+found$/;
/**
 * Suffixes that editors, package managers and Ansible add to a file name when they keep another version of
 * the file.
 */
const backupSuffix =
  /(\.\d+\.[\d@:-]+)?~$|#$|\.(bak|old|orig|save|tmp|swp|rpm(new|save|orig)|(dpkg|ucf)-\w+)$/;
/**
 * Hidden names that programs create: Emacs lock files, macOS attribute files, and the version folders of a
 * Kubernetes ConfigMap.
 */
const hiddenByProgram = /^\.[#_.]/;
const warningsMax = 20;
const subfolderDepthMax = 3;

/**
 * Adds a warning for each file or subfolder that was probably skipped by mistake. `paths` are the configured
 * files and folders, and `files` are the files that were read from them.
 */
export async function reportSkippedFiles(
  paths: readonly string[],
  files: readonly ConfigFile[],
  problems: Problems,
): Promise<void> {
  const named = paths.map((path) => resolve(path));
  let settings: string | undefined;
  const isUsed = (path: string) => {
    settings ??= textWithoutComments(files);
    return named.includes(resolve(path)) || settings.includes(resolve(path));
  };

  async function hasUnreadConfiguration(folder: string, depth: number): Promise<boolean> {
    if (named.includes(resolve(folder))) return false;
    for (const name of await namesIn(folder)) {
      const path = join(folder, name);
      if (name.startsWith('.')) continue;
      if (await isFolder(path)) {
        if (depth < subfolderDepthMax && (await hasUnreadConfiguration(path, depth + 1))) return true;
      } else if ((isConfigName(name) || name.endsWith('.conf')) && !isUsed(path)) return true;
    }
    return false;
  }

  /** Returns why a folder entry is skipped, or null if it is read or needs no warning. */
  async function reasonFor(
    folder: string,
    name: string,
    siblings: readonly string[],
  ): Promise<string | null> {
    const path = join(folder, name);
    if (name.startsWith('.')) {
      const isMistake = isConfigName(name) && !hiddenByProgram.test(name) && !isUsed(path);
      return isMistake ? 'its name starts with a dot' : null;
    }
    if (notConfiguration.test(name)) return null;
    if (await isFolder(path))
      return (await hasUnreadConfiguration(path, 1))
        ? 'subfolders are not read: move its files up, or name it with another --config'
        : null;
    if (isConfigName(name) || isUsed(path)) return null;
    return isBackup(name, siblings)
      ? null
      : `only files that end in ${configExtensions.join(', ')} are read: rename it, or move it out of this folder`;
  }

  for (const folder of paths) {
    const names = await namesIn(folder);
    let count = 0;
    for (const name of names) {
      const reason = await reasonFor(folder, name, names);
      if (reason !== null && ++count <= warningsMax)
        problems.warning(placeOfSource(join(folder, name)), [], `is skipped, because ${reason}`);
    }
    if (count > warningsMax)
      problems.warning(placeOfSource(folder), [], `${count - warningsMax} more files are skipped`);
  }
}

/**
 * Returns the text of all configuration files without their comment lines. The caller searches this text for
 * the path of a skipped file. If the path appears, the file is in use, for example as a `${file:…}`, a
 * certificate or a check's script, and needs no warning.
 */
export function textWithoutComments(files: readonly ConfigFile[]): string {
  return files.map(({ text }) => withoutCommentLines(text)).join('\n');
}

/**
 * Whether `name` is a backup of one of the other files in its folder. A backup without its original may be
 * the only copy: rpm renames a changed file to `.rpmsave` when the package is removed.
 */
export function isBackup(name: string, siblings: readonly string[]): boolean {
  const original = name.replace(backupSuffix, '').replace(/^#/, '');
  // Vim names its swap file `.web.yaml.swp`.
  return (
    backupSuffix.test(name) && [original, original.replace(/^\./, '')].some((each) => siblings.includes(each))
  );
}

/** Returns the sorted names in a folder, or an empty list if `folder` is a file or cannot be read. */
async function namesIn(folder: string): Promise<string[]> {
  return (await readdir(folder).catch(() => [])).sort();
}
