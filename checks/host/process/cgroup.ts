/**
 * The agent's own control group (cgroup v2), below the one in which the agent was started. The agent moves into it before its first
 * script. All processes that start there stay members, even after `setsid`, a double fork or a cleared environment, so a member that
 * belongs to no active run is an orphan.
 *
 * There is one group for the agent and not one for each run, because the kernel needs about 10 ms to move a process.
 */
import { createHash } from 'node:crypto';
import { mkdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ControlGroup } from '../../../proto/check-host.ts';
import { parseMountinfo } from '../mounts.ts';

/** Killed processes remain members for a moment, so removing the group may need several attempts. */
const removeAttemptsMax = 20;
const removeRetryMs = 10;

export interface ControlGroupOptions {
  /** The process that moves. Default: this one. */
  readonly pid?: number;
  /** Folder with the files `cgroup` and `mountinfo` of that process. Default `/proc/self`. */
  readonly proc?: string;
}

/**
 * `owner` determines the name of the group, so that the agent finds it again after a restart. On hosts without a writable cgroup v2
 * the group never has members.
 */
export function hostControlGroup(owner: string, options: ControlGroupOptions = {}): ControlGroup {
  const { pid = process.pid, proc = '/proc/self' } = options;
  const name = `rollcall-${createHash('sha256').update(owner).digest('hex').slice(0, 16)}`;
  // Read once, before the process moves.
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
      const text = await readFile(posix.join(parent, name, 'cgroup.procs'), 'latin1').catch(() => '');
      const pids = text.split('\n').filter(Boolean).map(Number);
      return new Set(pids.filter((member) => member !== pid));
    },
    leave: async () => {
      const parent = await findParent();
      if (parent === null) return;
      if (await entering) await writeFile(posix.join(parent, 'cgroup.procs'), `${pid}`).catch(() => {});
      entering = null;
      // Without a script in this process, there may still be a group from before a restart.
      await remove(posix.join(parent, name));
    },
  };
}

async function enter(group: string, pid: number): Promise<boolean> {
  try {
    // The group may exist from before a restart.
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
  const group = /^0::(.*)$/m.exec(await readFile(`${proc}/cgroup`, 'utf8'))?.[1];
  const mounts = parseMountinfo(await readFile(`${proc}/mountinfo`, 'utf8'));
  const mount = mounts.find(({ type }) => type === 'cgroup2');
  // `/..` is a group outside the cgroup namespace of the process.
  if (group === undefined || group.startsWith('/..') || mount === undefined) return null;
  const path = posix.relative(mount.root, group);
  return path.startsWith('..') ? null : posix.join(mount.mountPoint, path);
}
