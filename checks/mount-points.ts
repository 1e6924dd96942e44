/** Finds the mount that holds a path. */

/** Whether `path` is `folder` or lies below it. */
export function contains(folder: string, path: string): boolean {
  return folder === '/' || path === folder || path.startsWith(`${folder}/`);
}

/**
 * Returns the entry with the longest mount point that contains `path`. If several entries share that mount
 * point, the last wins, because a later mount hides earlier mounts.
 */
export function innermost<Entry extends { readonly path: string }>(
  entries: readonly Entry[],
  path: string,
): Entry | undefined {
  let best: Entry | undefined;
  for (const entry of entries) {
    if (contains(entry.path, path) && entry.path.length >= (best?.path.length ?? 0)) best = entry;
  }
  return best;
}
