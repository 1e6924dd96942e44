/**
 * Errors that mean that this agent or its host has too many open files. The checked service may be healthy.
 */
export const openFileErrors = {
  EMFILE: 'this agent has too many open files: its limit (LimitNOFILE in systemd, ulimit -n) is too low',
  ENFILE: 'this host has too many open files: its limit (sysctl fs.file-max) is reached',
} as const;

/** Returns the explanation from `openFileErrors` if the error, or one of its causes, is EMFILE or ENFILE. */
export function findOpenFileError(error: unknown): string | undefined {
  for (let found = error, depth = 0; found instanceof Error && depth < 5; found = found.cause, depth++) {
    const { code } = found as NodeJS.ErrnoException;
    if (code === 'EMFILE' || code === 'ENFILE') return openFileErrors[code];
  }
  return undefined;
}

/**
 * Returns a `catch` handler for reading a file that may be missing. The handler returns `fallback`, but
 * rethrows "too many open files" errors, because the file may well exist.
 */
export function unlessOutOfFiles<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (findOpenFileError(error) !== undefined) throw error;
    return fallback;
  };
}
