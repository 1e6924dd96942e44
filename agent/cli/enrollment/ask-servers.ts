/** The side of the host in `proto/enrollment/exchange.ts`. */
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
  /** PEM. It has the fingerprint of the token. */
  readonly ca: string;
  readonly datacenter: string;
  /** The one that has answered is the first. */
  readonly servers: readonly string[];
}

const retryMs = 500;

/** Sends no secret. Rejects with FOREIGN_CLUSTER, with BAD_REQUEST for a wrong clock, or with NO_SERVERS after `waitMs`. */
export function findCluster({ servers, caFingerprint }: JoinToken, waitMs: number): Promise<Cluster> {
  return askEach(servers, waitMs, async (server) => {
    const greeting = await readGreeting(server);
    const ca = pinnedCa(greeting.ca, caFingerprint);
    if (ca === null) {
      const text = `the join token is for another cluster than that of the server at ${server}, so it was not sent`;
      throw new ExpectedError('FOREIGN_CLUSTER', text);
    }
    // Before the certificate is verified, because a wrong clock makes it seem invalid.
    requireSameTime(server, greeting.nowWallMs);
    const cluster = { ca, datacenter: greeting.datacenter, servers: [...new Set([server, ...servers])] };
    return withServer(server, verifying(cluster), async () => cluster);
  });
}

/** `own` is a self-signed certificate for the key of this host. After NO_SERVERS the host may or may not be enrolled. */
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

/** An address may belong to another cluster by now, so a final error of one server counts only if no other one answers. */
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
