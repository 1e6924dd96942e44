/**
 * Observes whether the disk of a file system is present, and which errors ext4 has counted. The list of
 * mounts shows neither: on Linux 6.1 and 6.12, an ext4 that refuses every write is still listed as `rw`.
 */
import type { HostMount } from '../../proto/runtime/check-host.ts';
import type { Observation } from '../items/verdict.ts';
import { type DiskRun, noProblem, type Storage } from './run.ts';
import type { Selection } from './selection.ts';

/** The types whose device number is that of their one block device. That is not so for Btrfs, ZFS or NFS. */
const typesOnOneDevice = /^(?:ext[234]|xfs|f2fs|vfat|exfat|ntfs3?|fuseblk)$/;
/** The values of `last_error_errcode` for EIO, ENOSPC (a full thin pool) and EROFS (an aborted journal). */
const fatalErrorCodes = [2, 6, 8];
/** The unit of the start time of a process in /proc. */
const ticksPerSecond = 100;
const keyPrefix = 'ext4-errors:';

/** What the previous run saw of an ext4. */
interface SeenErrors {
  /** Differs each time that the file system is mounted. */
  readonly mountId: string;
  /** The number of errors, and the time of the last one. */
  readonly errors: string;
  readonly hasFailed: boolean;
}

/** Returns the kernel's name of the device of a mount, such as `dm-4` for /dev/mapper/vg-data. */
export async function deviceNameOf({ facts }: DiskRun, { device }: HostMount): Promise<string | undefined> {
  return /^DEVNAME=(.+)/m.exec(await facts.kernelFile(`/sys/dev/block/${device}/uevent`))?.[1];
}

/** Returns further aspects of the file system of `mount`. `path` names it in the output. */
export async function observeBlockDevice(
  run: DiskRun,
  mount: HostMount,
  path: string,
): Promise<Storage['aspects']> {
  if (!typesOnOneDevice.test(mount.type) || mount.device.startsWith('0:')) return {};
  const name = await deviceNameOf(run, mount);
  if (name !== undefined)
    return { devices: mount.type.startsWith('ext') ? await observeExt4(run, mount, name, path) : noProblem };
  // A container may have no /sys, or one without any block device.
  const present = await run.facts.kernelFolders('/sys/dev/block');
  if (present.length === 0 || present.includes(mount.device)) return {};
  const output = `Disk ${path}: its device ${mount.source} is gone (see dmesg). Reconnect the disk, then unmount the file system and mount it again`;
  return { devices: { state: 'broken', output } };
}

/**
 * ext4 keeps its count of errors on the disk until `e2fsck` clears it. So the count alone says that the file
 * system needs a repair, and only an error since it was mounted can have put it out of service.
 * Debian's Linux 6.1 and 6.12 show only in this count that an error has made the file system read-only.
 */
async function observeExt4(run: DiskRun, mount: HostMount, name: string, path: string): Promise<Observation> {
  const read = async (file: string) => (await run.facts.kernelFile(`/sys/fs/ext4/${name}/${file}`)).trim();
  const count = Number(await read('errors_count'));
  const errorWallSeconds = count > 0 ? Number(await read('last_error_time')) : 0;
  const errors = `${count} ${errorWallSeconds}`;
  // Each mount starts a new kernel thread for the journal.
  const journalPid = await read('journal_task');
  const mountId = `${await run.facts.bootId()} ${journalPid}`;
  const seen = run.memory.get(keyPrefix + mount.device) as SeenErrors | undefined;
  const isSameMount = seen?.mountId === mountId;
  let hasFailed = count > 0 && isSameMount && seen.hasFailed;
  if (count > 0 && !hasFailed && errors !== seen?.errors) {
    const isOfThisMount = isSameMount || errorWallSeconds >= (await mountedWallSeconds(run, journalPid));
    hasFailed = isOfThisMount && (await isLastErrorFatal(run, mount, name));
  }
  run.memory.set(keyPrefix + mount.device, { mountId, errors, hasFailed } satisfies SeenErrors);
  if (count === 0) return noProblem;

  // The source can be /dev/root, which does not exist.
  const device = mount.source.startsWith('/dev/mapper/') ? mount.source : `/dev/${name}`;
  const repair = `run "e2fsck -f ${device}" while the file system is not mounted`;
  const output = hasFailed
    ? `Disk ${path}: the file system has failed after an error (see dmesg). Remove the cause, then ${repair}`
    : `Disk ${path}: ext4 has recorded ${count === 1 ? 'an error' : `${count} errors`} since its last repair. To repair it, ${repair}`;
  return { state: 'broken', severity: hasFailed ? 'critical' : 'warning', output };
}

/**
 * With `errors=continue`, ext4 goes on after it has found a damaged file, but not after its disk or its
 * journal has failed. With `errors=remount-ro`, every error ends all writes.
 */
async function isLastErrorFatal({ facts }: DiskRun, mount: HostMount, name: string): Promise<boolean> {
  const [allOptions, place, code] = await Promise.all([
    // The list of mounts leaves out an option that is the default of this file system.
    facts.kernelFile(`/proc/fs/ext4/${name}/options`),
    facts.kernelFile(`/sys/fs/ext4/${name}/last_error_func`),
    facts.kernelFile(`/sys/fs/ext4/${name}/last_error_errcode`),
  ]);
  const options = [...mount.fileSystemOptions, ...allOptions.split('\n')];
  const stopsWrites = options.includes('errors=remount-ro') && !options.includes('ro');
  return stopsWrites || place.includes('journal') || fatalErrorCodes.includes(Number(code));
}

/**
 * Returns when the thread of a journal started, in Unix seconds. That is the time of the boot if the agent
 * cannot see the thread, and NaN without /proc.
 */
async function mountedWallSeconds({ facts }: DiskRun, journalPid: string): Promise<number> {
  const bootWallSeconds = Number(/^btime (\d+)/m.exec(await facts.kernelFile('/proc/stat'))?.[1]);
  const startTicks = (await facts.kernelFile(`/proc/${journalPid}/stat`)).split(' ')[21] ?? 0;
  return bootWallSeconds + Math.floor(Number(startTicks) / ticksPerSecond);
}

/** Forgets the errors of all file systems that are no longer mounted or selected. */
export function keepSeenErrors({ memory }: DiskRun, { fileSystems }: Selection): void {
  const kept = new Set(fileSystems.map(([{ device }]) => keyPrefix + device));
  for (const key of memory.keys()) if (key.startsWith(keyPrefix) && !kept.has(key)) memory.delete(key);
}
