/**
 * Checks all file systems whose mount point matches a pattern, such as `disk: "*"`. A mount that disappears
 * is a failure only if /etc/fstab says that it must be mounted.
 */
import type { HostFacts, HostMount, MountTable } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { joinNames } from '../../proto/text/join-names.ts';
import { type CheckResult, type CheckType, type ItemResult, warning } from './check-type.ts';
import { diskCheck } from './disk.ts';
import { foundItems, selectorOf } from './items.ts';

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

/** The check type `disk`, for a single path as well as for a pattern. */
export function diskOrPatternCheck(
  facts: Pick<HostFacts, 'disk' | 'mounts'>,
  clock: Clock,
): CheckType<SpecOf<'disk'>> {
  const single = diskCheck(facts, clock);
  return {
    async run(spec, context) {
      if (spec.pattern === undefined) return single.run(spec, context);
      const result = await checkFileSystems(facts, spec.pattern, (path) =>
        single.run({ ...spec, path }, context),
      );
      // Forget the earlier state of mounts that have disappeared. Otherwise a disk that is later mounted
      // read-only on purpose would be reported as having become read-only.
      for (const path of context.memory?.keys() ?? []) {
        if (result.items?.every(({ name }) => name !== path)) context.memory?.delete(path);
      }
      return result;
    },
  };
}

/** Lists the file systems that match the pattern, and calls `judge` with the mount point of each, all at the same time. */
async function checkFileSystems(
  facts: Pick<HostFacts, 'mounts'>,
  pattern: ItemPattern,
  judge: (path: string) => Promise<CheckResult>,
): Promise<CheckResult> {
  const table = await facts.mounts();
  if (table.mounts.length === 0)
    return warning('The file systems cannot be listed: /proc/self/mountinfo is not readable');
  const judged = await Promise.all(
    pathsToCheck(table, pattern).map(async (path) => ({ name: path, ...(await judge(path)) })),
  );
  // List again after a failure, because the reason may be that somebody unmounted the file system during this run.
  const { mounts } = judged.every(({ status }) => status === 'passing') ? table : await facts.mounts();
  const unreachable: string[] = [];
  const items = judged.flatMap((item): ItemResult[] => {
    const isExpected = expectedMounts(table).some(({ path }) => path === item.name);
    if (!isExpected && !mounts.some(({ path }) => path === item.name)) return [];
    // Skip mounts that the agent cannot reach, unless /etc/fstab lists them. Docker, Kubernetes and desktops
    // mount file systems below folders that only their owner may enter, and a mount is also out of reach when
    // another mount covers its parent folder. Neither case means that the disk has a problem.
    const code = item.details?.errorCode;
    if (code !== 'EACCES' && (code !== 'ENOENT' || isExpected)) return [item];
    if (isExpected)
      return [
        {
          name: item.name,
          ...warning(`${item.output}. Let the agent's user enter the folders above it, or exclude it.`),
        },
      ];
    unreachable.push(item.name);
    return [];
  });
  const result = foundItems('file system', items);
  const note = unreachable.length === 0 ? '' : `. The agent cannot reach ${joinNames(unreachable)}`;
  const metrics = items.flatMap(({ name, metrics = [] }) =>
    metrics.map((metric) => ({ ...metric, name: `${name} ${metric.name}` })),
  );
  return { ...result, output: result.output + note, metrics };
}

/**
 * Returns the paths to check: one mount point for each file system that matches the pattern, and the matching
 * mount points in /etc/fstab at which nothing is mounted.
 */
function pathsToCheck(table: MountTable, pattern: ItemPattern): string[] {
  const isSelected = selectorOf(pattern);
  const isWanted = ({ path, type }: Pick<HostMount, 'path' | 'type'>) =>
    !ignoredTypes.has(type) && !ignoredPaths.test(path) && isSelected(path);
  const expected = expectedMounts(table).filter(isWanted);
  // Check each device only once, so that a full disk is one problem even if bind mounts or Btrfs subvolumes
  // show it in several places. Prefer `/` or a mount point from /etc/fstab, and then the shortest path.
  const isLasting = ({ path }: HostMount) => path === '/' || expected.some((entry) => entry.path === path);
  const preferred = table.mounts
    .filter(isWanted)
    .sort((a, b) => Number(isLasting(b)) - Number(isLasting(a)) || a.path.length - b.path.length);
  const pathOfDevice = new Map(preferred.reverse().map(({ device, path }) => [device, path]));
  // A mount of type `autofs` counts as mounted here. It is not checked, because a check would trigger the real mount.
  const missing = expected.filter((entry) => !table.mounts.some(({ path }) => path === entry.path));
  return [...new Set([...pathOfDevice.values(), ...missing.map(({ path }) => path)])].sort();
}

function expectedMounts({ fstab }: MountTable): MountTable['fstab'] {
  return fstab.filter(({ options }) => !options.includes('noauto'));
}
