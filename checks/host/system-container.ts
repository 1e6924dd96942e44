/** What differs if the agent runs in a system container, such as one of LXC or Proxmox. */
import { existsSync, readFileSync } from 'node:fs';
import { isInImage } from './image.ts';

interface Mount {
  readonly path: string;
  readonly type: string;
}

/** systemd writes this file in a container, and also in WSL, which has its own memory and disks. */
const markerPath = '/run/systemd/container';
let hasMarker: boolean | undefined;

/**
 * Whether this process runs in a system container. `init` lists the mounts of process 1. The image of
 * rollcall does not count, because it is there to watch its host.
 */
export function isInSystemContainer(init: readonly Mount[] = []): boolean {
  hasMarker ??= existsSync(markerPath) && !readFileSync(markerPath, 'utf8').startsWith('wsl');
  return !isInImage() && (hasMarker || meminfoMountOf(init) !== undefined);
}

/** Returns the mount with which lxcfs replaces the memory of the host by that of the container. */
export function meminfoMountOf(mounts: readonly Mount[]): Mount | undefined {
  return mounts.findLast(({ path, type }) => path === '/proc/meminfo' && type !== 'proc');
}
