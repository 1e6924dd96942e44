/** The commands that repair an enrolled host. The log, `rollcall doctor` and `rollcall enroll` all use these sentences. */
import { dirname, join } from 'node:path';
import type { Role } from '../../proto/enrollment/join-token.ts';
import type { AgentConfig } from '../config/agent-config.ts';
import { adminTokenNames, enrollmentFileName } from './files.ts';

/** The directories and the role of a host. */
export interface HostSetup {
  readonly configDir: string;
  readonly dataDir: string;
  readonly role: Role;
}

/** Only for an enrolled host. */
export function setupOf(
  config: Pick<AgentConfig, 'configPaths' | 'dataDir' | 'server' | 'enrollment'>,
): HostSetup {
  const { configPaths, server, enrollment } = config;
  const dataDir = config.dataDir ?? enrollment!.directory;
  const ownFile = configPaths.find((path) => path.endsWith(`/${enrollmentFileName}`));
  const configDir = ownFile === undefined ? (configPaths[0] ?? '.') : dirname(ownFile);
  return { configDir, dataDir, role: server ? 'server' : 'client' };
}

/** For a host that keeps its name and its data. */
export function enrollAgain({ role }: Pick<HostSetup, 'role'>): string {
  const create = `rollcall join-token create${role === 'server' ? ' --role server' : ''}`;
  return `run \`${create}\` on a server and \`rollcall enroll TOKEN\` on this host`;
}

/** For a host whose cluster no longer exists. Its node id, its keys and its journal are of no use in another cluster. */
export function moveToNewCluster({ dataDir }: Pick<HostSetup, 'dataDir'>): string {
  return `stop its agent, empty its data directory with \`${deleteCommand(dataDir)}\` as root, and run \`rollcall enroll TOKEN\` with a token of the new cluster`;
}

/** For a host that was cloned after it had enrolled, so that it has the name, the keys and the tokens of the original. */
export function enrollCopy({ configDir, dataDir, role }: HostSetup): string {
  const files = [enrollmentFileName, adminTokenNames[role]].map((name) => join(configDir, name));
  return `stop its agent, delete the copied identity with \`${deleteCommand(dataDir, ...files)}\` as root, and run \`rollcall enroll TOKEN --node NEW-NAME\``;
}

/** For a host that has the key of the enrolled node `owner`, but uses another name. */
export function otherNameAdvice(owner: string, setup: HostSetup): string {
  return `If it is a copy of ${owner}, ${enrollCopy(setup)}. If it is ${owner} itself, keep that name; to rename it, first stop its agent and run \`rollcall force-leave ${owner}\` on a server.`;
}

/** For a host whose node name another running agent has. The servers enroll only one host under a name, so one is a copy. */
export function nameConflictAdvice(config: Parameters<typeof setupOf>[0]): string {
  if (config.enrollment === null) return 'choose another node_name for one of them';
  return `one host is a copy of the other. On the copy, ${enrollCopy(setupOf(config))}`;
}

/**
 * A command that empties the data directory and deletes `files`. The directory itself stays, because it has the right owner and may
 * be a mount point. The shell is part of the command, because with `sudo` the shell of the user cannot list the directory.
 */
function deleteCommand(dataDir: string, ...files: string[]): string {
  return `sh -c ${quoted(['rm -rf', `${quoted(dataDir)}/*`, ...files.map(quoted)].join(' '))}`;
}

/** One word for a shell. */
export function quoted(word: string): string {
  return /^[\w./:@+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
