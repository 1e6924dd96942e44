/**
 * Estimates the space of a ZFS pool and of its quotas from `statfs`, for an agent that may not run `zfs`.
 * Each dataset reports its own data, and the free space of the pool or of the quota that limits it. No
 * dataset reports snapshots and volumes, so the estimate can be too low, but it reaches 100 % when the pool
 * does.
 */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import type { Space } from './space.ts';

/** Begins the keys in the check's memory for the most free bytes that each pool has had. */
const mostFreePrefix = 'zfs-most-free:';

/**
 * Returns the space of `pool` and of each dataset that seems to have a quota. Both maps have dataset names as
 * keys.
 */
export function estimateSpace(
  pool: string,
  measured: ReadonlyMap<string, Space>,
  memory: CheckMemory,
): Map<string, Space> {
  if (measured.size === 0) return new Map();
  const poolFreeBytes =
    measured.get(pool)?.freeBytes ?? Math.max(...[...measured.values()].map(({ freeBytes }) => freeBytes));
  const limits = new Map([[pool, { totalBytes: poolFreeBytes, freeBytes: poolFreeBytes }]]);
  for (const [name, { totalBytes, freeBytes }] of [...measured].sort(([a], [b]) => a.length - b.length)) {
    // A limit with less free space than this dataset has is a `refquota`, which does not apply to
    // descendants.
    const above = withAncestors(name).flatMap((each) => {
      const limit = limits.get(each);
      return limit && (each === pool || !isClearlyLess(limit.freeBytes, freeBytes)) ? limit : [];
    });
    if (above.every((limit) => isClearlyLess(freeBytes, limit.freeBytes)))
      limits.set(name, { totalBytes, freeBytes });
    for (const limit of above) limit.totalBytes += totalBytes - freeBytes;
  }
  // A pool is at least as large as its free space once was. That reveals the snapshots that have grown since
  // then.
  if (measured.has(pool)) {
    const mostFreeBytes = Math.max(poolFreeBytes, Number(memory.get(mostFreePrefix + pool) ?? 0));
    memory.set(mostFreePrefix + pool, mostFreeBytes);
    const space = limits.get(pool)!;
    space.totalBytes = Math.max(space.totalBytes, mostFreeBytes);
  }
  return limits;
}

/** Forgets what `estimateSpace` has remembered about all pools but `pools`. */
export function keepEstimates(memory: CheckMemory, pools: readonly string[]): void {
  for (const key of memory.keys()) {
    if (key.startsWith(mostFreePrefix) && !pools.includes(key.slice(mostFreePrefix.length)))
      memory.delete(key);
  }
}

/**
 * The datasets are measured at slightly different times, so small differences come from writes, not from a
 * quota.
 */
function isClearlyLess(bytes: number, otherBytes: number): boolean {
  return bytes < otherBytes * 0.9 - 1024 * 1024;
}

/** For `tank/a/b`, returns `tank`, `tank/a` and `tank/a/b`. */
export function withAncestors(dataset: string): string[] {
  return dataset.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'));
}
