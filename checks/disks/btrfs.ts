/**
 * Observes what `statfs` does not show about Btrfs: its devices, metadata and quotas. Every user may read
 * them in /sys.
 */
import { posix } from 'node:path';
import type { DiskSpace, HostMount } from '../../proto/runtime/check-host.ts';
import type { Observation } from '../items/verdict.ts';
import type { ValueThresholds } from '../types/thresholds.ts';
import { type DiskRun, noProblem, type Storage } from './run.ts';
import { type Group, groupsOf, mustBeMeasured, type Selection } from './selection.ts';
import { fullestLimit, observeSpace, type Space } from './space.ts';

/**
 * Btrfs reserves metadata space for the worst case of each change, and so refuses writes while about this
 * much is free.
 */
const unusableMetadataBytes = 4 * 1024 * 1024;

interface Btrfs {
  /** Its folder in /sys/fs/btrfs. */
  readonly folder: string;
  /** The kernel's names of the devices that are present, such as `sda1`. */
  readonly devices: readonly string[];
}

/**
 * Returns further aspects of the file system, and the quotas of its mounted subvolumes. `space` is null if it
 * is unknown.
 */
export async function observeBtrfs(
  run: DiskRun,
  selection: Selection,
  mounts: Group<HostMount>,
  space: DiskSpace | null,
  thresholds: ValueThresholds,
): Promise<{ aspects: Storage['aspects']; quotas: Storage[] }> {
  const [{ path }] = mounts;
  const btrfs = await findBtrfs(run, mounts[0]);
  const unknown: Observation = {
    state: 'unmeasurable',
    output: `The details of Btrfs at ${path} are unknown`,
  };
  // The host of a system container reports the devices.
  const hasOwnDevices = !selection.table.isOfContainer;
  if (btrfs === undefined) {
    const output = `The agent cannot see the devices, metadata and quotas of ${path}: let the agent read /sys/fs/btrfs`;
    run.notes.add(output);
    const devices = { ...unknown, output, isExpected: mustBeMeasured(selection, mounts) };
    return { aspects: { ...(hasOwnDevices && { devices }), metadata: unknown }, quotas: [] };
  }
  const room = space && (await metadataSpace(run, btrfs, space));
  const metadata = room ? observeSpace(`Btrfs metadata of ${path}`, room, thresholds, 'metadata') : noProblem;
  const subvolumes = groupsOf(mounts, subvolumeOf);
  const devices = hasOwnDevices ? await observeDevices(run, btrfs, path) : noProblem;
  return {
    aspects: { devices, metadata: space ? metadata : unknown },
    quotas: await Promise.all(subvolumes.map((each) => observeQuota(run, btrfs, each))),
  };
}

/**
 * Finds the file system of a mount in /sys, by the name of its device. The packaged service cannot look into
 * /dev.
 */
export async function findBtrfs({ facts }: DiskRun, { source }: HostMount): Promise<Btrfs | undefined> {
  const name = posix.basename(source);
  const uuids = (await facts.kernelFolders('/sys/fs/btrfs')).filter((each) => each.includes('-'));
  for (const uuid of uuids) {
    const folder = `/sys/fs/btrfs/${uuid}`;
    const devices = await facts.kernelFolders(`${folder}/devices`);
    if (uuids.length === 1 || uuid === name || devices.includes(name)) return { folder, devices };
    for (const device of devices.filter((each) => each.startsWith('dm-'))) {
      if ((await facts.kernelFile(`${folder}/devices/${device}/dm/name`)).trim() === name)
        return { folder, devices };
    }
  }
  return undefined;
}

