/** The enrolling host's side of the protocol in `proto/enrollment/exchange.ts`. */
import { setTimeout as pause } from 'node:timers/promises';
import {
  type Answer,
  type Grant,
  type Refusal,
  readMessage,
  sendMessage,
} from '../../../proto/enrollment/exchange.ts';
import type { JoinToken } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { EnrollmentRequest } from '../../../proto/schema/rpc/enrollment.ts';
import {
  clockDifferenceMsMax,
  pinnedCa,
  readGreeting,
  reasonOf,
  verifying,
  withServer,
} from '../../enrollment/connect.ts';
import type { KeyPair } from '../../enrollment/x509.ts';
import { shortDuration } from '../output/age.ts';

export interface Cluster {
  /** The cluster's CA certificate in PEM format. Its fingerprint matches the join token. */
  readonly ca: string;
  readonly datacenter: string;
  /** Addresses of the servers, starting with the server that answered. */
  readonly servers: readonly string[];
}

const retryMs = 500;

/**
 * Contacts the servers in a join token and verifies their CA, without sending any secret. Rejects with FOREIGN_CLUSTER,
 * with BAD_REQUEST for a wrong clock, or with NO_SERVERS after `waitMs`.
 */
export function findCluster({ servers, caFingerprint }: JoinToken, waitMs: number): Promise<Cluster> {
  return askEach(servers, waitMs, async (server) => {
    const greeting = await readGreeting(server);
    const ca = pinnedCa(greeting.ca, caFingerprint);
    if (ca === null) {
      const text = `the join token is for another cluster than that of the server at ${server}, so it was not sent`;
      throw new ExpectedError('FOREIGN_CLUSTER', text);
    }
    // Compare the clocks before verifying the certificate, because a wrong clock would make the certificate seem
    // invalid.
    requireSameTime(server, greeting.nowWallMs);
    const cluster = { ca, datacenter: greeting.datacenter, servers: [...new Set([server, ...servers])] };
    return withServer(server, verifying(cluster), async () => cluster);
  });
}

/**
 * Asks a server to enroll this host. `own` is this host's key with a self-signed certificate. If the call rejects with
 * NO_SERVERS, the host may or may not be enrolled.
 */
export function requestEnrollment(
  cluster: Cluster,
  own: KeyPair,
  request: EnrollmentRequest,
  waitMs: number,
): Promise<Grant | Refusal> {
  return askEach(cluster.servers, waitMs, (server) =>
    withServer(server, { ...own, ...verifying(cluster) }, async (stream) => {
      sendMessage(stream, request);
      const answer = (await readMessage(stream)) as Answer;
      if (answer.outcome === 'unavailable') throw new ExpectedError('NO_LEADER', answer.message);
      return answer;
    }),
  );
}

function requireSameTime(server: string, serverWallMs: number): void {
  const aheadMs = Date.now() - serverWallMs;
  if (Math.abs(aheadMs) < clockDifferenceMsMax) return;
  const difference = `${shortDuration(Math.abs(aheadMs) + 5_000)} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
  const text = `the clock of this host is ${difference} that of the server at ${server}, and certificates need the right time: correct the wrong one (timedatectl set-ntp true)`;
  throw new ExpectedError('BAD_REQUEST', text);
}

/**
 * Tries each server in turn until one answers, retrying for up to `waitMs`. A permanent error from one server is thrown
 * only if no other server answers, because that address may belong to another cluster by now.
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
        else reasons.push(`${server}: ${reasonOf(error)}`);
      }
    }
    if (final !== undefined) throw final;
    if (performance.now() + retryMs >= deadlineMs) throw new ExpectedError('NO_SERVERS', reasons.join('; '));
    await pause(retryMs * (0.5 + Math.random()));
  }
}
