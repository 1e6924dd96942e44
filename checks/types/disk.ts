/**
 * The check type `disk`, for one path or for a pattern such as `*`. It finds the file systems, pools, RAID
 * arrays and quotas that the check selects. The files in `checks/disks/` observe each of these kinds.
 *
 * A file system that hangs makes only the checks critical that need it.
 */
import { posix } from 'node:path';
import { messageOf } from '../../proto/errors.ts';
import type { HostMount, MountTable } from '../../proto/runtime/check-host.ts';
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { joinNames } from '../../proto/wording/join-names.ts';
import { keepSeenErrors } from '../disks/block-device.ts';
import { observeFileSystem, observeUnmounted } from '../disks/file-system.ts';
import { judgeAsItems, judgeAsOne } from '../disks/judge.ts';
import { observeLostMounts } from '../disks/lost-after-reboot.ts';
import { observeArrays } from '../disks/md.ts';
import { keepSeenMounts, wasInFstab } from '../disks/mount-state.ts';
import { type DiskHost, DiskRun, type Storage } from '../disks/run.ts';
import { type Selection, selectByPattern, selectMount } from '../disks/selection.ts';
import { observePools } from '../disks/zfs.ts';
import { innermost } from '../mount-points.ts';
import { findOpenFileError } from '../open-file-limits.ts';
import type { Metric } from '../perfdata.ts';
import { type CheckResult, type CheckType, critical, type ItemResult, warning } from './check-type.ts';
import { foundItems } from './items.ts';

export function diskCheck(host: DiskHost): CheckType<SpecOf<'disk'>> {
  return {
    async run(spec, context) {
      const run = new DiskRun(host, spec, context);
      try {
        return await (spec.pattern
          ? checkPattern(run, spec.pattern)
          : checkPath(run, posix.resolve(spec.path)));
      } catch (error) {
        return critical(`Disk ${spec.path}: ${findOpenFileError(error) ?? messageOf(error)}`);
      }
    },
  };
}

async function checkPath(run: DiskRun, named: string): Promise<CheckResult> {
  const space = await run.measure(named);
  // List the mounts only now, because the access may have made an automounter mount the file system.
  const table = await run.facts.mounts();
  const mount = innermost(table.mounts, space.real) ?? unknownMount;
  keepSeenMounts(run.memory, [named]);
  const found = await observe(run, selectMount(table, mount, named));
  const result = judgeAsOne(run, found);
  const notes = [...run.notes].filter((note) => !result.output.includes(note));
  return { ...result, output: [result.output, ...notes].join('. ') };
}

/** Stands for the mount of a path on a system without /proc. */
const unknownMount: HostMount = {
  path: '/',
  type: '',
  source: '',
  device: '',
  root: '/',
  fileSystemOptions: [],
  isImage: false,
  isReadOnly: false,
  isReadOnlyAfterError: false,
};

async function checkPattern(run: DiskRun, pattern: ItemPattern): Promise<CheckResult> {
  const table = await run.facts.mounts();
  if (table.mounts.length === 0)
    return warning('The file systems cannot be listed: /proc/self/mountinfo is not readable');
  let selection = await select(run, table, pattern);
  let found = await observe(run, selection);
  // The reason for a failure may be that somebody has unmounted a file system during this run.
  if (found.some(({ aspects }) => Object.values(aspects).some(({ state }) => state === 'broken'))) {
    const remaining = stillMounted(table, await run.facts.mounts());
    if (remaining.length < table.mounts.length) {
      selection = await select(run, { ...table, mounts: remaining }, pattern);
      found = await observe(run, selection);
    }
  }
  found.push(...(await observeLostMounts(run, selection)));
  // Forget mounts that are gone. Otherwise a disk that is later mounted read-only on purpose would be
  // reported.
  const listedDatasets = selection.datasets.flat().filter(({ path }) => wasInFstab(run.memory, path));
  keepSeenMounts(
    run.memory,
    [...selection.fileSystems.flat(), ...listedDatasets].map(({ path }) => path),
  );

  const { items, unmeasured } = judgeAsItems(run, selection, found);
  if (unmeasured.length > 0) run.notes.add(`The agent cannot reach or measure ${joinNames(unmeasured)}`);
  const result = foundItems('file system', items);
  const seesNothing = table.isOfHostRoot === true && items.length === 0 && unmeasured.length > 0;
  if (seesNothing)
    run.notes.add("Let the agent's user enter the folders above the mounts, as with --group-add");
  // The fullest come first, because the agent keeps the history of only the first values of a check.
  const fullestFirst = items.toSorted(
    (a, b) => (highestShare(b)?.value ?? -1) - (highestShare(a)?.value ?? -1),
  );
  const metrics = fullestFirst.flatMap(({ name, metrics = [] }) =>
    metrics.map((metric) => ({ ...metric, name: `${name} ${metric.name}` })),
  );
  return {
    ...result,
    status: seesNothing ? 'warning' : result.status,
    output: [result.output, ...describeFullest(fullestFirst), ...run.notes].join('. '),
    metrics,
  };
}

/** Returns the item's highest percentage: that of its space, inodes, quota or metadata. */
function highestShare({ metrics = [] }: ItemResult): Metric | undefined {
  return metrics.filter(({ unit }) => unit === '%').sort((a, b) => b.value - a.value)[0];
}

/**
 * Returns a sentence about the first item, or none if nothing was measured. The figure causes no Raft writes,
 * because the agent sends the output of a passing check to the servers only when the status changes.
 */
function describeFullest([fullest, ...others]: readonly ItemResult[]): string[] {
  const share = fullest && highestShare(fullest);
  if (!share) return [];
  const used = `${share.value.toFixed(1)} % ${share.name === 'used' ? '' : `of its ${share.name} `}used`;
  return [
    others.length === 0 ? `${fullest.name} has ${used}` : `The fullest is ${fullest.name}, with ${used}`,
  ];
}

/**
 * Selects the mounts. A line of /etc/fstab may name a symbolic link, which then counts as a further mount
 * point.
 */
async function select(run: DiskRun, table: MountTable, pattern: ItemPattern): Promise<Selection> {
  const selection = selectByPattern(table, pattern);
  if (selection.unmounted.length === 0) return selection;
  const linked = await Promise.all(
    selection.unmounted.flat().map(async ({ path }) => {
      const space = await run.measure(path);
      const target = table.mounts.find((mount) => mount.path === space.real);
      return target ? { ...target, path } : [];
    }),
  );
  return selectByPattern({ ...table, mounts: [...table.mounts, ...linked.flat()] }, pattern);
}

function stillMounted(before: MountTable, now: MountTable): HostMount[] {
  const paths = new Set(now.mounts.map(({ path }) => path));
  return before.mounts.filter(({ path }) => paths.has(path));
}

/** Observes everything at the same time, so that a file system that hangs does not delay the others. */
async function observe(run: DiskRun, selection: Selection): Promise<Storage[]> {
  keepSeenErrors(run, selection);
  const found = await Promise.all([
    ...selection.fileSystems.map((mounts) => observeFileSystem(run, selection, mounts)),
    ...selection.unmounted.map(observeUnmounted),
    observePools(run, selection),
    observeArrays(run, selection),
  ]);
  return found.flat();
}
