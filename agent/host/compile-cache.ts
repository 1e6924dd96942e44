/**
 * Uses the compile cache of Node.js, which keeps the bytecode of the program. Whoever can write bytecode can run code, so the
 * cache is a folder of the installed program, and only those who can change the program can change the cache. It is not in the data
 * directory, which scripts of checks can write to, and which may hang.
 *
 * `agent/package/fill-cache.js` fills the cache at the installation. Node.js adds what is missing when a process of the folder's owner
 * ends, and ignores entries that are damaged or belong to other source code.
 */
import { lstatSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import nodeModule from 'node:module';
import { dirname, join } from 'node:path';

/** Node.js 20 has no compile cache. */
const { enableCompileCache, flushCompileCache, getCompileCacheDir } = nodeModule as {
  enableCompileCache?(options: { directory: string; portable: boolean }): unknown;
  flushCompileCache?(): void;
  getCompileCacheDir?(): string | undefined;
};

const writableByOthers = 0o022;

/** Uses the cache in `programFolder` for the modules that are loaded from now on, unless another user could write to it. Never throws. */
export function useCompileCache(programFolder: string): void {
  if (enableCompileCache === undefined) return;
  const directory = join(programFolder, 'compile-cache');
  try {
    const [owner, user] = [statSync(programFolder).uid, process.geteuid!()];
    // Root would leave files in the installation of another user, who could then neither upgrade nor remove it.
    if (user === 0 && owner !== 0) return;
    if (user === owner) {
      // Each thread and child process may create a folder in the cache, which a umask such as 002 would leave open to others.
      if ((currentUmask() & writableByOthers) !== writableByOthers) return;
      mkdirSync(directory, { recursive: true });
    }
    // A portable cache is the same for all users.
    if (isProtected(directory, owner)) enableCompileCache({ directory, portable: true });
  } catch {
    // The folder is missing or read-only, or this version of Node.js has no portable cache.
  }
}

/** Whether only `owner` can change this file, or this folder and everything in it. */
function isProtected(path: string, owner: number): boolean {
  const facts = lstatSync(path);
  if (facts.uid !== owner || (facts.mode & writableByOthers) !== 0) return false;
  return (
    facts.isFile() ||
    (facts.isDirectory() && readdirSync(path).every((name) => isProtected(`${path}/${name}`, owner)))
  );
}

function currentUmask(): number {
  const umask = process.umask(0o077);
  process.umask(umask);
  return umask;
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
