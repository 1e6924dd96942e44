/** Makes sure that the memory of its host is not taken for that of a system container. */
import type { HostMemory } from '../../proto/runtime/check-host.ts';
import { sizeText } from '../types/thresholds.ts';
import { mountsReader, ownMounts, readOptional } from './mounts.ts';
import { isInSystemContainer, meminfoMountOf } from './system-container.ts';

const thisSystem = {
  read: readOptional,
  ownMounts,
  initMounts: mountsReader('/proc/1/mountinfo'),
  isInSystemContainer,
};

/**
 * Corrects the `memory` that was computed from the text `meminfo`, or says why it is not the container's.
 * Outside of a system container, returns `memory`.
 */
export async function containerMemory(
  memory: HostMemory,
  meminfo: string,
  { read, ownMounts, initMounts, isInSystemContainer } = thisSystem,
): Promise<HostMemory> {
  const init = await initMounts();
  if (!isInSystemContainer(init)) return memory;
  const mount = meminfoMountOf(await ownMounts());
  const unknown = (unknownReason: string) => ({ ...memory, unknownReason });
  if (meminfo === '')
    return unknown('/proc/meminfo cannot be read. If lxcfs has stopped on the host, restart the container');
  if (mount === undefined && meminfoMountOf(init) !== undefined)
    return unknown(
      'the service has its own /proc, which shows the memory of the host. With "systemctl edit rollcall", set ProtectKernelTunables=no, and remove ProtectProc and ProtectControlGroups',
    );
  // The files of cgroup v2 and v1. Without a limit, they hold `max` and a huge number.
  const limitBytes = Number.parseInt(
    (await read('/sys/fs/cgroup/memory.max')) || (await read('/sys/fs/cgroup/memory/memory.limit_in_bytes')),
    10,
  );
  if (limitBytes < memory.totalBytes * 0.99)
    return unknown(
      `its limit is ${sizeText(limitBytes)}, but /proc/meminfo shows the memory of the host. Install lxcfs on the host, and restart the container`,
    );
  if (mount === undefined) return { ...memory, isOfOuterHost: true };
  if (mount.type !== 'fuse.lxcfs') return memory;
  // lxcfs 5 counts the files in a tmpfs as available, although the kernel cannot free them.
  const freeableBytes = ['MemFree', 'Active\\(file\\)', 'Inactive\\(file\\)', 'SReclaimable']
    .map((name) => meminfoBytes(meminfo, name))
    .reduce((sum, bytes) => sum + bytes);
  // It also counts the kernel's caches as used. Only cgroup v2 says how large they are.
  const stat = meminfoBytes(meminfo, 'SReclaimable') === 0 ? await read('/sys/fs/cgroup/memory.stat') : '';
  const cacheBytes = Number(/^slab_reclaimable (\d+)/m.exec(stat)?.[1] ?? 0);
  const availableBytes = Math.min(freeableBytes || memory.availableBytes, memory.availableBytes);
  return { ...memory, availableBytes: Math.min(memory.totalBytes, availableBytes + cacheBytes) };
}

/** Returns a number of /proc/meminfo in bytes, or NaN if it is missing. `name` is a regular expression. */
export function meminfoBytes(meminfo: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(meminfo)?.[1]) * 1_024;
}
