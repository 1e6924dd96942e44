/** The files of an enrolled host in its data directory. */
import { join } from 'node:path';
import { enrollmentFolder } from '../../proto/store/data-dir.ts';

export type EnrollmentFiles = ReturnType<typeof filesIn>;

export function enrollmentFiles(dataDir: string): EnrollmentFiles {
  return filesIn(join(dataDir, enrollmentFolder));
}

export function filesIn(directory: string) {
  return {
    directory,
    ca: join(directory, 'ca.pem'),
    /** Only on servers. */
    caKey: join(directory, 'ca-key.pem'),
    certificate: join(directory, 'cert.pem'),
    key: join(directory, 'key.pem'),
    gossipKey: join(directory, 'gossip.key'),
    agentToken: join(directory, 'agent.token'),
    dnsToken: join(directory, 'dns.token'),
    recoveryToken: join(directory, 'recovery.token'),
    /** Only on the first server. */
    init: join(directory, 'init.json'),
  };
}
