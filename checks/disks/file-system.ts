/** Observes one file system: the state of all its mounts, whether it responds, and its space. */
import type { DiskSpace, FstabEntry, HostMount } from '../../proto/runtime/check-host.ts';
import { joinNames } from '../../proto/wording/join-names.ts';
import type { Observation } from '../items/verdict.ts';
import { observeBlockDevice } from './block-device.ts';
import { observeBtrfs } from './btrfs.ts';
import { isReadOnlyEverywhere, mountProblem, nothingMounted } from './mount-state.ts';
import { type AccessFailure, type DiskRun, noProblem, type Storage } from './run.ts';
import { type Group, isDataset, mustBeMeasured, type Selection } from './selection.ts';
import { observeSpace } from './space.ts';

/**
 * Maximum number of mount points of one file system that are tried. Each attempt may need a child process.
 */
const attemptsMax = 4;
const noThresholds = { warning: null, critical: null };

/** Returns the file system, followed by its quotas. */
export async function observeFileSystem(
  run: DiskRun,
  selection: Selection,
  mounts: Group<HostMount>,
): Promise<Storage[]> {
  const [first] = mounts;
  const { path, space, mount, access } = await accessFileSystem(run, selection, mounts);
  // A read-only disk cannot get fuller. Other hosts can fill a network share, which matters to a check that
  // names it.
  const isNamedShare = selection.named !== null && /^\/\/|^[^/]+:/.test(first.source);
  const canFill = isNamedShare || !isReadOnlyEverywhere(first, selection.table);
  const subject = canFill ? `Disk ${path}` : `Disk ${path} (read-only)`;
  const thresholds = canFill ? run.thresholds : noThresholds;
  const btrfs =
    first.type === 'btrfs' ? await observeBtrfs(run, selection, mounts, space, thresholds) : undefined;
  const aspects = {
    mount,
    space: space ? observeSpace(subject, space, thresholds) : access,
    ...(btrfs?.aspects ?? (await observeBlockDevice(run, first, path))),
  };
  const names = mounts.map((each) => each.path);
  return [
    { kind: 'file system', id: `${first.device} ${first.source}`, names, aspects },
    ...(btrfs?.quotas ?? []),
  ];
}

interface AccessedFileSystem {
  /** The path that was measured. */
  readonly path: string;
  /** Null if nothing was measured. `access` or `mount` then says why. */
  readonly space: DiskSpace | null;
  readonly access: Observation;
  /** Whether the file system is mounted as it should be. */
  readonly mount: Observation;
}

/** Measures a file system at the first mount point that the agent can reach, and examines all its mounts. */
export async function accessFileSystem(
  run: DiskRun,
  selection: Selection,
  mounts: Group<HostMount>,
): Promise<AccessedFileSystem> {
  const { table, named } = selection;
  const paths = named === null ? mounts.map((mount) => mount.path) : [named];
  let path = paths[0]!;
  let measured = await run.measure(path);
  const { real } = measured;
  for (const other of paths.slice(1, attemptsMax)) {
    if ('freeBytes' in measured || !isOutOfReach(measured)) break;
    const next = await run.measure(other);
    if ('freeBytes' in next || !isOutOfReach(next)) [path, measured] = [other, next];
  }

  // Making a ZFS dataset, or only some mounts of a file system, read-only is a setting and no fault.
  const isSetting = named === null && (isDataset(mounts[0]) || mounts.some(({ isReadOnly }) => !isReadOnly));
  const problems = paths.map((each, at) => {
    if (isSetting && at > 0) run.memory.delete(each);
    // One remembered mount is enough, and a file system can have thousands.
    const memory = at === 0 || run.memory.has(each) ? run.memory : undefined;
    return mountProblem({ named: each, real: at === 0 ? real : each }, table, memory, isSetting);
  });
  const at = problems.findIndex((problem) => problem !== null);
  const mount: Observation =
    at === -1 ? noProblem : { state: 'broken', output: `Disk ${paths[at]}: ${problems[at]}` };

  // The measured space is that of another file system, which holds the empty mount point.
  if ('freeBytes' in measured && problems[0]?.startsWith(nothingMounted))
    return { path, mount, space: null, access: noProblem };
  if ('freeBytes' in measured && measured.totalBytes > 0)
    return { path, mount, space: measured, access: noProblem };
  const isExpected = mustBeMeasured(selection, mounts);
  const access = observeFailure(path, mounts[0], measured, isExpected);
  // A share in a private home folder, or a mount without a size, is usual on a healthy host. A local disk
  // that the agent cannot reach could fill up unnoticed, so it stays a warning.
  const isShare = /^(?:nfs4?|cifs|smb3|fuse(?:\.(?!zfs).*)?)$/.test(mounts[0].type);
  const isUsual = named === null && ('freeBytes' in measured || (isShare && measured.errorCode === 'EACCES'));
  return { path, mount, space: null, access: isUsual ? { ...access, isExpected: false } : access };
}

/**
 * Whether an error says nothing about the disk. Docker, Kubernetes and desktops mount file systems below
 * folders that only their owner may enter, and a mount is also out of reach when another mount covers its
 * parent folder.
 */
function isOutOfReach({ errorCode }: AccessFailure): boolean {
  return errorCode === 'EACCES' || errorCode === 'ENOENT' || errorCode === 'EXDEV';
}

function observeFailure(
  path: string,
  { type }: HostMount,
  measured: DiskSpace | AccessFailure,
  isExpected: boolean,
): Observation {
  const unmeasurable = (reason: string): Observation => ({
    state: 'unmeasurable',
    isExpected,
    output: `Disk ${path} cannot be measured: ${reason}`,
  });
  if ('freeBytes' in measured) return unmeasurable('the file system reports no size');
  const { errorCode, reason } = measured;
  if (errorCode === 'EACCES') {
    const fuseAdvice = type.startsWith('fuse') ? ', and mount it with the option allow_other' : '';
    return unmeasurable(`${reason}. Let the agent's user enter the folders above it${fuseAdvice}`);
  }
  if (errorCode === 'ENOENT' && !isExpected) return unmeasurable(reason);
  // The mount has not reached the agent's container.
  if (errorCode === 'EXDEV') return { ...unmeasurable(reason), isExpected: true };
  return { state: 'broken', output: `Disk ${path}: ${reason}`, details: { errorCode } };
}

/**
 * Observes lines of /etc/fstab that need the same file system, and whose mount points are not in the list of
 * mounts.
 */
export function observeUnmounted(entries: Group<FstabEntry>): Storage[] {
  const names = entries.map(({ path }) => path);
  const output = `Disk ${names[0]}: nothing is mounted at ${joinNames(names)}, but /etc/fstab has an entry for ${names.length === 1 ? 'it' : 'each'}`;
  return [
    { kind: 'file system', id: entries[0].source, names, aspects: { mount: { state: 'broken', output } } },
  ];
}
