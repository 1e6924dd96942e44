/**
 * Manages the agent's own control group (cgroup v2), which helps to find processes that script checks have
 * left behind. The agent creates it below the cgroup in which the agent was started, and moves into it before
 * running the first script. Every process that starts in the cgroup stays there, even after `setsid`, a
 * double fork or clearing its environment. So a process in the cgroup that belongs to no running script has
 * been left behind. There is one cgroup for the whole agent instead of one per script run, because the kernel
 * needs about 10 ms to move a process.
 */

import { createHash } from 'node:crypto';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ControlGroup } from '../../../proto/runtime/check-host.ts';
import { parseMountinfo } from '../mounts.ts';
import { readKernelFile } from '../read-kernel-file.ts';

/**
 * Maximum number of attempts to remove the cgroup. Removal fails while killed processes are still in the
 * cgroup, which lasts a moment.
 */
const removeAttemptsMax = 20;
const removeRetryMs = 10;

export interface ControlGroupOptions {
  /** The process to move into the group. Default: the current process. */
  readonly pid?: number;
  /** Folder that contains the files `cgroup` and `mountinfo` of the process `pid`. Default: `/proc/self`. */
  readonly proc?: string;
}

/**
 * Creates the agent's cgroup. Its name is a hash of the string `owner`, so that the agent finds the cgroup
 * again after a restart. On hosts without a writable cgroup v2, the returned object never lists any process.
 */
export function hostControlGroup(owner: string, options: ControlGroupOptions = {}): ControlGroup {
  const { pid = process.pid, proc = '/proc/self' } = options;
  const name = `rollcall-${createHash('sha256').update(owner).digest('hex').slice(0, 16)}`;
  // The parent group is read only once, before the process moves. Afterwards /proc would show the new group
  // instead.
  let parentGroup: Promise<string | null> | null = null;
  const findParent = () => {
    parentGroup ??= findGroup(proc).catch(() => null);
    return parentGroup;
  };
  let entering: Promise<boolean> | null = null;
  return {
    enter: () => {
      entering ??= findParent().then((parent) => parent !== null && enter(posix.join(parent, name), pid));
      return entering;
    },
    members: async () => {
      const parent = await findParent();
      if (parent === null) return new Set();
      const text = await readKernelFile(posix.join(parent, name, 'cgroup.procs'), 'latin1').catch(() => '');
      const pids = text.split('\n').filter(Boolean).map(Number);
      return new Set(pids.filter((member) => member !== pid));
    },
    leave: async () => {
      const parent = await findParent();
      if (parent === null) return;
      if (await entering) await writeFile(posix.join(parent, 'cgroup.procs'), `${pid}`).catch(() => {});
      entering = null;
      // Remove the group even if this process never entered it, because it may be left over from before a
      // restart.
      await remove(posix.join(parent, name));
    },
  };
}

async function enter(group: string, pid: number): Promise<boolean> {
  try {
    // Accept a cgroup that exists already, because it may be left from before a restart.
    await mkdir(group).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error;
    });
    await writeFile(posix.join(group, 'cgroup.procs'), `${pid}`);
    return true;
  } catch {
    await rmdir(group).catch(() => {});
    return false;
  }
}

async function remove(group: string): Promise<void> {
  for (let attempt = 0; attempt < removeAttemptsMax; attempt++) {
    const error: NodeJS.ErrnoException | undefined = await rmdir(group).catch((error) => error);
    if (error?.code !== 'EBUSY') return;
    await new Promise((resolve) => setTimeout(resolve, removeRetryMs));
  }
}

/** Folder of the control group that contains the process; null without cgroup v2. See cgroups(7). */
export async function findGroup(proc: string): Promise<string | null> {
  const group = /^0::(.*)$/m.exec(await readKernelFile(`${proc}/cgroup`, 'utf8'))?.[1];
  const mounts = parseMountinfo(await readKernelFile(`${proc}/mountinfo`, 'utf8'));
  const mount = mounts.find(({ type }) => type === 'cgroup2');
  // A path that begins with `/..` means that the group is outside the process's cgroup namespace.
  if (group === undefined || group.startsWith('/..') || mount === undefined) return null;
  const path = posix.relative(mount.root, group);
  return path.startsWith('..') ? null : posix.join(mount.path, path);
}
