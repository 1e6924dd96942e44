/**
 * Uses the compile cache of Node.js, which keeps the bytecode of the program. Whoever can write bytecode can run code, so the
 * cache is a folder of the installed program, and only those who can change the program can change the cache. It is not in the data
 * directory, which scripts of checks can write to, and which may hang.
 *
 * `agent/package/fill-cache.js` fills the cache at the installation. Node.js adds what is missing when a process of the folder's owner
 * ends, and ignores entries that are damaged or belong to other source code.
 */
import { lstatSync, mkdirSync, statSync } from 'node:fs';
import nodeModule from 'node:module';
import { dirname, join } from 'node:path';

/** Node.js 20 has no compile cache. */
const { enableCompileCache, flushCompileCache, getCompileCacheDir } = nodeModule as {
  enableCompileCache?(options: { directory: string; portable: boolean }): unknown;
  flushCompileCache?(): void;
  getCompileCacheDir?(): string | undefined;
};

/** Uses the cache in `programFolder` for the modules that are loaded from now on, unless another user could write to it. Never throws. */
export function useCompileCache(programFolder: string): void {
  if (enableCompileCache === undefined) return;
  const directory = join(programFolder, 'compile-cache');
  // Node.js creates a folder below `directory`, which a umask such as 002 would leave open to others.
  const umask = process.umask(0o022);
  try {
    const owners = [0, statSync(programFolder).uid];
    if (owners.includes(process.geteuid!())) mkdirSync(directory, { recursive: true });
    const facts = lstatSync(directory);
    // A portable cache is the same for all users.
    if (facts.isDirectory() && owners.includes(facts.uid) && (facts.mode & 0o022) === 0)
      enableCompileCache({ directory, portable: true });
  } catch {
    // The folder is missing or read-only, or this version of Node.js has no portable cache.
  } finally {
    process.umask(umask);
  }
}

/** Returns the environment with which a worker thread or a child process of this program uses the same cache. */
export function envWithCompileCache(): NodeJS.ProcessEnv {
  const folder = getCompileCacheDir?.();
  if (folder === undefined) return process.env;
  return { NODE_COMPILE_CACHE: dirname(folder), NODE_COMPILE_CACHE_PORTABLE: '1', ...process.env };
}

/** After this time, a thread has compiled the code of its start and of the first run of each check. */
export const startupMs = 5_000;

/** Stores what this thread has compiled and the cache lacks, if this user may do so. */
export function saveCompileCache(): void {
  flushCompileCache?.();
}