async function observeDevices(
  { facts }: DiskRun,
  { folder, devices }: Btrfs,
  path: string,
): Promise<Observation> {
  const ids = await facts.kernelFolders(`${folder}/devinfo`);
  if (ids.length < 2) return noProblem;
  const faults: string[] = [];
  const missing: string[] = [];
  for (const id of ids) {
    if (Number(await facts.kernelFile(`${folder}/devinfo/${id}/missing`)) === 1) {
      missing.push(id);
      faults.push(`device ${id} is missing (present: ${devices.join(', ')})`);
    } else if (
      // A device that dies while it is mounted does not count as missing.
      /^(?:write|flush)_errs [1-9]/m.test(await facts.kernelFile(`${folder}/devinfo/${id}/error_stats`))
    )
      faults.push(`writes to device ${id} have failed`);
  }
  if (faults.length === 0) return noProblem;
  // What was written in a degraded mount can have the profile `single`, and a scrub does not copy it.
  const output =
    `Btrfs at ${path} is degraded: ${faults.join(', ')}. See "btrfs filesystem show ${path}". ` +
    `After the repair and a scrub, run "btrfs device stats --reset ${path}". If "btrfs filesystem df ${path}" ` +
    'then warns of multiple profiles, convert them with "btrfs balance", or some data has no copy';
  return {
    state: 'broken',
    severity: 'warning',
    output,
    findings: [`${missing.length} of ${faults.length} missing`],
  };
}

/**
 * Returns the space for metadata: its block groups, and the unallocated space from which Btrfs can add more.
 * Returns undefined if data and metadata share their block groups.
 */
async function metadataSpace(
  run: DiskRun,
  { folder }: Btrfs,
  { freeBytes }: DiskSpace,
): Promise<Space | undefined> {
  const read = async (kind: string) => {
    const [total = 0, used = 0, onDisk = 0] = await readNumbers(run, `${folder}/allocation/${kind}`, [
      'total_bytes',
      'bytes_used',
      'disk_total',
    ]);
    return { total, used, copies: onDisk / total || 1 };
  };
  const [data, metadata, [reserveBytes = 0, readOnlyBytes = 0]] = await Promise.all([
    read('data'),
    read('metadata'),
    readNumbers(run, `${folder}/allocation`, ['global_rsv_size', 'data/bytes_readonly']),
  ]);
  if (metadata.total === 0) return undefined;
  // `statfs` adds the usable unallocated space to the free space in the data block groups. The sizes of the
  // devices would give too much if the devices of a mirror differ in size, or if the file system is smaller
  // than its device.
  const unallocatedBytes = Math.max(0, freeBytes - (data.total - data.used - readOnlyBytes)) * data.copies;
  return fullestLimit([
    [
      metadata.used + reserveBytes + unusableMetadataBytes,
      metadata.total + unallocatedBytes / metadata.copies,
    ],
  ]);
}

async function observeQuota(run: DiskRun, { folder }: Btrfs, mounts: Group<HostMount>): Promise<Storage> {
  const id = `${folder}/qgroups/0_${subvolumeOf(mounts[0])}`;
  const [referenced = 0, referencedMax = 0, exclusive = 0, exclusiveMax = 0] = await readNumbers(run, id, [
    'referenced',
    'max_referenced',
    'exclusive',
    'max_exclusive',
  ]);
  const limit = fullestLimit([
    [referenced, referencedMax],
    [exclusive, exclusiveMax],
  ]);
  const canFill = mounts.some(({ isReadOnly }) => !isReadOnly);
  const space =
    limit && canFill
      ? observeSpace(`Btrfs quota of ${mounts[0].path}`, limit, run.thresholds, 'quota')
      : noProblem;
  return { kind: 'quota', id, names: mounts.map(({ path }) => path), aspects: { space } };
}

function subvolumeOf({ fileSystemOptions }: HostMount): string {
  return fileSystemOptions.find((option) => option.startsWith('subvolid='))?.split('=')[1] ?? '';
}

/** A file that is missing counts as 0. */
function readNumbers({ facts }: DiskRun, folder: string, files: readonly string[]): Promise<number[]> {
  return Promise.all(files.map(async (file) => Number(await facts.kernelFile(`${folder}/${file}`))));
}
