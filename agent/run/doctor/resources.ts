/** Examines the fsync time and the free space of the data directory, and the limit on file descriptors. */

import { randomUUID } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fullDiskText } from '../../../proto/errors.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { diskOperations, hangSeconds } from '../../../proto/runtime/disk/disk-operations.ts';
import { hasLinuxProc } from '../../../proto/runtime/linux.ts';
import { openFilesMax } from '../../../proto/runtime/open-files.ts';
import { freeBytesMin } from '../../../proto/runtime/store/free-space.ts';
import {
  codeOf,
  critical,
  orPassing,
  passing,
  type Result,
  skipped,
  warning,
} from '../../../proto/schema/doctor-finding.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { existingFolder } from './rights.ts';

const flushes = 5;
/**
 * A server gets a warning if one fsync takes at least this long, because every Raft commit waits for an
 * fsync.
 */
const flushWarningMs = 50;
const flushCriticalMs = 500;

export async function examineDisk({ dataDir, server }: AgentConfig): Promise<readonly Result[]> {
  if (dataDir === null) return [skipped('This agent stores nothing on disk.')];
  if (diskOperations.isHanging) {
    const text = `The file system of ${dataDir} has not responded for ${hangSeconds} seconds.`;
    return [critical(text, 'Check the disk or the file server (dmesg).')];
  }
  const folder = await existingFolder(dataDir);
  const flushMs = await medianFlushMs(folder).catch((error: unknown) => fullDiskText(error) ?? codeOf(error));
  if (typeof flushMs === 'string')
    return [critical(`A test write in ${folder} failed (${flushMs}).`, 'Check free space and permissions.')];
  const space = await new RealDisk().space(folder);
  const freeMiB = Math.floor(space.freeBytes / 2 ** 20);
  const problems: Result[] = [];
  if (space.freeBytes < freeBytesMin(space))
    problems.push(
      warning(`Only ${freeMiB} MiB are free in ${folder}.`, 'Free some space, or move data_dir.'),
    );
  if (flushMs >= (server ? flushWarningMs : flushCriticalMs)) {
    const level = server && flushMs >= flushCriticalMs ? critical : warning;
    problems.push(
      level(
        `A flush in ${folder} takes ${flushMs.toFixed(0)} ms, which delays every event.`,
        'Move data_dir to a local SSD with little other load.',
      ),
    );
  }
  return orPassing(
    problems,
    `A flush takes ${flushMs.toFixed(1)} ms. ${(freeMiB / 1_024).toFixed(1)} GiB are free.`,
  );
}

/**
 * Measures the median time to flush a small file in `folder`. Each step runs as a separate disk operation,
 * because five slow flushes in one operation could take so long that the agent would report a hanging disk.
 */
async function medianFlushMs(folder: string): Promise<number> {
  const path = join(folder, `.doctor-${randomUUID()}`);
  const file = await diskOperations.run(() => open(path, 'wx', 0o600));
  try {
    const times: number[] = [];
    while (times.length < flushes) {
      await diskOperations.run(() => file.write(Buffer.alloc(4_096, 1)));
      await diskOperations.run(async () => {
        const startMs = performance.now();
        await file.datasync();
        times.push(performance.now() - startMs);
      });
    }
    return times.sort((a, b) => a - b)[Math.floor(flushes / 2)]!;
  } finally {
    await diskOperations.run(() => file.close());
    await diskOperations.run(() => rm(path));
  }
}

export async function examineDescriptors({ server }: AgentConfig): Promise<Result[]> {
  if (!hasLinuxProc) return [skipped('The limit is known only on Linux, with /proc mounted.')];
  const [used, limit] = [readdirSync('/proc/self/fd').length, openFilesMax()];
  const message = `${used} of ${limit} file descriptors are in use.`;
  const advice = 'Raise the limit: LimitNOFILE=65536 in the systemd unit, or ulimit -n.';
  if (used > limit * 0.8) return [critical(message, advice)];
  // A server needs a higher limit, because it has a connection for each of its client agents.
  const limitMin = server ? 4_096 : 1_024;
  return [
    limit < limitMin
      ? warning(`${message} The limit should be at least ${limitMin}.`, advice)
      : passing(message),
  ];
}
