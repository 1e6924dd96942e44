/** Limits of file descriptors. Each connection, open file and child process uses some. */
import { closeSync, openSync, readFileSync } from 'node:fs';

/**
 * Returns the maximum number of file descriptors of this process, or 1,024 if the limit cannot be read.
 * Node.js raises its soft limit to the hard limit at start.
 */
export function openFilesMax(): number {
  try {
    const limits = readFileSync('/proc/self/limits', 'latin1');
    const [, soft] = /^Max open files +(\d+)/m.exec(limits) ?? [];
    return Number(soft ?? Number.MAX_SAFE_INTEGER);
  } catch {
    return 1_024;
  }
}

/**
 * Number of file descriptors that must be free before a module is loaded. A library such as zod opens about
 * this many files at once.
 */
const filesMax = 128;

/**
 * Calls `import()` only if enough descriptors are free. If a file of a module cannot be opened, Node.js
 * treats the module as broken until the process ends. Rejects with the system's error (EMFILE, ENFILE); a
 * later call may succeed.
 */
export async function loadSafely<Module>(load: () => Promise<Module>): Promise<Module> {
  const opened: number[] = [];
  try {
    while (opened.length < filesMax) opened.push(openSync('/dev/null', 'r'));
  } finally {
    for (const file of opened) closeSync(file);
  }
  return load();
}
