/**
 * Finds metadata that `--meta` and another source set to different values. The wrong value would select the
 * wrong fleet checks.
 */
import { basename } from 'node:path';
import { enrollmentFileName } from './enrollment-paths.ts';
import type { Problems } from './problems.ts';
import { formatPlace, type SourceObject, toPlain, valueAt } from './sources/source-tree.ts';

/** Warns at each such value in `layers` that `merged` does not use. */
export function reportReplacedMeta(
  layers: readonly SourceObject[],
  merged: SourceObject,
  problems: Problems,
): void {
  for (const layer of layers) {
    const meta = valueAt(layer, ['node_meta']);
    if (meta?.kind !== 'map') continue;
    for (const [key, { value }] of meta.entries) {
      const path = ['node_meta', key];
      const used = valueAt(merged, path) ?? value;
      const isOfOption = [value, used].some(({ at }) => basename(at.file) === enrollmentFileName);
      if (!isOfOption || toPlain(used) === toPlain(value)) continue;
      problems.warning(
        value.at,
        path,
        `has no effect, because ${formatPlace(used.at)} sets another value: remove one of the two`,
      );
    }
  }
}
