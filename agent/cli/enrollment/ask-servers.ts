/** The side of the host in `proto/enrollment/exchange.ts`. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import tls from 'node:tls';
import {
  type Answer,
  enrollmentByte,
  type Grant,
  type Greeting,
  type Refusal,
  readMessage,
  sendMessage,
} from '../../../proto/enrollment/exchange.ts';
import { fingerprintOf, type JoinToken } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import type { ByteStream } from '../../../proto/rpc/byte-stream.ts';
import { dialTcp, SocketStream } from '../../../proto/rpc/tcp.ts';
import { serverNameOf } from '../../../proto/rpc/tls.ts';
import type { EnrollmentRequest } from '../../../proto/schema/rpc/enrollment.ts';
import { parseAddress } from '../../../proto/text/address.ts';
import { isRecord } from '../../../proto/type-guards.ts';
import { shortDuration } from '../output/age.ts';
import type { KeyPair } from '../tls/x509.ts';

export interface Cluster {
  /** PEM. It has the fingerprint of the token. */
  readonly ca: string;
  readonly datacenter: string;
  /** The one that has answered is the first. */
  readonly servers: readonly string[];
}

const connectTimeoutMs = 5_000;
/** A server waits up to 7 s for a leader. */
const answerTimeoutMs = 15_000;
const retryMs = 500;
/** The CA is valid from this long before `rollcall init`. */
const clockDifferenceMsMax = 5 * 60_000;

/** Sends no secret. Rejects with FOREIGN_CLUSTER, with BAD_REQUEST for a wrong clock, or with NO_SERVERS after `waitMs`. */
export function findCluster({ servers, caFingerprint }: JoinToken, waitMs: number): Promise<Cluster> {
  return askEach(servers, waitMs, async (server) => {
    const greeting = await withServer(server, { rejectUnauthorized: false }, async (_, greeting) => greeting);
    const ca = pinnedCa(greeting.ca, caFingerprint);
    if (ca === null) {
      const text = `the join token is for another cluster than that of the server at ${server}, so it was not sent`;
      throw new ExpectedError('FOREIGN_CLUSTER', text);
    }
    // Before the certificate is verified, because a wrong clock makes it seem invalid.
    requireSameTime(server, greeting.nowMs);
    const cluster = { ca, datacenter: greeting.datacenter, servers: [...new Set([server, ...servers])] };
    return withServer(server, verifying(cluster), async () => cluster);
  });
}

function verifying({ ca, datacenter }: Pick<Cluster, 'ca' | 'datacenter'>): tls.ConnectionOptions {
  return { ca, servername: serverNameOf(datacenter), rejectUnauthorized: true };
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

/** Only the certificate whose fingerprint was compared: others in the same text must not become trusted. */
function pinnedCa(pem: string, fingerprint: string): string | null {
  try {
    const first = new X509Certificate(pem).toString();
    return fingerprintOf(first) === fingerprint ? first : null;
  } catch {
    return null;
  }
}

function requireSameTime(server: string, serverMs: number): void {
  const aheadMs = Date.now() - serverMs;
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

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'it closed the connection',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate is not that of a server',
  INVALID_PURPOSE: 'its certificate is not that of a server',
};

function reasonOf(error: unknown): string {
  const cause = (isExpected(error) && error.cause) || error;
  const message = messageOf(cause);
  return message === 'cancelled'
    ? 'no answer'
    : (reasons[(cause as NodeJS.ErrnoException).code ?? ''] ?? message);
}

async function withServer<T>(
  server: string,
  options: tls.ConnectionOptions,
  work: (stream: ByteStream, greeting: Greeting) => Promise<T>,
): Promise<T> {
  const socket = await dialTcp(parseAddress(server, 8300), AbortSignal.timeout(connectTimeoutMs));
  socket.on('error', () => {});
  await new Promise((written) => socket.write(Buffer.of(enrollmentByte), written));
  const secured = tls.connect({ ...options, socket, minVersion: 'TLSv1.3' });
  const giveUp = () => secured.destroy(new Error('cancelled'));
  let timer = setTimeout(giveUp, connectTimeoutMs);
  try {
    await once(secured, 'secureConnect');
    const stream = new SocketStream(secured);
    const greeting = await readMessage(stream);
    if (!isGreeting(greeting)) throw new ExpectedError('PROTOCOL');
    clearTimeout(timer);
    timer = setTimeout(giveUp, answerTimeoutMs);
    return await work(stream, greeting);
  } finally {
    clearTimeout(timer);
    secured.on('error', () => {}).destroy();
  }
}

function isGreeting(value: unknown): value is Greeting {
  if (!isRecord(value)) return false;
  const { ca, datacenter, nowMs } = value;
  return (
    typeof ca === 'string' &&
    typeof nowMs === 'number' &&
    typeof datacenter === 'string' &&
    /^[a-z0-9_-]{1,64}$/.test(datacenter)
  );
}
