/**
 * Creates the real clock, random source, disk, network and check types that an agent runs with. With `--dev`
 * the disk is in memory.
 */

import { createHash } from 'node:crypto';
import { uptime } from 'node:os';
import { resolve } from 'node:path';
import { readBootId } from '../../../checks/host/host-facts.ts';
import { isInImage, prefixOf } from '../../../checks/host/image.ts';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { isExpected } from '../../../proto/errors.ts';
import { tcp } from '../../../proto/rpc/tcp.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { diskOperations, hangSeconds } from '../../../proto/runtime/disk/disk-operations.ts';
import { FallbackDisk } from '../../../proto/runtime/disk/fallback-disk.ts';
import { MemoryDisk } from '../../../proto/runtime/disk/memory-disk.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { DataFolder, type FolderLock } from '../../../proto/runtime/store/data-dir.ts';
import type { ProcessKill } from '../../../proto/schema/absence.ts';
import { startDns } from '../../api/dns/server.ts';
import { startHttp } from '../../api/http/server.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { startGossip } from '../../gossip/runtime/gossip-client.ts';
import { folderLock } from '../host/folder-lock.ts';
import { makeDataDirPrivate } from '../host/private-data-dir.ts';
import { openSharedMemoryFolder } from '../host/runtime-folder.ts';
import { measureSuspends } from '../host/suspended-time.ts';
import type { AgentHost } from '../start/context.ts';
import { findHostLimits } from './find-limits.ts';
import { shutdownQuestion, withSoftReboots } from './host-state.ts';
import { countSurvivedKills, runtimeFolder, takePreviousKill } from './previous-kill.ts';
import { realRemoteNetwork } from './remote-network.ts';
import type { TlsReloader } from './tls-reloader.ts';

/** Data directory in the memory disk of `--dev`. */
const memoryFolder = '/memory';

export async function openHost(
  config: AgentConfig,
  logger: Logger,
  tls: Pick<TlsReloader, 'network' | 'https' | 'material'> = {
    network: tcp,
    https: () => null,
    material: null,
  },
): Promise<{ host: AgentHost; folder: DataFolder }> {
  const clock = hostClock();
  const random = hostRandom();
  const previousKill = await askSystemd(config);
  const { disk, lock, onDiskProblem } = openDisk(config, clock);
  // Register the listener now, so that it also hears about a failure of the very first write.
  onDiskProblem?.((problem) => {
    if (problem === null) logger.info('data_dir is writable again');
    else if (diskOperations.isHanging)
      logger.error(`${problem}; the agent goes on with its checks in memory`);
    else logger.error(`${problem}; the agent keeps its state in memory and retries every 10 seconds`);
  });
  const folder = await DataFolder.open(config.dataDir ?? memoryFolder, {
    disk,
    random,
    clock,
    ...(lock === undefined ? {} : { lock }),
    ...(config.nodeId === null ? {} : { nodeId: config.nodeId }),
  });
  // Change the permissions only after `open`, which refuses a directory that contains somebody else's files.
  const warning = config.dataDir === null ? null : await makeDataDirPrivate(config.dataDir);
  if (warning !== null) logger.warn(warning);
  const checkHost = openCheckHost(config, folder, logger);
  const remoteNetwork = realRemoteNetwork(config, tls);
  const host = {
    clock,
    random,
    disk,
    network: tls.network,
    remoteNetwork,
    enrollmentDialer: remoteNetwork,
    suspendedMs: measureSuspends(clock, () => uptime() * 1_000),
    checkHost,
    ...(disk instanceof FallbackDisk && { directDisk: new RealDisk() }),
    ...(config.dataDir !== null && { runtimeFolder: findRuntimeFolder(folder) }),
    bootId: await withSoftReboots(await readBootId(prefixOf(config.hostRoot))),
    isShuttingDown: shutdownQuestion(),
    previousKill,
    limits: await findHostLimits(),
    ...(onDiskProblem === undefined ? {} : { onDiskProblem }),
    startGossip,
    startHttp,
    httpsCertificates: tls.https,
    startDns,
    defer: setImmediate,
  };
  return { host, folder };
}

