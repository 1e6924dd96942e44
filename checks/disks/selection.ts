/**
 * Decides which mounts a `disk` check examines, and which of them belong to the same file system.
 *
 * A pattern ignores the lines of /etc/fstab with `noauto`, but not those with `nofail`, which only lets the
 * boot go on without a disk that is still meant to be there.
 */
import type { FstabEntry, HostMount, MountTable } from '../../proto/runtime/check-host.ts';
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';
import { innermost } from '../mount-points.ts';
import { selectorOf } from '../types/items.ts';

/**
 * The types of file systems that a pattern such as `disk: "*"` skips, because they are not real disks. All
 * other types are checked, including unknown types such as a new network file system.
 */
const ignoredTypes = new Set(
  [
    // Interfaces of the kernel.
    'autofs binfmt_misc bpf cgroup cgroup2 configfs cpuset debugfs devpts efivarfs fusectl mqueue nfsd nsfs proc pstore',
    'resctrl rpc_pipefs securityfs selinuxfs sysfs tracefs',
    // File systems in memory.
    'devtmpfs hugetlbfs ramfs rootfs tmpfs',
    // Layers of containers, which show the space of another file system.
    'aufs overlay fuse.fuse-overlayfs',
    // Images, such as snaps and DVDs, which are always full.
    'cramfs erofs iso9660 romfs squashfs udf fuse.snapfuse fuse.squashfuse',
    // Helpers of containers, virtual machines and desktops.
    'fuse.lxcfs fuse.vmware-vmblock fuse.gvfsd-fuse fuse.portal',
  ].flatMap((line) => line.split(' ')),
);
/**
 * Mount points that a container engine adds to a container, such as /etc/hosts. They are skipped, because
 * they would report a disk of the host as a disk of the container.
 */
const ignoredPaths =
  /^\/(?:etc\/(?:hosts|hostname|resolv\.conf)$|run\/(?:host\/|\.containerenv$)|dev\/termination-log$)/;

export type Group<Member> = readonly [Member, ...Member[]];

export interface Selection {
  readonly table: MountTable;
  /** The absolute path that the check names, or null if the check has a pattern. */
  readonly named: string | null;
  /**
   * The selected mounts of each file system except ZFS, with the mount that best names the file system first.
   */
  readonly fileSystems: readonly Group<HostMount>[];
  /** The same for each ZFS dataset. In a system container, datasets are among `fileSystems` instead. */
  readonly datasets: readonly Group<HostMount>[];
  /** The lines of /etc/fstab at whose mount points nothing is mounted, grouped by file system. */
  readonly unmounted: readonly Group<FstabEntry>[];
  /** Whether the check selects the pool or array with this name, even if no selected mount uses it. */
  selects(name: string): boolean;
  excludes(name: string): boolean;
}

export function selectMount(table: MountTable, mount: HostMount, named: string): Selection {
  return {
    table,
    named,
    ...byFileSystem(table, [mount]),
    unmounted: [],
    selects: () => false,
    excludes: () => false,
  };
}

export function selectByPattern(table: MountTable, pattern: ItemPattern): Selection {
  const isSelected = selectorOf(pattern);
  const isAllowed = selectorOf({ ...pattern, include: '*' });
  const required = requiredMounts(table).filter(({ path }) => isSelected(path));
  const isLasting = ({ path }: HostMount) => path === '/' || required.some((entry) => entry.path === path);
  // The root of a host can fill up even if it is an overlay or in memory, as on some appliances.
  const isWritableRoot = ({ path, isReadOnly }: HostMount) =>
    table.isOfHostRoot && path === '/' && !isReadOnly;
  const mounts = table.mounts
    .filter((mount) => (isDisk(mount) || isWritableRoot(mount)) && isSelected(mount.path))
    .sort(
      (a, b) =>
        Number(isLasting(b)) - Number(isLasting(a)) ||
        Number(a.isReadOnly) - Number(b.isReadOnly) ||
        a.path.length - b.path.length,
    );
  // A mount of type `autofs` counts as mounted here. It is not measured, because that would trigger the real
  // mount.
  const missing = required.filter((entry) => !table.mounts.some(({ path }) => path === entry.path));
  // An LXC container sees all pools and arrays of its host in /proc, including those that the container does
  // not use.
  const isLxc = table.isOfContainer || table.mounts.some(({ path }) => path === '/proc/meminfo');
  return {
    table,
    named: null,
    ...byFileSystem(table, mounts),
    unmounted: groupsOf(missing, (entry) => sourceOf(entry, missing)),
    selects: (name) => !isLxc && isSelected(name),
    excludes: (name) => !isAllowed(name),
  };
}

/** Returns the lines of /etc/fstab that `disk: "*"` reports while nothing is mounted for them. */
export function requiredMounts({ fstab }: MountTable): FstabEntry[] {
  return fstab.filter((entry) => isDisk(entry) && !entry.options.includes('noauto'));
}

/**
 * Whether it is a warning if these mounts cannot be measured: the check names them, or /etc/fstab lists one
 * of them.
 */
export function mustBeMeasured({ named, table }: Selection, mounts: readonly HostMount[]): boolean {
  return named !== null || table.fstab.some((entry) => mounts.some(({ path }) => path === entry.path));
}

/** Whether the mount is a ZFS dataset. The snapshots that ZFS mounts on access do not count. */
export function isDataset({ type, source }: HostMount): boolean {
  return (type === 'zfs' || type === 'fuse.zfs') && !source.includes('@');
}

function isDisk({ path, type }: Pick<HostMount, 'path' | 'type'>): boolean {
  return !ignoredTypes.has(type) && !ignoredPaths.test(path);
}

function byFileSystem(
  table: MountTable,
  mounts: readonly HostMount[],
): Pick<Selection, 'fileSystems' | 'datasets'> {
  const groups = groupsOf(mounts, ({ device }) => device);
  // The host reports the pool. To a container, a dataset is a file system whose size is its quota.
  if (table.isOfContainer) return { fileSystems: groups, datasets: [] };
  return {
    fileSystems: groups.filter(([mount]) => !isDataset(mount)),
    datasets: groups.filter(([mount]) => isDataset(mount)),
  };
}

/**
 * Identifies the file system that a line of /etc/fstab needs. A bind mount needs the file system that holds
 * its source.
 */
function sourceOf(entry: FstabEntry, missing: readonly FstabEntry[]): string {
  const { source, path, type } = innermost(missing, entry.source) ?? entry;
  if (type === 'zfs') return source.split('/')[0]!;
  // Unrelated lines can share a word such as `none`.
  return /[/=:]/.test(source) ? source : path;
}

/** Groups the members that have the same key, and keeps their order. */
export function groupsOf<Member>(
  members: readonly Member[],
  keyOf: (member: Member) => string,
): Group<Member>[] {
  return [...Map.groupBy(members, keyOf).values()] as Array<[Member, ...Member[]]>;
}
