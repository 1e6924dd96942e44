/** The files of an enrolled host in its data directory and in its configuration directory. */
import { join } from 'node:path';
import { enrollmentFolder, ownConfigFolder } from '../../proto/enrollment/folder.ts';
import type { Role } from '../../proto/enrollment/join-token.ts';

/**
 * Names of the files in the configuration directory: the enrollment settings, the admin token and the
 * recovery token.
 */
export const enrollmentFileName = 'enrollment.yaml';
export const adminTokenNames: Readonly<Record<Role, string>> = {
  server: 'operator.token',
  client: 'admin.token',
  remote: 'admin.token',
};
export const recoveryTokenName = 'recovery.token';

/** Returns the folder in which an agent that has set itself up keeps its configuration. */
export function ownConfigDir(dataDir: string): string {
  return join(dataDir, ownConfigFolder);
}

/** An agent that has set itself up keeps the operator token at the top of its volume, where people look for it. */
export function adminTokenPath(configDir: string, dataDir: string, role: Role): string {
  const isInVolume = role === 'server' && configDir === ownConfigDir(dataDir);
  return join(isInVolume ? dataDir : configDir, adminTokenNames[role]);
}

export type EnrollmentFiles = ReturnType<typeof filesIn>;

export function enrollmentFiles(dataDir: string): EnrollmentFiles {
  return filesIn(join(dataDir, enrollmentFolder));
}

export function filesIn(directory: string) {
  return {
    directory,
    ca: join(directory, 'ca.pem'),
    /** The CA's private key, which only servers have. */
    caKey: join(directory, 'ca-key.pem'),
    certificate: join(directory, 'cert.pem'),
    key: join(directory, 'key.pem'),
    gossipKey: join(directory, 'gossip.key'),
    agentToken: join(directory, 'agent.token'),
    dnsToken: join(directory, 'dns.token'),
    recoveryToken: join(directory, 'recovery.token'),
    /**
     * The hashes of this host's three ACL tokens. The agent cannot read the token of the administrator
     * itself.
     */
    tokenHashes: join(directory, 'token-hashes.json'),
    /** The HTTP proxy of a remote agent. It has its own file, because it may contain a password. */
    proxy: join(directory, 'proxy'),
    /** The RPC addresses of the servers; see `server-list.ts`. */
    servers: join(directory, 'servers'),
    /** Written by `rollcall restore`: the client agents that the server invites; see `invitations.ts`. */
    invitations: join(directory, 'invitations.json'),
    /** The host name with which an agent has begun to set itself up. Exists only until it has finished. */
    hostName: join(directory, 'host-name'),
    /** Written by `rollcall init`, so only the first server has it. */
    init: join(directory, 'init.json'),
  };
}
