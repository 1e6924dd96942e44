/**
 * Points the checks of the host at the host when the agent runs in a container. A check that cannot see the
 * host is a warning without items, so that its items keep their status.
 */

import { stat } from 'node:fs/promises';
import { posix } from 'node:path';
import { factsOf } from '../../../proto/schema/check-type-table.ts';
import type { CheckSpec } from '../../../proto/schema/definitions.ts';
import { innermost } from '../../mount-points.ts';
import { type CheckResult, type CheckType, type RunContext, warning } from '../../types/check-type.ts';
import type { CheckHost, HostCheckAdapter } from '../../types/index.ts';
import { systemctl } from '../../types/systemctl.ts';
import { busSocket } from '../image.ts';
import { ownMounts, parseMountinfo, readOptional } from '../mounts.ts';
import { MountedHost } from './mounted-host.ts';

/** `root` is the folder at which the host is mounted, or '' in our image without `host_root`. */
export function hostCheckAdapter(root: string): HostCheckAdapter {
  if (root === '') return async (create, ports) => withoutHostRoot(await create(ports));
  const host = new MountedHost(root);
  return async (create, ports) => {
    const type = await create({ ...ports, facts: host.facts, http: host.withSockets(ports.http) });
    return {
      async run(spec, context) {
        const facts = factsOf(spec.type);
        const needs = facts.examines === 'host' ? facts.needsOfHost : undefined;
        const missing =
          (await host.missingMount(needs === 'mounts')) ??
          (needs === 'systemd' ? await host.missingSystemd() : null);
        if (missing !== null) return cannotSeeHost(missing);
        const result = await type.run(spec, context);
        const reason =
          spec.type === 'os_service' && result.status === 'warning' && result.items === undefined
            ? await whySystemdRefuses(host, ports, context)
            : await whyDenied(host, result);
        return reason === null ? result : cannotSeeHost(reason);
      },
    };
  };
}

function cannotSeeHost(reason: string): CheckResult {
  return warning(`This check cannot see the host: ${reason}.`, { cannotCheck: true });
}

/** Returns null if systemd answers, or if the container is not the cause. */
async function whySystemdRefuses(
  host: MountedHost,
  { sandbox }: CheckHost,
  context: RunContext,
): Promise<string | null> {
  const { text, isComplete } = await systemctl(['show', '--property=Version'], sandbox, context);
  if (isComplete) return null;
  const lacks = async (path: string) => (await host.facts.file(path).catch(() => null)) === null;
  if (await lacks('/run/systemd/system')) return 'the host does not run systemd';
  if (await lacks(busSocket))
    return `there is no socket at ${busSocket}. Install and start D-Bus on the host`;
  if (/not been booted/.test(text))
    return 'systemctl needs the folder /run/systemd/system in the container. Mount nothing over /run';
  const uid = process.getuid!();
  // systemd provides the user 65534 even if /etc/passwd lacks it.
  if (uid !== 65_534 && !new RegExp(`^[^:]*:[^:]*:${uid}:`, 'm').test(await host.read('/etc/passwd')))
    return `D-Bus refuses user ${uid}, because the host has no such user (${text}). Start the container with --user 65534:10001 (Kubernetes: runAsUser: 65534), and give that user the files in the data volume`;
  return /denied|AppArmor/.test(text)
    ? `D-Bus refuses the container (${text}). Start it with --security-opt apparmor=unconfined, or with --security-opt label=disable for SELinux`
    : null;
}

/** Returns null unless the check has failed for lack of access to a socket or a file. */
async function whyDenied(host: MountedHost, { deniedPath }: CheckResult): Promise<string | null> {
  if (deniedPath === undefined) return null;
  const stats = await host.facts
    .file(deniedPath)
    .then(({ path }) => stat(host.root + path))
    .catch(() => null);
  const advice = stats?.gid
    ? `Start the container with --group-add ${stats.gid} (Compose: group_add)`
    : 'Give a group access to it and to its folders, and start the container with --group-add and the id of that group';
  return `permission denied for ${deniedPath}. ${advice}`;
}

function withoutHostRoot(type: CheckType<CheckSpec>): CheckType<CheckSpec> {
  const unset = cannotSeeHost(
    'the agent runs in a container, and host_root is not set. Start the container with --volume /:/host:ro,rslave --env ROLLCALL_HOST_ROOT=/host, or set host_root to / to watch the container itself',
  );
  return {
    async run(spec, context) {
      if (spec.type === 'os_service' || (spec.type === 'process' && (await hasOwnPids()))) return unset;
      const result = await type.run(spec, context);
      if (spec.type !== 'disk' || (spec.pattern === undefined && (await isVolume(spec.path)))) return result;
      // A full volume is a real problem, so failures and items still count.
      const isFailure = result.status !== 'passing' && result.details?.errorCode !== 'ENOENT';
      return isFailure ? result : { ...unset, ...(result.items && { items: result.items }) };
    },
  };
}

/** Whether process 1 belongs to this container. */
async function hasOwnPids(): Promise<boolean> {
  const init = parseMountinfo(await readOptional('/proc/1/mountinfo'));
  return innermost(init, '/')?.id === innermost(await ownMounts(), '/')?.id;
}

async function isVolume(named: string): Promise<boolean> {
  return (await ownMounts()).some(({ path }) => path !== '/' && path === posix.resolve(named));
}
