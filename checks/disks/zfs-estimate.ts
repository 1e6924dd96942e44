/**
 * Estimates the space of a ZFS pool and of its quotas from `statfs`, for an agent that may not run `zfs`. Each dataset
 * reports its own data, and the free space of the pool or of the quota that limits it. Snapshots and volumes are missing
 * from the used space, so the estimate warns late, but it reaches 100 % when the pool does.
 */
import type { Space } from './space.ts';

/** Returns the space of `pool` and of each dataset that seems to have a quota. Both maps have dataset names as keys. */
export function estimateSpace(pool: string, measured: ReadonlyMap<string, Space>): Map<string, Space> {
  if (measured.size === 0) return new Map();
  const poolFreeBytes = measured.get(pool)?.freeBytes ?? Math.max(...[...measured.values()].map(({ freeBytes }) => freeBytes));
  const limits = new Map([[pool, { totalBytes: poolFreeBytes, freeBytes: poolFreeBytes }]]);
  for (const [name, { totalBytes, freeBytes }] of [...measured].sort(([a], [b]) => a.length - b.length)) {
    // A limit with less free space than this dataset has is a `refquota`, which does not apply to descendants.
    const above = withAncestors(name).flatMap((each) => {
      const limit = limits.get(each);
      return limit && (each === pool || !isClearlyLess(limit.freeBytes, freeBytes)) ? limit : [];
    });
    if (above.every((limit) => isClearlyLess(freeBytes, limit.freeBytes))) limits.set(name, { totalBytes, freeBytes });
    for (const limit of above) limit.totalBytes += totalBytes - freeBytes;
  }
  return limits;
}

/** The datasets are measured at slightly different times, so small differences come from writes, not from a quota. */
function isClearlyLess(bytes: number, otherBytes: number): boolean {
  return bytes < otherBytes * 0.9 - 1024 * 1024;
}

/** For `tank/a/b`, returns `tank`, `tank/a` and `tank/a/b`. */
export function withAncestors(dataset: string): string[] {
  return dataset.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'));
}
