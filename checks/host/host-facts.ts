/** Reads facts about this host for checks: disks, memory, load, files, users. */
import { createHash } from 'node:crypto';
import { constants, createReadStream, existsSync } from 'node:fs';
import { readdir, readFile, statfs } from 'node:fs/promises';
import os from 'node:os';
import { pipeline } from 'node:stream/promises';
import type { DiskSpace, FileFacts, HostFacts } from '../../proto/runtime/check-host.ts';
import { unlessOutOfFiles } from '../open-file-limits.ts';
import { containerMemory, meminfoBytes } from './container-memory.ts';
import { listenersReader, readWaitingClients, tcpListeners } from './listeners.ts';
import { hostMounts, ownMounts, readOptional } from './mounts.ts';
import { accessPath, firstLine, isDirectlyAccessible, type PathOperation } from './path-access.ts';
import type { HostProcesses } from './process/processes.ts';

/**
 * With a `root`, files are read below that folder. `mounts`, `user` and `group` ignore it. `net` is the folder
 * with the tables of sockets.
 */
export function hostFacts(processes: Pick<HostProcesses, 'list'>, root = '', net = '/proc/net'): HostFacts {
  let bootId: string | null = null;
  const readListeners = listenersReader(net);
  return {
    async bootId() {
      bootId ??= await readBootId(root);
      return bootId ?? '';
    },
    mounts: hostMounts(),
    disk: (path, signal) => accessPath(path, diskSpace, signal, root),
    // Most hosts lack the files of md and ZFS. `existsSync` takes far less CPU time than a read that fails.
    kernelFile: async (path) => (existsSync(root + path) ? readOptional(root + path) : ''),
    kernelFolders: (path) => kernelFolders(root + path),
    listeners: async () => readListeners(),
    listenersAt: async (port) => tcpListeners(net).filter(({ name }) => name === String(port)),
    waitingClients: () => readWaitingClients(net),
    memory: () => memory(root),
    load,
    file: (path, signal) => accessPath(path, fileFacts, signal, root),
    sha256: (path, signal) => accessPath(path, sha256, signal, root),
    firstLine: (path, signal) => accessPath(path, firstLine, signal, root),
    isDirectlyAccessible: (path, signal) => isDirectlyAccessible(path, signal, root),
    processes: () => processes.list(),
    user,
    group,
  };
}

/**
 * The systemd unit passes the boot id in a variable, because the service has its own /proc. If the host is a
 * container, that /proc shows the boot id of the physical machine, which stays the same when the container
 * reboots. systemd writes the id without dashes.
 */
export async function readBootId(root = ''): Promise<string | null> {
  const text =
    process.env.ROLLCALL_BOOT_ID ??
    (await readFile(`${root}/proc/sys/kernel/random/boot_id`, 'utf8').catch(() => ''));
  return text.trim().replaceAll('-', '') || null;
}

async function kernelFolders(path: string): Promise<string[]> {
  if (!existsSync(path)) return [];
  const entries = await readdir(path, { withFileTypes: true }).catch(unlessOutOfFiles([]));
  return entries.filter((entry) => !entry.isFile()).map(({ name }) => name);
}

const diskSpace: PathOperation<DiskSpace> = {
  async direct(path, _stats, real) {
    const { bsize, blocks, bfree, bavail, files, ffree } = await statfs(path);
    return spaceOf(real, [bsize, blocks, bfree, bavail, files, ffree]);
  },
  command: ['stat', '-f', '-c', '%S %b %f %a %c %d'],
  parse: (output, path) => spaceOf(path, output.toString().split(' ').map(Number)),
};

function spaceOf(real: string, numbers: readonly number[]) {
  const [blockBytes = 0, blocks = 0, free = 0, available = 0, totalInodes = 0, freeInodes = 0] = numbers;
  // As in `df`, the total excludes the blocks that are reserved for root.
  const totalBytes = (blocks - (free - available)) * blockBytes;
  return { real, totalBytes, freeBytes: available * blockBytes, totalInodes, freeInodes };
}

const fileFacts: PathOperation<FileFacts> = {
  direct: async (_path, { mode, uid, mtimeMs }, real) => factsOf(real, mode, uid, mtimeMs),
  // This command prints, for example, `81a4 0 1700000000 2023-11-14 22:13:20.250000000 +0000`. The date
  // (`%y`) is needed because the Unix time (`%Y`) has no fractions of a second.
  command: ['stat', '-c', '%f %u %Y %y'],
  parse(output, path) {
    const [mode = '', uid, seconds, , time = ''] = output.toString().split(' ');
    const modifiedSeconds = Number(seconds) + Number(`0.${time.split('.')[1] ?? 0}`);
    return factsOf(path, Number.parseInt(mode, 16), Number(uid), modifiedSeconds * 1_000);
  },
};

