/**
 * Opens the enrollment connection to a remote port (see `proto/enrollment/exchange.ts`), and asks the servers
 * to enroll a host again.
 */
import {
  type Greeting,
  type ReadmitAnswer,
  type RejoinRequest,
  readMessage,
  sendMessage,
} from '../../../proto/enrollment/exchange.ts';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import type { RemoteDialer } from '../../../proto/remote/dialer.ts';
import type { ByteStream } from '../../../proto/rpc/byte-stream.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { isGreeting } from './connect.ts';
import type { Credentials } from './renewal.ts';

export type EnrollmentDialer = Pick<RemoteDialer, 'dialEnrollment'>;

/**
 * How long the greeting and the answer may take together. It covers a slow link, and the 7 s that a server
 * waits for a leader.
 */
const answerTimeoutMs = 30_000;

/**
 * Connects to the remote port at `url`, reads its greeting, runs `work` and closes the connection. Without
 * `credentials.ca`, the server is not verified. Rejects with a `RemoteDialError`, or with another
 * `ExpectedError` if no answer comes in time.
 */
export async function withRemoteServer<T>(
  dialer: EnrollmentDialer,
  url: string,
  credentials: Parameters<EnrollmentDialer['dialEnrollment']>[1],
  work: (stream: ByteStream, greeting: Greeting) => Promise<T>,
  signal?: AbortSignal,
  clock = hostClock(),
): Promise<T> {
  const stream = await dialer.dialEnrollment(url, credentials, signal);
  const close = () => stream.destroy();
  const timer = clock.after(answerTimeoutMs, close);
  signal?.addEventListener('abort', close);
  try {
    const greeting = await readMessage(stream);
    if (!isGreeting(greeting, true)) throw new ExpectedError('PROTOCOL');
    return await work(stream, greeting);
  } finally {
    timer.cancel();
    signal?.removeEventListener('abort', close);
    close();
  }
}

/**
 * Asks the server at `url` to enroll this remote host again by its certificate. That is needed after the
 * servers were restored from a backup that is older than the host's enrollment, and changes nothing
 * otherwise. A failed connection results in `unavailable`.
 */
export async function askToReadmit(
  dialer: EnrollmentDialer,
  url: string,
  { ca, cert, key, clusterId, secretHashes }: Credentials & Pick<RejoinRequest, 'clusterId' | 'secretHashes'>,
  signal?: AbortSignal,
  clock?: Clock,
): Promise<ReadmitAnswer> {
  const ask = async (stream: ByteStream) => {
    sendMessage(stream, { rejoin: true, clusterId, secretHashes } satisfies RejoinRequest);
    return (await readMessage(stream)) as ReadmitAnswer;
  };
  try {
    return await withRemoteServer(
      dialer,
      url,
      { ca, cert, key, caFingerprint: fingerprintOf(ca) },
      ask,
      signal,
      clock,
    );
  } catch (error) {
    if (!isExpected(error)) throw error;
    return { outcome: 'unavailable', message: error.message };
  }
}
