/**
 * Reads the mounted file systems (proc_pid_mountinfo(5)), and what the host is configured to mount
 * (fstab(5)).
 */

import { posix } from 'node:path';
import type { FstabEntry, HostMount, MountTable } from '../../proto/runtime/check-host.ts';
import { sharePending } from '../../proto/runtime/tasks/share-pending.ts';
import { contains, innermost } from '../mount-points.ts';
import { unlessOutOfFiles } from '../open-file-limits.ts';
import { readKernelFile } from './read-kernel-file.ts';
import { isInSystemContainer } from './system-container.ts';

/** One mounted file system, as a line of /proc/PID/mountinfo describes it. */
export interface Mount extends Omit<HostMount, 'isImage' | 'isReadOnly' | 'isReadOnlyAfterError'> {
  /** A number that no other current mount has. */
  readonly id: string;
  /** Options of this mount, such as `rw`. */
  readonly options: readonly string[];
  /** Whether later mounts and unmounts below the original of this mount also happen here. */
  readonly receivesMounts: boolean;
}

/** File system types that are always read-only. */
const readOnlyTypes = /^(?:cramfs|erofs|iso9660|romfs|squashfs|udf)$/;

export function parseMountinfo(text: string): Mount[] {
  return text.split('\n').flatMap((line) => {
    const [mount = '', fileSystem] = line.split(' - ');
    if (fileSystem === undefined) return [];
    const [id = '', , device = '', root = '', path = '', options = ''] = mount.split(' ');
    const [type = '', source = '', fileSystemOptions = ''] = fileSystem.split(' ');
    return {
      id,
      device,
      root: decodeOctal(root),
      path: decodeOctal(path),
      options: options.split(','),
      receivesMounts: / (?:master|shared):/.test(mount),
      type,
      source: decodeOctal(source),
      fileSystemOptions: fileSystemOptions.split(','),
    };
  });
}

/** Reads a file that some systems lack. Callers that ask at the same time share one read. */
export const readOptional = sharePending((path) => readKernelFile(path, 'utf8').catch(unlessOutOfFiles('')));

/** Returns a function that reads a mountinfo file. It returns the same list until a mount changes. */
export function mountsReader(path: string): () => Promise<readonly Mount[]> {
  let last = { text: '', mounts: [] as readonly Mount[] };
  return async () => {
    const text = await readOptional(path).catch((error: unknown) => {
      // The agent has run out of file descriptors. Use the previous list of mounts, so that checks which open
      // no file keep working.
      if (last.text === '') throw error;
      return last.text;
    });
    if (text !== last.text) last = { text, mounts: parseMountinfo(text) };
    return last.mounts;
  };
}

/**
 * Returns the mounts as the agent's process sees them, including covered mounts. Empty on systems without
 * /proc.
 */
export const ownMounts = mountsReader('/proc/self/mountinfo');

/** Returns the mounts at and below `root`, with the paths that they would have if `root` were `/`. */
export function mountsBelow(root: string, mounts: readonly Mount[]): readonly Mount[] {
  if (root === '') return mounts;
  return mounts
    .filter(({ path }) => contains(root, path))
    .map((mount) => ({ ...mount, path: mount.path.slice(root.length) || '/' }));
}

/** Returns a function that reads the mounts and /etc/fstab of this host. */
export function hostMounts(): () => Promise<MountTable> {
  const view = new HostView();
  const read = sharePending(async () => {
    const [own, init, fstab] = await Promise.all([
      ownMounts(),
      readOptional('/proc/1/mountinfo'),
      readOptional('/etc/fstab'),
    ]);
    const ofInit = parseMountinfo(init);
    const table = { mounts: view.mountsOf(own, ofInit), fstab: parseFstab(fstab) };
    return isInSystemContainer(ofInit) ? { ...table, isOfContainer: true } : table;
  });
  return () => read('');
}

/**
 * Works out the mounts of the host when the agent runs in the sandbox of a systemd service. The agent's own
 * list is misleading there: systemd gives a service copies of the host's mounts, makes most of them
 * read-only, and mounts some folders onto themselves. This class compares that list with the mounts of
 * process 1, which are the originals.
 */
export class HostView {
  /**
   * The agent's mounts that are known to be copies of a mount of process 1. If the original disappears, the
   * host has unmounted that file system, although the agent still sees its copy.
   */
  #copies = new Set<string>();

  /**
   * Returns the mounts of the host. `own` lists the agent's mounts, and `init` the mounts of process 1.
   * `init` is empty if /proc hides that process.
   */
  mountsOf(own: readonly Mount[], init: readonly Mount[]): HostMount[] {
    const before = this.#copies;
    this.#copies = new Set();
    const initByPath = new Map(init.map((mount) => [mount.path, mount]));
    const mounts = own.flatMap((mount) => {
      // If the mounts of process 1 cannot be read, ignore the option `ro` on a mount, because the agent's
      // sandbox may have added it. The mount then counts as read-only only if its file system is read-only.
      if (init.length === 0) return toHostMount(mount, false);
      const key = `${mount.id} ${mount.device} ${mount.path}`;
      const original = initByPath.get(mount.path) ?? innermost(init, mount.path);
      const isCopy = original !== undefined && isSameFolder(mount, original);
      if (isCopy || before.has(key)) this.#copies.add(key);
      if (isCopy) return toHostMount(original);
      // Process 1 does not have this mount. If it had the mount earlier, the host has unmounted the file
      // system, so leave it out. Otherwise the mount exists only for the agent, and is listed.
      return before.has(key) ? [] : toHostMount(mount);
    });
    return [...new Map(mounts.map((mount) => [mount.path, mount])).values()];
  }
}

/**
 * Whether `mount` only repeats what `outer` already shows at that path: the same folder of the same file
 * system. `outer` is a mount that contains the mount point of `mount`.
 */
function isSameFolder(mount: Mount, outer: Mount): boolean {
  const folder = posix.join(outer.root, posix.relative(outer.path, mount.path));
  return mount.device === outer.device && mount.root === folder;
}

export function toHostMount(mount: Mount, isMountReadOnly = mount.options.includes('ro')): HostMount {
  const { path, type, source, device, root, options, fileSystemOptions } = mount;
  // After a disk error, the kernel makes a file system read-only, but its mounts keep the option `rw`. Newer
  // kernels also keep `rw` on the file system itself, and add `emergency_ro`.
  const refusesWrites = fileSystemOptions.some((option) => option === 'ro' || option === 'emergency_ro');
  // An overlay without an upper folder is read-only from the start, even if its mount has the option `rw`.
  const isNeverWritable =
    readOnlyTypes.test(type) ||
    (type === 'overlay' && !fileSystemOptions.some((option) => option.startsWith('upperdir=')));
  return {
    path,
    type,
    source,
    device,
    root,
    fileSystemOptions,
    isImage: readOnlyTypes.test(type),
    isReadOnly: refusesWrites || isMountReadOnly,
    isReadOnlyAfterError: refusesWrites && options.includes('rw') && !isNeverWritable,
  };
}

export function parseFstab(text: string): FstabEntry[] {
  return text.split('\n').flatMap((line) => {
    const [source = '', path = '', type = '', options = ''] = line.trim().split(/\s+/).map(decodeOctal);
    if (source.startsWith('#') || !path.startsWith('/') || type === 'swap') return [];
    return { path: posix.resolve(path), type, source, options: options.split(',') };
  });
}

/** Decodes the octal escapes that mountinfo and fstab use for spaces and backslashes, such as `\040`. */
function decodeOctal(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
