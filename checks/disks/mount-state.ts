/**
 * Decides whether a file system is mounted as it should be, by comparing it with /etc/fstab and with earlier
 * runs.
 */
import type { CheckMemory, FstabEntry, HostMount, MountTable } from '../../proto/runtime/check-host.ts';
import { contains, innermost } from '../mount-points.ts';

/**
 * The mount that held a checked path when the mount was last found healthy. A later run compares with it to
 * notice that the file system was unmounted or has become read-only.
 */
interface SeenMount extends Pick<HostMount, 'path' | 'source'> {
  readonly isWritable: boolean;
  readonly wasInFstab: boolean;
}

/** How `mountProblem` begins the description of a missing mount. */
export const nothingMounted = 'nothing is mounted at';

/**
 * Describes what is wrong with the mount that should contain a path, or returns null if nothing is wrong.
 * `named` is the absolute path as the check names it, and `real` is the same path with symbolic links
 * resolved. Updates `memory`. With `mayBecomeReadOnly`, it does not matter that the mount was writable
 * before.
 */
export function mountProblem(
  { named, real }: { readonly named: string; readonly real: string },
  { mounts, fstab }: MountTable,
  memory: CheckMemory = new Map(),
  mayBecomeReadOnly = false,
): string | null {
  const mount = innermost(mounts, real);
  if (mount === undefined) return null;
  // Find the line of /etc/fstab for this path. The line may name a symbolic link instead of the real path,
  // because `mount` follows links.
  const entry = innermost(
    fstab.map((each) => (each.path === named ? { ...each, path: real } : each)),
    real,
  );
  const seen = memory.get(named) as SeenMount | undefined;
  const isMissing = ({ path }: { readonly path: string }) =>
    contains(path, real) && path.length > mount.path.length;
  if (entry && isMissing(entry)) return `${nothingMounted} ${entry.path}, but /etc/fstab has an entry for it`;
  // Report a file system that was mounted here before and is gone now, unless an automounter manages it. An
  // automounter unmounts idle file systems, and mounts them again at the next access.
  if (seen && isMissing(seen) && mount.type !== 'autofs')
    return `${nothingMounted} ${seen.path}, where ${seen.source} was mounted before`;
  // ext4 still answers `stat` and `statfs` after it has shut down.
  if (mount.fileSystemOptions.includes('shutdown')) return 'the file system has shut down (see dmesg)';
  const mode = entry?.path === mount.path ? modeOf(entry) : null;
  if (mount.isReadOnly && mode !== 'ro' && !mount.isImage) {
    if (mount.isReadOnlyAfterError)
      return 'the file system has become read-only, probably after a disk error (see dmesg)';
    if (mode === 'rw') return 'the file system is mounted read-only, but /etc/fstab says read-write';
    if (!mayBecomeReadOnly && seen?.isWritable && seen.path === mount.path && seen.source === mount.source)
      return 'the file system has become read-only';
  }
  memory.set(named, {
    path: mount.path,
    source: mount.source,
    isWritable: !mount.isReadOnly,
    wasInFstab: entry?.path === mount.path || seen?.wasInFstab === true,
  } satisfies SeenMount);
  return null;
}

/**
 * Whether a line of /etc/fstab asks for a read-only or a writable mount. Returns null for a bind mount
 * without `ro` or `rw`, because such a mount is read-only whenever its source is.
 */
function modeOf({ options }: FstabEntry): 'ro' | 'rw' | null {
  if (options.includes('ro')) return 'ro';
  const isBind = options.includes('bind') || options.includes('rbind');
  return isBind && !options.includes('rw') ? null : 'rw';
}

/**
 * Whether /etc/fstab has listed this mount at some time. A person who removes the line wants the mount to
 * end.
 */
export function wasInFstab(memory: CheckMemory, path: string): boolean {
  return (memory.get(path) as SeenMount | undefined)?.wasInFstab === true;
}

/** Forgets what `mountProblem` has remembered about all paths but `paths`. */
export function keepSeenMounts(memory: CheckMemory, paths: readonly string[]): void {
  const kept = new Set(paths);
  for (const key of memory.keys()) if (key.startsWith('/') && !kept.has(key)) memory.delete(key);
}

/**
 * Whether this host cannot add data to the file system of `mount`. A read-only mount alone does not prove
 * that: the read-only volume of a container is usually writable outside the container.
 */
export function isReadOnlyEverywhere(mount: HostMount, { mounts, fstab }: MountTable): boolean {
  if (mount.fileSystemOptions.includes('ro')) return true;
  return (
    fstab.some((entry) => entry.path === mount.path && modeOf(entry) === 'ro') &&
    mounts.every(({ device, isReadOnly }) => isReadOnly || device !== mount.device)
  );
}
