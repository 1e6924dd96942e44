/**
 * Finds the pools and mounts that have not come back after a reboot, and that /etc/fstab does not list. One
 * that disappears while the host runs was unmounted or exported by a person.
 */
import { innermost } from '../mount-points.ts';
import { wasInFstab } from './mount-state.ts';
import type { DiskRun, Storage } from './run.ts';
import type { Selection } from './selection.ts';

type Seen = readonly [name: string, bootId: string];

/**
 * The mount points of removable media, logins, builds, snapshots and containers, which need not come back.
 */
const temporaryPaths =
  /^\/(?:media|run|tmp|home|var\/(?:tmp|snap|lib\/(?:docker|container[ds]|kubelet|lx[cd]|incus|schroot)))\/|\/\.|[0-9a-f]{12}/;

/**
 * Saves the `present` names in the check's memory under `key`, and returns the missing names of earlier
 * boots.
 */
export async function lostAfterReboot(
  { facts, memory }: DiskRun,
  key: string,
  present: readonly string[],
  isMissing: (name: string) => boolean,
): Promise<string[]> {
  const seen = (memory.get(key) as Seen[] | undefined) ?? [];
  if (seen.length === 0 && present.length === 0) return [];
  const bootId = await facts.bootId();
  const lost = seen.filter(([name, seenBootId]) => seenBootId !== bootId && isMissing(name));
  memory.set(key, [...lost, ...present.map((name) => [name, bootId])]);
  return lost.map(([name]) => name);
}

/** Whether a mount must come back after a reboot without a line in /etc/fstab. */
export function mustComeBack({ memory }: DiskRun, path: string): boolean {
  return path !== '/' && !wasInFstab(memory, path) && !temporaryPaths.test(path);
}

/**
 * Whether nothing is mounted at `path`, and no automounter, line of /etc/fstab or exclusion covers the path.
 */
export function isMountMissing(selection: Selection, path: string): boolean {
  const { mounts, fstab } = selection.table;
  const mount = innermost(mounts, path);
  const isListed = fstab.some((entry) => entry.path === path);
  return mount?.path !== path && mount?.type !== 'autofs' && !isListed && !selection.excludes(path);
}

export async function observeLostMounts(run: DiskRun, selection: Selection): Promise<Storage[]> {
  const present = selection.fileSystems.map(([{ path }]) => path).filter((path) => mustComeBack(run, path));
  const lost = await lostAfterReboot(run, 'mounts-outside-fstab', present, (path) =>
    isMountMissing(selection, path),
  );
  return lost.map((path) => {
    const output = `Disk ${path} has not come back after a reboot. Mount it and add it to /etc/fstab, or add ${path} to "exclude"`;
    return { kind: 'file system', id: path, names: [path], aspects: { mount: { state: 'broken', output } } };
  });
}