function factsOf(path: string, mode: number, uid: number, modifiedWallMs: number): FileFacts {
  const isFile = (mode & constants.S_IFMT) === constants.S_IFREG;
  return { path, mode: mode & 0o7777, uid, isFile, modifiedWallMs };
}

const sha256: PathOperation<string> = {
  async direct(path) {
    const hash = createHash('sha256');
    await pipeline(createReadStream(path), hash);
    return hash.digest('hex');
  },
  command: ['sha256sum'],
  parse: (output) => /[0-9a-f]{64}/.exec(output.toString())?.[0] ?? '',
};

async function memory(root: string): ReturnType<HostFacts['memory']> {
  // Leave out the cache of ZFS in an LXC container. LXC replaces /proc/meminfo with the container's own
  // numbers, and the cache belongs to the whole host.
  const isOfContainer = (await ownMounts()).some(({ path }) => path === `${root}/proc/meminfo`);
  const meminfo = await readFile(`${root}/proc/meminfo`, 'utf8').catch(() => '');
  const arcstats = isOfContainer
    ? ''
    : await readFile('/proc/spl/kstat/zfs/arcstats', 'utf8').catch(() => '');
  const found = parseMemory(meminfo, arcstats) ?? { totalBytes: os.totalmem(), availableBytes: os.freemem() };
  const oomKills = isOfContainer ? undefined : await readOomKills(root);
  return {
    ...(root === '' ? await containerMemory(found, meminfo) : found),
    ...(oomKills !== undefined && { oomKills }),
  };
}

/** Each of these paths shows that the system is a container, or a node of Kubernetes. */
const pathsWithoutOomKills = [
  '/run/systemd/container',
  '/.dockerenv',
  '/run/.containerenv',
  '/var/lib/kubelet',
];

async function readOomKills(root: string): Promise<number | undefined> {
  if (process.env.KUBERNETES_SERVICE_HOST || pathsWithoutOomKills.some((path) => existsSync(root + path)))
    return undefined;
  const count = /^oom_kill (\d+)/m.exec(await readOptional(`${root}/proc/vmstat`))?.[1];
  return count === undefined ? undefined : Number(count);
}

/**
 * Computes the total and the available memory from the text of /proc/meminfo, or returns null if that text
 * lacks the numbers. The part of the ZFS cache (the ARC) above `c_min` counts as available. Linux leaves that
 * part out of `MemAvailable`, but ZFS frees it when programs need memory. `arcstats` is '' on a host without
 * ZFS.
 */
export function parseMemory(
  meminfo: string,
  arcstats: string,
): Awaited<ReturnType<HostFacts['memory']>> | null {
  const bytes = (name: string) => meminfoBytes(meminfo, name);
  const arcBytes = (name: string) =>
    Number(new RegExp(`^${name}\\s+\\d+\\s+(\\d+)`, 'm').exec(arcstats)?.[1] ?? 0);
  const totalBytes = bytes('MemTotal');
  const freeableBytes = Math.max(0, arcBytes('size') - arcBytes('c_min'));
  const availableBytes = Math.min(totalBytes, bytes('MemAvailable') + freeableBytes);
  return Number.isNaN(availableBytes) ? null : { totalBytes, availableBytes };
}

async function load(): ReturnType<HostFacts['load']> {
  // The load average is that of the whole host, so count all CPUs, even if the agent is bound to some of
  // them.
  const stat = await readFile('/proc/stat', 'utf8').catch(() => '');
  const cpus = stat.match(/^cpu\d/gm)?.length ?? (os.cpus().length || os.availableParallelism());
  return { averages: os.loadavg() as [number, number, number], cpus };
}

async function user(name: string): ReturnType<HostFacts['user']> {
  const isNumber = /^\d+$/.test(name);
  const entry = await findEntry('/etc/passwd', isNumber ? 2 : 0, name);
  if (entry !== undefined) {
    const memberships = (await readEntries('/etc/group')).filter((each) =>
      each[3]?.split(',').includes(entry[0]!),
    );
    const groups = memberships.map((each) => Number(each[2]));
    return { uid: Number(entry[2]), gid: Number(entry[3]), home: entry[5] ?? '/', groups };
  }
  return isNumber ? { uid: Number(name), gid: Number(name), home: '/' } : null;
}

async function group(name: string): Promise<number | null> {
  if (/^\d+$/.test(name)) return Number(name);
  const entry = await findEntry('/etc/group', 0, name);
  return entry === undefined ? null : Number(entry[2]);
}

/**
 * Searches a file such as /etc/passwd for the first line that has `value` in column `field`, and returns the
 * columns of that line.
 */
async function findEntry(path: string, field: number, value: string): Promise<string[] | undefined> {
  return (await readEntries(path)).find((fields) => fields[field] === value);
}

async function readEntries(path: string): Promise<string[][]> {
  const text = await readFile(path, 'utf8').catch(unlessOutOfFiles(''));
  return text.split('\n').map((line) => line.split(':'));
}
