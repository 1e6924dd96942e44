/**
 * Strangers at the remote port, who know the fingerprint of the CA and so get as far as the exchange of
 * `rollcall enroll`.
 */

import { hashSecret } from '../../../proto/acl/secret.ts';
import { readMessage, sendMessage } from '../../../proto/enrollment/exchange.ts';
import type { EnrollmentRequest } from '../../../proto/schema/rpc/enrollment.ts';
import { SimHost } from '../machine/host.ts';
import type { RemoteCluster } from './cluster.ts';
import { remoteNetwork } from './remote-network.ts';

export type Attempt = Pick<EnrollmentRequest, 'secret'> & Pick<EnrollmentRequest['host'], 'role'>;

/**
 * Makes all attempts at once from one new address, and resolves with each answer as JSON, or with the error.
 */
export async function flood(
  cluster: RemoteCluster,
  url: string,
  attempts: readonly Attempt[],
): Promise<string[]> {
  const { system, internet } = cluster;
  const host = new SimHost(system, { name: 'stranger', site: system.newSite() });
  const publicKey = btoa('key of the stranger');
  const network = remoteNetwork({
    internet,
    owner: { host, process: host.boot() },
    uplink: internet.newUplink(),
    proxy: null,
    certificate: () => ({ publicKey, isP256: true, isVerified: false, isServer: false, enrolledAs: null }),
  });
  const secretHashes = { agent: hashSecret('a'), dns: hashSecret('b'), admin: hashSecret('c') };
  const enroll = async ({ secret, role }: Attempt) => {
    const stream = await network.dialEnrollment(url, { caFingerprint: '' });
    await readMessage(stream);
    const request = { host: { node: 'stranger', role, secretHashes }, secret, clusterId: '' };
    sendMessage(stream, request satisfies EnrollmentRequest);
    return JSON.stringify(await readMessage(stream));
  };
  return Promise.all(attempts.map((attempt) => enroll(attempt).catch(String)));
}

/**
 * Attempts with guessed secrets, and with the valid join tokens of servers and client agents (see
 * `../system/enrollment.ts`).
 */
export function badAttempts(guesses: number): Attempt[] {
  return [
    ...Array.from({ length: guesses }, (_, n) => ({ secret: `guess ${n}`, role: 'remote' as const })),
    ...(['server', 'client'] as const).flatMap((secret) => [
      { secret, role: secret },
      { secret, role: 'remote' as const },
    ]),
  ];
}
