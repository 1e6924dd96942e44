/** Notices when the file of a `${file:…}` is replaced, or arrives after the start, as with a late mount. */
import { stat } from 'node:fs/promises';
import type { Clock } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';

const pollMs = 5_000;

/** Returns the paths of the `${file:…}` in a text. */
export function filesNamedIn(text: string): string[] {
  return [...text.matchAll(/\$\{file:(\/[^}]*)\}/g)].map(([, path]) => path!);
}

/** Calls `onChange` after each change of the files, until `signal` aborts. A file that disappears is no change. */
export async function watchSecretFiles(
  paths: () => readonly string[],
  onChange: () => Promise<void>,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  let known = new Map<string, string>();
  let lastPollWallMs = performance.timeOrigin;
  while (!signal.aborted) {
    const startWallMs = clock.wallMs();
    const seen = new Map<string, string>();
    let hasChanged = false;
    for (const path of new Set(paths())) {
      const file = await stat(path).catch(() => null);
      seen.set(path, file ? `${file.dev} ${file.ino} ${file.ctimeMs}` : '');
      // A file that is new in the list may have changed since it was read.
      if (file)
        hasChanged ||= known.has(path) ? known.get(path) !== seen.get(path) : file.ctimeMs >= lastPollWallMs;
    }
    [known, lastPollWallMs] = [seen, startWallMs];
    if (hasChanged && !signal.aborted) await onChange();
    await sleep(clock, pollMs, signal);
  }
}
