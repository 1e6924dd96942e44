/**
 * The host of an agent that runs in a container. The host's `/` is mounted at `host_root`, together with its
 * /proc, /sys and /run. All paths that go in or come out are those of the host.
 */
import { existsSync } from 'node:fs';
import { type HostFacts, type HttpClient, NetworkError } from '../../../proto/runtime/check-host.ts';
import { innermost } from '../../mount-points.ts';
import { unlessOutOfFiles } from '../../open-file-limits.ts';
import { hostFacts } from '../host-facts.ts';
import { type Mount, mountsBelow, mountsReader, ownMounts, parseFstab, toHostMount } from '../mounts.ts';
import { readTextFile } from '../path-access.ts';
import { ProcFiles } from '../process/proc-files.ts';
import { hostProcesses } from '../process/processes.ts';

export class MountedHost {
  readonly root: string;
  readonly facts: HostFacts;
  /** Reads the mounts of process 1. Only that list says which mounts are read-only for the host. */
  readonly #mounts: () => Promise<readonly Mount[]>;

  constructor(root: string) {
    this.root = root;
    // If the /proc of the host hides other users (hidepid), that of a container with the host's PIDs does not.
    const proc = existsSync(`${root}/proc/1/mountinfo`) ? `${root}/proc` : '/proc';
    this.#mounts = mountsReader(`${proc}/1/mountinfo`);
    const facts = hostFacts(hostProcesses({ root: proc, files: new ProcFiles() }), root, `${proc}/1/net`);
    this.facts = {
      ...facts,
      mounts: async () => {
        const byPath = new Map((await this.#mounts()).map((mount) => [mount.path, toHostMount(mount)]));
        const fstab = parseFstab(await this.read('/etc/fstab'));
        return { mounts: [...byPath.values()], fstab, isOfHostRoot: true };
      },
      disk: async (path, signal) => {
        const space = await facts.disk(path, signal);
        await this.#requireSameMount(space.real);
        return space;
      },
    };
  }

  /** Reads a file of the host. Returns '' if the file is missing or not readable. */
  read(path: string): Promise<string> {
    return readTextFile(path, undefined, this.root).catch(unlessOutOfFiles(''));
  }

  /** See `findMissingMount`. */
  async missingMount(needsLaterMounts: boolean): Promise<string | null> {
    return findMissingMount(this.root, await ownMounts(), await this.#mounts(), needsLaterMounts);
  }

  /** Says that the host runs systemd but its /run is hidden, which would look like a host without systemd. */
  async missingSystemd(): Promise<string | null> {
    const { root } = this;
    if (existsSync(`${root}/run/systemd/system`) || (await this.read('/proc/1/comm')) !== 'systemd\n')
      return null;
    return `the host runs systemd, but ${root}/run/systemd/system is missing. Start the container with --volume /:${root}:ro,rslave, and mount nothing over ${root}/run`;
  }

  /** Returns a client that connects to the Unix sockets of the host. */
  withSockets(http: HttpClient): HttpClient {
    return {
      request: async (request) => {
        if (request.socketPath === undefined) return http.request(request);
        const { path } = await this.facts
          .file(request.socketPath, AbortSignal.timeout(Math.min(Math.ceil(request.timeoutMs), 60_000)))
          .catch((error: NodeJS.ErrnoException) => {
            throw new NetworkError(error.code ?? 'EIO', error.message);
          });
        return http.request({ ...request, socketPath: this.root + path });
      },
    };
  }

  /** Rejects with EXDEV if the container has another file system at `path` than the host. */
  async #requireSameMount(path: string): Promise<void> {
    const ofHost = innermost(await this.#mounts(), path);
    if (innermost(mountsBelow(this.root, await ownMounts()), path)?.device === ofHost?.device) return;
    const message =
      'the container has another file system there than the host. Run `mount --make-rshared /` on the host, and restart the container';
    throw Object.assign(new Error(message), { code: 'EXDEV', path });
  }
}

/**
 * Says which mount or option the container lacks to see its host, or returns null. `own` has the mounts of
 * the container, and `init` those of process 1. With `needsLaterMounts`, the container must also receive
 * what the host mounts and unmounts from now on.
 */
export function findMissingMount(
  root: string,
  own: readonly Mount[],
  init: readonly Mount[],
  needsLaterMounts: boolean,
): string | null {
  const advice = `Start the container with --volume /:${root}:ro,rslave (Kubernetes: hostPath / with mountPropagation: HostToContainer)`;
  const below = mountsBelow(root, own);
  const [top, initTop] = [innermost(below, '/'), innermost(init, '/')];
  if (top === undefined) return `nothing is mounted at ${root}. ${advice}`;
  if (!below.some(({ path, type }) => path === '/proc' && type === 'proc'))
    return `${root} is not the root of the host with all its mounts. ${advice}`;
  if (initTop === undefined || initTop.id === innermost(own, '/')?.id)
    return 'the processes of the host are hidden. Start the container with --pid host (Kubernetes: hostPID: true)';
  if (initTop.device !== top.device) return `${root} is not the root of the host. ${advice}`;
  if (needsLaterMounts && !top.receivesMounts)
    return `${root} does not follow the mounts of the host. ${advice}. The host may need \`mount --make-rshared /\` first`;
  return null;
}
