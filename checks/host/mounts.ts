/** Mounted file systems (proc_pid_mountinfo(5)), and whether they are what the host's configuration expects (fstab(5)). */
import { readFile } from 'node:fs/promises';
import { unlessOutOfFiles } from '../open-file-limits.ts';

export interface Mount {
  /** `MAJOR:MINOR`, the same for all mounts of a file system. */
  readonly device: string;
  /** Folder within the file system that is mounted. */
  readonly root: string;
  readonly mountPoint: string;
  /** Options of this mount, such as `rw`. */
  readonly options: readonly string[];
  readonly type: string;
  /** Options of the file system itself, which all of its mounts share. */
  readonly fileSystemOptions: readonly string[];
}

/** File systems that cannot be written to. */
const readOnlyTypes = /^(?:cramfs|erofs|iso9660|romfs|squashfs|udf)$/;

export function parseMountinfo(text: string): Mount[] {
  return text.split('\n').flatMap((line) => {
    const [mount = '', fileSystem] = line.split(' - ');
    if (fileSystem === undefined) return [];
    const [, , device = '', root = '', mountPoint = '', options = ''] = mount.split(' ');
    const [type = '', , fileSystemOptions = ''] = fileSystem.split(' ');
    return {
      device,
      root: decodeOctal(root),
      mountPoint: decodeOctal(mountPoint),
      options: options.split(','),
      type,
      fileSystemOptions: fileSystemOptions.split(','),
    };
  });
}

/**
 * What is wrong with the mount that holds `path`, an absolute path without symbolic links; null when nothing is. `initMountinfo` is that
 * of process 1, or ''.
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
  // systemd gives a service read-only copies of the host's mounts. In a container, process 1 may have another file system at this path.
  const ofInit = innermost(parseMountinfo(initMountinfo), path);
  const mount = ofInit?.device === own.device ? ofInit : own;
  if (entry !== undefined && entry.mountPoint.length > mount.mountPoint.length) {
    return `nothing is mounted at ${entry.mountPoint}, but /etc/fstab has an entry for it`;
  }
  const isReadOnly = mount.fileSystemOptions.some((option) => option === 'ro' || option === 'emergency_ro');
  if (!isReadOnly || readOnlyTypes.test(mount.type)) return null;
  // After an error, the kernel makes a file system read-only without changing the options of its mounts. Newer kernels report `rw`
  // and `emergency_ro` for the file system (findings/linux-ext4-emergency-ro.sh).
  if (mount.options.includes('rw'))
    return 'the file system has become read-only, probably after a disk error (see dmesg)';
  return entry?.mountPoint === mount.mountPoint && !entry.options.includes('ro')
    ? 'the file system is mounted read-only, but /etc/fstab says read-write'
    : null;
}

/** Like `mountProblem` for this host; null on systems without these files. */
export async function hostMountProblem(path: string): Promise<string | null> {
  const [mountinfo, fstab, initMountinfo] = await Promise.all(
    ['/proc/self/mountinfo', '/etc/fstab', '/proc/1/mountinfo'].map((file) =>
      readFile(file, 'utf8').catch(unlessOutOfFiles('')),
    ),
  );
  return mountProblem(path, mountinfo!, fstab!, initMountinfo);
}

/** Of the entries that contain the path, the one with the longest mount point; of equal ones the last, which covers the others. */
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

/** Spaces and backslashes are written as octal numbers. */
function decodeOctal(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
