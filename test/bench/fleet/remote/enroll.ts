/** Enrolls remote hosts, and writes no files. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { findRemoteCluster, requestEnrollment } from '../../../../agent/cli/enrollment/ask-servers.ts';
import { selfSign } from '../../../../agent/link/enrollment/x509.ts';
import { loadAuthority } from '../../../../agent/run/daemon/authority.ts';
import { hashSecret } from '../../../../proto/acl/secret.ts';
import { parseJoinToken } from '../../../../proto/enrollment/join-token.ts';
import { RemoteDialer } from '../../../../proto/remote/dialer.ts';
import { connectRpc, makeRpcHost } from '../../../../proto/rpc/client.ts';
import { serverNameOf, tlsNetwork } from '../../../../proto/rpc/tls.ts';
import { hostClock } from '../../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../../proto/runtime/host-random.ts';

export interface EnrolledHost {
  readonly node: string;
  readonly nodeId: string;
  /** Of the agent's own ACL token. */
  readonly secret: string;
  readonly credentials: { readonly ca: string; readonly cert: string; readonly key: string };
}

const waitMs = 120_000;

function makeSecrets(node: string) {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const secret = randomUUID();
  const secretHashes = {
    agent: hashSecret(secret),
    dns: hashSecret(randomUUID()),
    admin: hashSecret(randomUUID()),
  };
  return {
    secret,
    key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
    publicKey: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    host: { node, role: 'remote' as const, secretHashes },
  };
}

/** Makes the two connections of `rollcall enroll`. */
export async function enrollHost(node: string, joinToken: string): Promise<EnrolledHost> {
  const token = parseJoinToken(joinToken);
  const cluster = await findRemoteCluster(token, new RemoteDialer(null), waitMs);
  const { secret, key, host } = makeSecrets(node);
  const request = { host, secret: token.secret, clusterId: '' };
  const answer = await requestEnrollment(cluster, { key, cert: await selfSign(key) }, request, waitMs);
  if (answer.outcome !== 'grantedRemote') throw new Error(JSON.stringify(answer));
  const credentials = { ca: cluster.ca, cert: answer.certificate, key };
  return { node, nodeId: randomUUID(), secret, credentials };
}

export interface BulkEnrollment {
  readonly nodes: readonly string[];
  readonly joinToken: string;
  /** A server whose keys are borrowed, and its enrollment directory. */
  readonly server: { readonly name: string; readonly directory: string };
  readonly leaderAddress: string;
}

/**
 * Takes the place of the server that hosts would connect to: asks the leader, and signs the certificates. The
 * servers end up with the same state as after `enrollHost`, without its four TLS handshakes, which would take
 * 20 minutes for 20,000 hosts.
 */
export async function enrollInBulk({
  nodes,
  joinToken,
  server,
  leaderAddress,
}: BulkEnrollment): Promise<EnrolledHost[]> {
  const { name, directory } = server;
  const token = parseJoinToken(joinToken);
  const enrollment = { directory, certificateTtlMs: 30 * 24 * 3_600_000 };
  const authority = await loadAuthority({ datacenter: 'dc1', enrollment } as Parameters<
    typeof loadAuthority
  >[0]);
  const read = (file: string) => readFile(`${directory}/${file}`, 'utf8');
  const material = {
    ca: authority.ca,
    cert: await read('cert.pem'),
    key: await read('key.pem'),
    verifyIncoming: true,
    verifyOutgoing: true,
    verifyServerHostname: true,
    serverNames: [serverNameOf('dc1')],
    minVersion: 'TLSv1.2' as const,
    ciphers: '',
  };
  const gossipKey = Buffer.from(await read('gossip.key'), 'base64');
  const { clusterId } = JSON.parse(await read('../meta.json'));
  const identity = { kind: 'server' as const, nodeId: randomUUID(), node: name, clusterId };
  const rpcHost = makeRpcHost({
    clock: hostClock(),
    random: hostRandom(),
    network: tlsNetwork(() => material),
    identity: () => identity,
    keys: () => [gossipKey],
    onBug: (error) => console.error(error),
  });
  const leader = await connectRpc({ host: leaderAddress, port: 8_300 }, rpcHost);
  const enroll = async (node: string): Promise<EnrolledHost> => {
    const { secret, key, publicKey, host: own } = makeSecrets(node);
    const host = { ...own, publicKey };
    const params = { host, joinSecretHash: hashSecret(token.secret), clusterId: '' };
    const { refusal, ...limits } = await leader.call('enrollment.enroll', params, { timeoutMs: waitMs });
    if (refusal !== null) throw new Error(JSON.stringify(refusal));
    const credentials = { ca: authority.ca, cert: await authority.issue({ ...host, ...limits }), key };
    return { node, nodeId: randomUUID(), secret, credentials };
  };
  const enrolled: EnrolledHost[] = [];
  for (let at = 0; at < nodes.length; at += 100)
    enrolled.push(...(await Promise.all(nodes.slice(at, at + 100).map(enroll))));
  await leader.close();
  return enrolled;
}
