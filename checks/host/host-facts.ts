/** Reads facts about this host for checks: disks, memory, load, files, users. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, readFile, realpath, stat, statfs } from 'node:fs/promises';
import os from 'node:os';
import { pipeline } from 'node:stream/promises';
import type { FileFacts, HostFacts } from '../../proto/check-host.ts';
import { sharePending } from '../../proto/share-pending.ts';
import { unlessOutOfFiles } from '../open-file-limits.ts';
import { hostMountProblem, hostMounts } from './mounts.ts';
import type { HostProcesses } from './process/processes.ts';

/**
 * Number of bytes to read for the first line of a script. This covers the longest `#!` line that the kernel accepts.
 */
const firstLineBytesMax = 256;

export function hostFacts(processes: Pick<HostProcesses, 'list'>): HostFacts {
  return {
    mounts: hostMounts,
    disk: sharePending(disk),
    memory,
    load: () => ({
      averages: os.loadavg() as [number, number, number],
      cpus: os.availableParallelism(),
    }),
    file: sharePending(file),
    sha256,
    firstLine,
    processes: () => processes.list(),
    user,
    group,
  };
}

async function disk(path: string): ReturnType<HostFacts['disk']> {
  const { bsize, blocks, bfree, bavail, files, ffree } = await statfs(path);
  return {
    // As in `df`, the total excludes the blocks that are reserved for root.
    totalBytes: (blocks - (bfree - bavail)) * bsize,
    freeBytes: bavail * bsize,
    totalInodes: files,
    freeInodes: ffree,
    mountProblem: await hostMountProblem(await realpath(path)),
  };
}

async function memory(): ReturnType<HostFacts['memory']> {
  try {
    const text = await readFile('/proc/meminfo', 'utf8');
    const kibibytes = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(text)![1]);
    return { totalBytes: kibibytes('MemTotal') * 1_024, availableBytes: kibibytes('MemAvailable') * 1_024 };
  } catch {
    return { totalBytes: os.totalmem(), availableBytes: os.freemem() };
  }
}

async function file(path: string): Promise<FileFacts> {
  const real = await realpath(path);
  const stats = await stat(real);
  const { uid, mtimeMs: modifiedWallMs } = stats;
  return { path: real, mode: stats.mode & 0o7777, uid, isFile: stats.isFile(), modifiedWallMs };
}

async function sha256(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return hash.digest('hex');
}

async function firstLine(path: string): Promise<string> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(firstLineBytesMax), 0, firstLineBytesMax, 0);
    return buffer.toString('latin1', 0, bytesRead).split('\n', 1)[0]!;
  } finally {
    await file.close();
  }
}

async function user(name: string): ReturnType<HostFacts['user']> {
  const isNumber = /^\d+$/.test(name);
  const entry = await findEntry('/etc/passwd', isNumber ? 2 : 0, name);
  if (entry !== undefined) return { uid: Number(entry[2]), gid: Number(entry[3]), home: entry[5] ?? '/' };
  return isNumber ? { uid: Number(name), gid: Number(name), home: '/' } : null;
}

async function group(name: string): Promise<number | null> {
  if (/^\d+$/.test(name)) return Number(name);
  const entry = await findEntry('/etc/group', 0, name);
  return entry === undefined ? null : Number(entry[2]);
}

/**
 * Searches a file such as /etc/passwd for the first line that has `value` in column `field`, and returns the columns of
 * that line.
 */
async function findEntry(path: string, field: number, value: string): Promise<string[] | undefined> {
  const text = await readFile(path, 'utf8').catch(unlessOutOfFiles(''));
  const entries = text.split('\n').map((line) => line.split(':'));
  return entries.find((fields) => fields[field] === value);
}
