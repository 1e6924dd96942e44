/**
 * Advice texts with the commands that repair an enrolled host. The log, `rollcall doctor` and
 * `rollcall enroll` all use them.
 */
import { dirname, join } from 'node:path';
import type { RejoinRefusal } from '../../../proto/enrollment/exchange.ts';
import type { Role } from '../../../proto/enrollment/join-token.ts';
import { quoted } from '../../../proto/text/shell-word.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { adminTokenNames, enrollmentFileName } from '../../config/enrollment-paths.ts';

/** The directories and the role of a host. */
export interface HostSetup {
  readonly configDir: string;
  readonly dataDir: string;
  readonly role: Role;
}

/** Derives the directories and the role from the configuration. The host must be enrolled. */
export function setupOf(
  config: Pick<AgentConfig, 'configPaths' | 'dataDir' | 'server' | 'enrollment' | 'remote'>,
): HostSetup {
  const { configPaths, server, enrollment } = config;
  const dataDir = config.dataDir ?? enrollment!.directory;
  const ownFile = configPaths.find((path) => path.endsWith(`/${enrollmentFileName}`));
  const configDir = ownFile === undefined ? (configPaths[0] ?? '.') : dirname(ownFile);
  return { configDir, dataDir, role: server ? 'server' : config.remote ? 'remote' : 'client' };
}

/** Advice for enrolling a host again with its current name and data. */
export function enrollAgain({ role }: Pick<HostSetup, 'role'>): string {
  const create = `rollcall join-token create${role === 'client' ? '' : ` --role ${role}`}`;
  return `run \`${create}\` on a server and \`rollcall enroll TOKEN\` on this host`;
}

/**
 * Advice for a host whose cluster no longer exists. The data directory must be emptied, because its node id,
 * keys and unsent changes are useless in another cluster.
 */
export function moveToNewCluster({ dataDir }: Pick<HostSetup, 'dataDir'>): string {
  return `stop its agent, empty its data directory with \`${deleteCommand(dataDir)}\` as root, and run \`rollcall enroll TOKEN\` with a token of the new cluster`;
}

const refusalReasons: Readonly<Record<RejoinRefusal, string>> = {
  removed: 'it was removed from the cluster',
  notEnrolled: 'it is not enrolled',
  invalidCertificate: 'its certificate is no longer valid',
  otherCluster: 'it belongs to another cluster',
};

/** Says why the servers do not admit a remote host, and what to do. */
export function explainRefusal(refusal: RejoinRefusal, setup: HostSetup): { reason: string; advice: string } {
  const repair = refusal === 'otherCluster' ? moveToNewCluster(setup) : enrollAgain(setup);
  return { reason: refusalReasons[refusal], advice: `to monitor this host again, ${repair}` };
}

/**
 * Advice for a host that was cloned from an enrolled host, and so has the original's name, keys and tokens.
 */
export function enrollCopy({ configDir, dataDir, role }: HostSetup): string {
  const files = [enrollmentFileName, adminTokenNames[role]].map((name) => join(configDir, name));
  return `stop its agent, delete the copied identity with \`${deleteCommand(dataDir, ...files)}\` as root, and run \`rollcall enroll TOKEN --node NEW-NAME\``;
}

/** Advice for a host that has the key of the enrolled node `owner`, but uses another name. */
export function otherNameAdvice(owner: string, setup: HostSetup): string {
  return `If it is a copy of ${owner}, ${enrollCopy(setup)}. If it is ${owner} itself, keep that name; to rename it, first stop its agent and run \`rollcall force-leave ${owner}\` on a server.`;
}

/**
 * Advice for a host whose node name is used by another running agent. In an enrolled cluster, one of the two
 * must be a copy, because the servers enroll only one host per name.
 */
export function nameConflictAdvice(config: Parameters<typeof setupOf>[0]): string {
  if (config.enrollment === null) return 'choose another node_name for one of them';
  return `one host is a copy of the other. On the copy, ${enrollCopy(setupOf(config))}`;
}

/** Advice for a host with `Meta.isRefusedCopy`. That is the original if the copy has started first. */
export function refusedCopyAdvice(config: Parameters<typeof setupOf>[0]): string {
  return `${nameConflictAdvice(config)}. If this host is to keep the name, stop the other agent, and ${enrollAgain(setupOf(config))}`;
}

/**
 * Advice for a server that has stopped because its disk is outdated. The server must join again as a new
 * server.
 */
export function outdatedServerAdvice(
  config: Parameters<typeof setupOf>[0] & Pick<AgentConfig, 'nodeName'>,
): string {
  const { dataDir, enrollment, nodeName } = config;
  const empty = `empty the data directory with \`${deleteCommand(dataDir ?? 'DATA_DIR')}\` as root`;
  const [onServer, here] =
    enrollment === null
      ? ['', 'list the other servers in retry_join']
      : [' and `rollcall join-token create --role server`', 'run `rollcall enroll TOKEN`'];
  return `To add this server again, run \`rollcall force-leave ${nodeName}\`${onServer} on another server. Then, on this host, ${empty}, ${here}, and start the agent. See docs/how-to/repair-the-servers.md`;
}

/**
 * Returns a command that empties the data directory and deletes `files`. The directory itself is kept,
 * because it has the right owner and may be a mount point. The command starts its own shell, because the
 * user's shell could not expand `*` in that directory for `sudo`.
 */
function deleteCommand(dataDir: string, ...files: string[]): string {
  return `sh -c ${quoted(['rm -rf', `${quoted(dataDir)}/*`, ...files.map(quoted)].join(' '))}`;
}
