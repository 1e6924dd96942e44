/** The enrolling host's side of the protocol in `proto/enrollment/exchange.ts`. */

import { setTimeout as pause } from 'node:timers/promises';
import {
  type Answer,
  type Grant,
  type Refusal,
  type RemoteGrant,
  readMessage,
  sendMessage,
} from '../../../proto/enrollment/exchange.ts';
import { fingerprintOf, type JoinToken } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { RemoteDialError } from '../../../proto/remote/network.ts';
import type { ByteStream } from '../../../proto/rpc/byte-stream.ts';
import type { EnrollmentRequest } from '../../../proto/schema/rpc/enrollment.ts';
import { durationText } from '../../../proto/time/duration.ts';
import {
  clockDifferenceMsMax,
  pinnedCa,
  readGreeting,
  reasonOf,
  verifying,
  withServer,
} from '../../link/enrollment/connect.ts';
import { type EnrollmentDialer, withRemoteServer } from '../../link/enrollment/connect-remote.ts';
import type { KeyPair } from '../../link/enrollment/x509.ts';

export interface Cluster {
  /** The cluster's CA certificate in PEM format. Its fingerprint matches the join token. */
  readonly ca: string;
  /** '' for a remote host, which learns it only when it has enrolled. */
  readonly datacenter: string;
  /** Addresses or URLs of the servers, starting with the server that answered. */
  readonly servers: readonly string[];
  /** Set if the servers are reached at their remote port. */
  readonly dialer?: EnrollmentDialer;
}

const retryMs = 500;

/**
 * Contacts the servers in a join token and verifies their CA, without sending any secret. Rejects with
 * FOREIGN_CLUSTER, with BAD_REQUEST for a wrong clock, or with NO_SERVERS after `waitMs`.
 */
export function findCluster({ servers, caFingerprint }: JoinToken, waitMs: number): Promise<Cluster> {
  return askEach(servers, waitMs, async (server) => {
    const greeting = await readGreeting(server);
    const ca = requireCa(server, greeting.ca, caFingerprint);
    // Compare the clocks before verifying the certificate, because a wrong clock would make the certificate
    // seem invalid.
    requireSameTime(server, greeting.nowWallMs);
    const cluster = { ca, datacenter: greeting.datacenter, servers: [...new Set([server, ...servers])] };
    return withServer(server, verifying(cluster), async () => cluster);
  });
}

/**
 * Like `findCluster`, for a token with the role `remote`. The clock may be wrong, because a remote agent
 * ignores the dates of certificates.
 */
export function findRemoteCluster(
  { servers, caFingerprint }: JoinToken,
  dialer: EnrollmentDialer,
  waitMs: number,
): Promise<Cluster> {
  return askEach(servers, waitMs, (url) =>
    withRemoteServer(dialer, url, { caFingerprint }, async (_, greeting) => {
      const ca = requireCa(url, greeting.ca, caFingerprint);
      return { ca, datacenter: '', servers: [...new Set([url, ...servers])], dialer };
    }),
  );
}

function requireCa(server: string, pem: string, caFingerprint: string): string {
  const ca = pinnedCa(pem, caFingerprint);
  if (ca !== null) return ca;
  const text = `the join token is for another cluster than that of the server at ${server}, so it was not sent`;
  throw new ExpectedError('FOREIGN_CLUSTER', text);
}

/**
 * Asks a server to enroll this host. `own` is this host's key with a self-signed certificate. If the call
 * rejects with NO_SERVERS, the host may or may not be enrolled.
 */
export function requestEnrollment(
  cluster: Cluster,
  own: KeyPair,
  request: EnrollmentRequest,
  waitMs: number,
): Promise<Grant | RemoteGrant | Refusal> {
  const { ca, dialer } = cluster;
  const ask = async (stream: ByteStream) => {
    sendMessage(stream, request);
    const answer = (await readMessage(stream)) as Answer;
    if (answer.outcome === 'unavailable') throw new ExpectedError('NO_LEADER', answer.message);
    return answer;
  };
  return askEach(cluster.servers, waitMs, (server) =>
    dialer === undefined
      ? withServer(server, { ...own, ...verifying(cluster) }, ask)
      : withRemoteServer(dialer, server, { ...own, ca, caFingerprint: fingerprintOf(ca) }, ask),
  );
}

function requireSameTime(server: string, serverWallMs: number): void {
  const aheadMs = Date.now() - serverWallMs;
  if (Math.abs(aheadMs) < clockDifferenceMsMax) return;
  const difference = `${durationText(Math.abs(aheadMs) + 5_000)} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
  const text = `the clock of this host is ${difference} that of the server at ${server}, and certificates need the right time: correct the wrong one (timedatectl set-ntp true)`;
  throw new ExpectedError('BAD_REQUEST', text);
}

/**
 * Tries each server in turn until one answers, retrying for up to `waitMs`. A permanent error from one server
 * is thrown only if no other server answers, because that address may belong to another cluster by now.
 */
async function askEach<T>(
  servers: readonly string[],
  waitMs: number,
  ask: (server: string) => Promise<T>,
): Promise<T> {
  const deadlineMs = performance.now() + waitMs;
  for (;;) {
    const reasons: string[] = [];
    let final: ExpectedError | undefined;
    for (const server of servers) {
      try {
        return await ask(server);
      } catch (error) {
        if (isExpected(error, 'FOREIGN_CLUSTER') || isExpected(error, 'BAD_REQUEST')) final ??= error;
        else reasons.push(error instanceof RemoteDialError ? error.message : `${server}: ${reasonOf(error)}`);
      }
    }
    if (final !== undefined) throw final;
    if (performance.now() + retryMs >= deadlineMs) throw new ExpectedError('NO_SERVERS', reasons.join('; '));
    await pause(retryMs * (0.5 + Math.random()));
  }
}
