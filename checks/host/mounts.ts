/**
 * Parses the list of mounted file systems (proc_pid_mountinfo(5)), and compares it with what the host is configured to
 * mount (fstab(5)).
 */
import { readFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { FstabEntry, HostMount, MountTable } from '../../proto/check-host.ts';
import { unlessOutOfFiles } from '../open-file-limits.ts';

export interface Mount {
  /** Device number as `MAJOR:MINOR`. All mounts of one file system share it. */
  readonly device: string;
  /** Folder within the file system that is mounted. */
  readonly root: string;
  readonly mountPoint: string;
  /** Options of this mount, such as `rw`. */
  readonly options: readonly string[];
  readonly type: string;
  readonly source: string;
  /** Options of the file system itself, which all of its mounts share. */
  readonly fileSystemOptions: readonly string[];
}

/** File system types that are always read-only. */
const readOnlyTypes = /^(?:cramfs|erofs|iso9660|romfs|squashfs|udf)$/;

export function parseMountinfo(text: string): Mount[] {
  return text.split('\n').flatMap((line) => {
    const [mount = '', fileSystem] = line.split(' - ');
    if (fileSystem === undefined) return [];
    const [, , device = '', root = '', mountPoint = '', options = ''] = mount.split(' ');
    const [type = '', source = '', fileSystemOptions = ''] = fileSystem.split(' ');
    return {
      device,
      root: decodeOctal(root),
      mountPoint: decodeOctal(mountPoint),
      options: options.split(','),
      type,
      source: decodeOctal(source),
      fileSystemOptions: fileSystemOptions.split(','),
    };
  });
}

/**
 * Describes what is wrong with the mount that contains `path`, or returns null if nothing is wrong. `path` must be
 * absolute and free of symbolic links. `initMountinfo` is the mountinfo of process 1, or '' if it is not available.
 */
export function mountProblem(
  path: string,
  mountinfo: string,
  fstab: string,
  initMountinfo = '',
): string | null {
  const expected = fstab
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([device = '', mountPoint = '']) => !device.startsWith('#') && mountPoint.startsWith('/'))
    .map(([, mountPoint = '', , options = '']) => ({
      mountPoint: decodeOctal(mountPoint),
      options: options.split(','),
    }))
    .filter(({ options }) => !options.includes('noauto'));
  const entry = innermost(expected, path);
  const own = innermost(parseMountinfo(mountinfo), path);
  if (own === undefined) return null;
  // Prefer the mount as process 1 sees it, because systemd can give a service read-only copies of the host's mounts.
  // The device must match, because in a container process 1 may have a different file system at this path.
  const ofInit = innermost(parseMountinfo(initMountinfo), path);
  const mount = ofInit?.device === own.device ? ofInit : own;
  if (entry !== undefined && entry.mountPoint.length > mount.mountPoint.length) {
    return `nothing is mounted at ${entry.mountPoint}, but /etc/fstab has an entry for it`;
  }
  const isReadOnly = mount.fileSystemOptions.some((option) => option === 'ro' || option === 'emergency_ro');
  if (!isReadOnly || readOnlyTypes.test(mount.type)) return null;
  // After a disk error, the kernel makes a file system read-only, but its mounts keep the option `rw`. That
  // contradiction reveals the error. Newer kernels also keep `rw` on the file system itself, and add `emergency_ro`
  // (findings/linux-ext4-emergency-ro.sh).
  if (mount.options.includes('rw'))
    return 'the file system has become read-only, probably after a disk error (see dmesg)';
  return entry?.mountPoint === mount.mountPoint && !entry.options.includes('ro')
    ? 'the file system is mounted read-only, but /etc/fstab says read-write'
    : null;
}

/** Reads the mounts and /etc/fstab of this host. */
export async function hostMounts(): Promise<MountTable> {
  const [mountinfo, fstab, initMountinfo] = await Promise.all(
    ['/proc/self/mountinfo', '/etc/fstab', '/proc/1/mountinfo'].map((file) =>
      readFile(file, 'utf8').catch(unlessOutOfFiles('')),
    ),
  );
  const mounts = parseMountinfo(initMountinfo || mountinfo!).map(toHostMount);
  return {
    mounts: [...new Map(mounts.map((mount) => [mount.path, mount])).values()],
    fstab: parseFstab(fstab!),
  };
}

function toHostMount({
  mountPoint,
  type,
  source,
  device,
  root,
  options,
  fileSystemOptions,
}: Mount): HostMount {
  const refusesWrites = fileSystemOptions.some((option) => option === 'ro' || option === 'emergency_ro');
  return {
    path: mountPoint,
    type,
    source,
    device,
    root,
    isReadOnly: refusesWrites || options.includes('ro'),
    isReadOnlyAfterError: refusesWrites && options.includes('rw') && !readOnlyTypes.test(type),
  };
}

function parseFstab(text: string): FstabEntry[] {
  return text.split('\n').flatMap((line) => {
    const [source = '', path = '', type = '', options = ''] = line.trim().split(/\s+/).map(decodeOctal);
    if (source.startsWith('#') || !path.startsWith('/') || type === 'swap') return [];
    return { path: posix.resolve(path), type, source, options: options.split(',') };
  });
}

/** Runs `mountProblem` with this host's mountinfo and fstab. Returns null on systems that lack these files. */
export async function hostMountProblem(path: string): Promise<string | null> {
  const [mountinfo, fstab, initMountinfo] = await Promise.all(
    ['/proc/self/mountinfo', '/etc/fstab', '/proc/1/mountinfo'].map((file) =>
      readFile(file, 'utf8').catch(unlessOutOfFiles('')),
    ),
  );
  return mountProblem(path, mountinfo!, fstab!, initMountinfo);
}

/**
 * Returns the entry with the longest mount point that contains `path`. If several entries share that mount point, the
 * last wins, because a later mount hides earlier mounts.
 */
function innermost<Entry extends { readonly mountPoint: string }>(
  entries: readonly Entry[],
  path: string,
): Entry | undefined {
  return entries
    .filter(({ mountPoint }) => `${path}/`.startsWith(mountPoint === '/' ? '/' : `${mountPoint}/`))
    .reduce<Entry | undefined>(
      (best, entry) =>
        best === undefined || entry.mountPoint.length >= best.mountPoint.length ? entry : best,
      undefined,
    );
}

/** Decodes the octal escapes that mountinfo and fstab use for spaces and backslashes, such as `\040`. */
function decodeOctal(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