/**
 * A container loses /run and /dev/shm when it restarts, so the image uses the data directory. The file needs
 * no sync there, and the kernel writes it to disk about twice a minute.
 */
function findRuntimeFolder(folder: DataFolder): AgentHost['runtimeFolder'] {
  const path = isInImage()
    ? folder.part('local')
    : (runtimeFolder() ?? openSharedMemoryFolder(`rollcall-${processOwnerId(folder)}`));
  return path === null ? undefined : { disk: new RealDisk(), path };
}

/** Finds out how the previous process ended, and prepares the same answer for the next process. */
async function askSystemd({ dataDir }: AgentConfig): Promise<ProcessKill | null> {
  const folder = runtimeFolder();
  if (folder === null || dataDir === null) return null;
  const previousKill = await takePreviousKill(folder, dataDir);
  await countSurvivedKills(folder);
  return previousKill;
}

/**
 * Creates what checks need to run programs and open connections. Child processes are tagged with an id that
 * is derived from the node id, so call this again when the node id changes.
 */
export function openCheckHost(
  { hostRoot }: AgentConfig,
  folder: DataFolder,
  logger: Logger,
): AgentHost['checkHost'] {
  return realCheckHost(processOwnerId(folder), hostRoot, ({ pid, name }, killed) => {
    const text = killed
      ? 'killed process left behind by a script check'
      : 'cannot kill process left behind by a script check';
    logger.warn(text, { pid, name });
  });
}

/**
 * Returns the id with which this agent tags its child processes, so that it can kill leftover ones after a
 * restart. The id stays the same across restarts. It includes the data directory's path, because an agent
 * with a copied directory has the same node id, and that agent's processes must not be killed.
 */
export function processOwnerId({ path, meta }: Pick<DataFolder, 'path' | 'meta'>): string {
  return createHash('sha256')
    .update(`${meta.nodeId} ${resolve(path)}`)
    .digest('hex')
    .slice(0, 32);
}

type HostDisk = Pick<AgentHost, 'disk' | 'onDiskProblem'> & { readonly lock?: FolderLock };

/**
 * Chooses the disk implementation. A server must stop when its disk fails, or it would lose acknowledged
 * writes. A client agent continues in memory instead.
 */
function openDisk({ dataDir, server }: AgentConfig, clock: Clock): HostDisk {
  if (dataDir === null) return { disk: new MemoryDisk() };
  if (server) return { disk: new RealDisk(), lock: folderLock, onDiskProblem: diskProblems(dataDir) };
  const disk = new FallbackDisk(new RealDisk(), clock, dataDir);
  const lock: FolderLock = {
    acquire: async (folder) => {
      const release = await folderLock.acquire(folder).catch((error: unknown) => {
        // Continue without a lock if the folder could not be created, because then no other process can be
        // using it.
        if (disk.problem !== null && isExpected(error, 'CANNOT_WRITE')) return async () => {};
        throw error;
      });
      return async () => {
        await disk.close();
        await release();
      };
    },
  };
  return { disk, lock, onDiskProblem: diskProblems(dataDir, disk) };
}

/**
 * Returns a function with which a listener subscribes to problems of the data directory. A problem is
 * reported while the file system hangs, or while writes to the disk `fallback` fail.
 */
function diskProblems(dataDir: string, fallback?: FallbackDisk): NonNullable<AgentHost['onDiskProblem']> {
  const hang = `cannot write to ${dataDir}: the file system has not responded for ${hangSeconds} seconds`;
  return (listener) => {
    const report = () => listener(diskOperations.isHanging ? hang : (fallback?.problem ?? null));
    diskOperations.onChange(report);
    fallback?.onProblem(report);
    if (diskOperations.isHanging) report();
  };
}
