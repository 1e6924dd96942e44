/** Enrolls a remote host with the two connections of `rollcall enroll`, and writes no files. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { findRemoteCluster, requestEnrollment } from '../../../../agent/cli/enrollment/ask-servers.ts';
import { selfSign } from '../../../../agent/enrollment/x509.ts';
import { hashSecret } from '../../../../proto/acl/secret.ts';
import { parseJoinToken } from '../../../../proto/enrollment/join-token.ts';
import { RemoteDialer } from '../../../../proto/remote/dialer.ts';

export interface EnrolledHost {
  readonly node: string;
  readonly nodeId: string;
  /** Of the agent's own ACL token. */
  readonly secret: string;
  readonly credentials: { readonly ca: string; readonly cert: string; readonly key: string };
  readonly urls: readonly string[];
}

const waitMs = 120_000;

export async function enrollHost(node: string, joinToken: string): Promise<EnrolledHost> {
  const token = parseJoinToken(joinToken);
  const cluster = await findRemoteCluster(token, new RemoteDialer(null), waitMs);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const secret = randomUUID();
  const secretHashes = {
    agent: hashSecret(secret),
    dns: hashSecret(randomUUID()),
    admin: hashSecret(randomUUID()),
  };
  const request = {
    host: { node, role: 'remote' as const, secretHashes },
    secret: token.secret,
    clusterId: '',
  };
  const answer = await requestEnrollment(cluster, { key, cert: await selfSign(key) }, request, waitMs);
  if (answer.outcome !== 'grantedRemote') throw new Error(JSON.stringify(answer));
  const credentials = { ca: cluster.ca, cert: answer.certificate, key };
  return { node, nodeId: randomUUID(), secret, credentials, urls: token.servers };
}
