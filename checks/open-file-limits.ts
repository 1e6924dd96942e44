/** Errors that mean that this agent or its host has too many open files. The checked service may be healthy. */
export const openFileErrors = {
  EMFILE: 'this agent has too many open files: its limit (LimitNOFILE in systemd, ulimit -n) is too low',
  ENFILE: 'this host has too many open files: its limit (sysctl fs.file-max) is reached',
} as const;

/** Looks for such an error, also among the causes of the given one. */
export function findOpenFileError(error: unknown): string | undefined {
  for (let found = error, depth = 0; found instanceof Error && depth < 5; found = found.cause, depth++) {
    const { code } = found as NodeJS.ErrnoException;
    if (code === 'EMFILE' || code === 'ENFILE') return openFileErrors[code];
  }
  return undefined;
}

/** For `catch` after reading a file that may be missing. A file that cannot be opened because of the limit is not missing. */
export function unlessOutOfFiles<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (findOpenFileError(error) !== undefined) throw error;
    return fallback;
  };
}
