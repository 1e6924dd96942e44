/** Asks `ss` and `systemctl` what /proc/net does not say about a listening socket: its limit and its unit. */
import type { HostFacts, Listener } from '../../proto/runtime/check-host.ts';
import { textOf } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { RunContext } from '../types/check-type.ts';
import { systemctl } from '../types/systemctl.ts';

export interface SocketDetails {
  /** The length of the accept queue that the program has asked for. */
  readonly limit: number;
  /** The control group of the process that has opened a TCP port, such as `/system.slice/nginx.service`. */
  readonly cgroup?: string | undefined;
}

const tcpLine = /^tcp +LISTEN +\d+ +(\d+) .* ino:(\d+)(?:.* cgroup:(\S+))?/gm;
const unixLine = /^u_\w+ +LISTEN +\d+ +(\d+) .* (\d+) +\* +0\b/gm;

/** Returns the details of each listening socket by its inode. Empty if `ss` is not installed. */
export async function socketDetails(
  sandbox: Sandbox,
  context: RunContext,
): Promise<Map<string, SocketDetails>> {
  const args = ['ss', '--listening', '--numeric', '--tcp', '--unix', '--extended'];
  const run = await sandbox.run(
    { args, cwd: '/', env: { LC_ALL: 'C' }, isSystemTool: true },
    { ...context, outputBytesMax: 1024 * 1024 },
  );
  const text = run.ok ? textOf(run.result.output) : '';
  const lines = [...text.matchAll(tcpLine), ...text.matchAll(unixLine)];
  return new Map(lines.map(([, limit, inode, cgroup]) => [inode!, { limit: Number(limit), cgroup }]));
}

/** Returns the service of the system that a control group belongs to. A user's services have no such name. */
export function unitOf(cgroup = ''): string | undefined {
  return /^\/system\.slice\/(?:[^/]+\.slice\/)*([^/]+\.service)(?:\/|$)/.exec(cgroup)?.[1];
}

/**
 * Says why nobody is expected to accept connections at this port now, or returns null. That holds while its unit
 * starts, and for a port that Podman has published: `conmon` only keeps that port from other programs, and
 * connections that reached the port while the firewall had no rules stay there for ever.
 */
export async function whyNotAccepted(
  { uid }: Listener,
  cgroup: string | undefined,
  { sandbox, facts }: { readonly sandbox: Sandbox; readonly facts: Pick<HostFacts, 'processes'> },
  context: RunContext,
): Promise<string | null> {
  // systemd itself opens the ports of socket units.
  if (cgroup === undefined || cgroup.endsWith('/init.scope')) return null;
  const unit = unitOf(cgroup);
  const args = ['show', '--property=SubState,MainPID', '--', unit ?? ''];
  const { text, isComplete } = unit
    ? await systemctl(args, sandbox, context)
    : { text: '', isComplete: true };
  if (/^SubState=start/m.test(text)) return 'The unit is starting';
  if (uid !== 0 || !isComplete) return null;
  // Only root can see which process holds a port, and the control group is that of whoever ran `podman`.
  const ofPodman = (await facts.processes()).filter(({ name }) => name === 'conmon' || name === 'podman');
  const mainPid = Number(/^MainPID=(\d+)/m.exec(text)?.[1] ?? 0);
  const isRunningService = /^SubState=running/m.test(text);
  return ofPodman.some(({ pid }) => !isRunningService || pid === mainPid) ? 'Podman may hold the port' : null;
}
