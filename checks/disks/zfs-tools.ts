/** Reads the health and space of a ZFS pool, from /proc and with the programs `zpool` and `zfs`. */
import { textOf } from '../output-buffer.ts';
import type { DiskRun } from './run.ts';

/** OpenZFS has a folder for each imported pool here, which every user may read. zfs-fuse has none. */
export const poolsFolder = '/proc/spl/kstat/zfs';
const outputBytesMax = 8 * 1024 * 1024;

export interface PoolFacts {
  /** A state such as `ONLINE` or `DEGRADED`, or '' if the state is unknown. */
  readonly state: string;
  /** Why the programs gave no answer, and how to grant the rights. */
  readonly note?: string;
  /** Texts such as `sdb is FAULTED`. */
  readonly faults: readonly string[];
  /** Numbers of bytes, by keys such as `tank/db used`. Empty if `zfs` did not answer. */
  readonly properties: ReadonlyMap<string, number>;
}

/** Whether a pool in this state refuses reads and writes. */
export function hasFailed(state: string): boolean {
  return !['', 'ONLINE', 'DEGRADED', 'TRANSITIONING'].includes(state);
}

/** Reads a pool and some of its datasets. */
export async function readPool(run: DiskRun, pool: string, datasets: readonly string[]): Promise<PoolFacts> {
  const state = (await run.facts.kernelFile(`${poolsFolder}/${pool}/state`)).trim();
  const fromKernel: PoolFacts = { state, faults: [], properties: new Map() };
  // On a suspended pool, the programs can hang in a way that no signal ends.
  if (hasFailed(state)) return fromKernel;

  const isDeviceHidden = state !== '' && !('freeBytes' in (await run.measure('/dev/zfs')));
  const get = ['zfs', 'get', '-Hp', '-o', 'name,property,value', 'used,available,referenced,quota,refquota'];
  const answer = isDeviceHidden
    ? 'no access to /dev/zfs'
    : await runTool(run, [...get, ...new Set([pool, ...datasets])]);
  const properties = new Map(
    Array.from(answer.matchAll(/^(.+)\t(\w+)\t(\d+)$/gm), ([, name, property, value]) => [
      `${name} ${property}`,
      Number(value),
    ]),
  );
  if (!properties.has(`${pool} available`)) return { ...fromKernel, note: rightsNote(run, state, answer) };
  if (state === 'ONLINE') return { ...fromKernel, properties };

  const status = await runTool(run, ['zpool', 'status', pool]);
  const shownState = /^ *state: (\w+)/m.exec(status)?.[1];
  if (shownState === undefined) return { ...fromKernel, properties, note: rightsNote(run, state, status) };
  return { state: shownState, faults: faultsIn(status, pool), properties };
}

/** Returns the names of all datasets of a pool, or null if `zfs` cannot list them. */
export async function listDatasets(run: DiskRun, pool: string): Promise<string[] | null> {
  // `readPool` knows when the programs must not run.
  const { state, properties } = await readPool(run, pool, []);
  if (hasFailed(state) || properties.size === 0) return null;
  const names = (await runTool(run, ['zfs', 'list', '-Hr', '-o', 'name', pool])).split('\n').filter(Boolean);
  // Any other line is an error message, and the list may then be incomplete.
  return names[0] === pool && names.slice(1).every((name) => name.startsWith(`${pool}/`)) ? names : null;
}

function rightsNote({ host }: DiskRun, state: string, answer: string): string {
  const problem = `The agent cannot see the ${state === '' ? 'health, ' : ''}devices and snapshots of ZFS pools (${answer.split('\n', 1)[0]!.slice(0, 200)}). `;
  if (host.adaptHostCheck)
    return `${problem}The container needs the programs zfs and zpool, and --device /dev/zfs`;
  return (
    problem +
    'To grant the rights, run "systemctl edit rollcall" and add BindPaths=/dev/zfs and DeviceAllow=/dev/zfs under [Service]' +
    (state === '' ? "; with zfs-fuse, let the agent's user write to /run/zfs/zfs_socket instead" : '')
  );
}

/**
 * Finds the devices that are not online in the table of `zpool status`. A lost device has a number, and
 * `was PATH`.
 */
function faultsIn(status: string, pool: string): string[] {
  return [...status.matchAll(/^\t +(\S+) +(DEGRADED|FAULTED|OFFLINE|REMOVED|UNAVAIL)\b(?:.* was (\S+))?/gm)]
    .filter(
      ([, name = '']) =>
        name !== pool && !/^(?:mirror|raidz\d?|draid\S*|replacing|spare)(?:-\d+)?$/.test(name),
    )
    .map(([, name, state, formerPath]) => `${formerPath ?? name} is ${state}`);
}

/** Returns what the program has printed, or why it gave no answer. */
async function runTool({ host, context }: DiskRun, args: string[]): Promise<string> {
  // Without ZFS_MODULE_TIMEOUT, the programs of OpenZFS wait 10 seconds for a missing /dev/zfs.
  const env = { LC_ALL: 'C', ZFS_MODULE_TIMEOUT: '0' };
  const run = await host.sandbox.run(
    { args, cwd: '/', env, isSystemTool: true },
    { ...context, outputBytesMax },
  );
  if (!run.ok) return run.reason;
  return run.result.timedOut
    ? `${args[0]} did not answer within ${context.timeoutMs} ms`
    : textOf(run.result.output);
}
