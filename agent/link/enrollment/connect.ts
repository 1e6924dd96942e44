/**
 * Opens the enrollment connection to a server (see `proto/enrollment/exchange.ts`), for `rollcall enroll` and
 * for an agent that rejoins.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import tls from 'node:tls';
import { isRecord } from '../../../proto/encoding/type-guards.ts';
import { enrollmentByte, type Greeting, readMessage } from '../../../proto/enrollment/exchange.ts';
import { fingerprintOf } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import { parseAddress } from '../../../proto/parse/address.ts';
import type { ByteStream } from '../../../proto/rpc/byte-stream.ts';
import { dialTcp, SocketStream } from '../../../proto/rpc/tcp.ts';
import { serverNameOf } from '../../../proto/rpc/tls.ts';
import { onAbort } from '../../../proto/runtime/tasks/tasks.ts';

const connectTimeoutMs = 5_000;
/** How long to wait for a server's answer. It must cover the up to 7 s that a server waits for a leader. */
const answerTimeoutMs = 15_000;
/**
 * Largest tolerated difference between the clocks of a host and a server. It equals the time by which
 * `rollcall init` backdates the CA certificate.
 */
export const clockDifferenceMsMax = 5 * 60_000;

/** TLS options that accept only a server of this CA (PEM). */
export function verifying({ ca, datacenter }: { ca: string; datacenter: string }): tls.ConnectionOptions {
  return { ca, servername: serverNameOf(datacenter), rejectUnauthorized: true };
}

/**
 * Reads a server's greeting without verifying its certificate, so the result cannot be trusted. Rejects like
 * `withServer`.
 */
export function readGreeting(server: string, signal?: AbortSignal): Promise<Greeting> {
  return withServer(server, { rejectUnauthorized: false, signal }, async (_, greeting) => greeting);
}

/**
 * Returns the first certificate in `pem` if it has this fingerprint, and null otherwise. Only that
 * certificate is returned, so that further certificates in the text do not become trusted.
 */
export function pinnedCa(pem: string, fingerprint: string): string | null {
  try {
    const first = new X509Certificate(pem).toString();
    return fingerprintOf(first) === fingerprint ? first : null;
  } catch {
    return null;
  }
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'it closed the connection',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'no route to host',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate is not that of a server',
  INVALID_PURPOSE: 'its certificate is not that of a server',
};

/** A few words for an error of `withServer`, such as "connection refused". */
export function reasonOf(error: unknown): string {
  const cause = (isExpected(error) && error.cause) || error;
  const message = messageOf(cause);
  return message === 'cancelled'
    ? 'no answer'
    : (reasons[(cause as NodeJS.ErrnoException).code ?? ''] ?? message);
}

/**
 * Connects to `server` (`HOST:PORT`), reads its greeting, runs `work` and closes the connection. Rejects with
 * an `ExpectedError` if there is no connection or no answer in time, and with the error of Node.js if TLS
 * fails.
 */
export async function withServer<T>(
  server: string,
  { signal, ...options }: tls.ConnectionOptions & { readonly signal?: AbortSignal | undefined },
  work: (stream: ByteStream, greeting: Greeting) => Promise<T>,
): Promise<T> {
  const abort = new AbortController();
  const giveUp = () => abort.abort();
  let timer = setTimeout(giveUp, connectTimeoutMs);
  signal?.addEventListener('abort', giveUp);
  try {
    signal?.throwIfAborted();
    const socket = await dialTcp(parseAddress(server, 8300), abort.signal);
    socket.on('error', () => {});
    onAbort(abort.signal, () => socket.destroy(new Error('cancelled')));
    await new Promise((written) => socket.write(Buffer.of(enrollmentByte), written));
    abort.signal.throwIfAborted();
    const secured = tls.connect({ ...options, socket, minVersion: 'TLSv1.3' }).on('error', () => {});
    onAbort(abort.signal, () => secured.destroy(new Error('cancelled')));
    timer.refresh();
    await once(secured, 'secureConnect');
    const stream = new SocketStream(secured);
    const greeting = await readMessage(stream);
    if (!isGreeting(greeting)) throw new ExpectedError('PROTOCOL');
    clearTimeout(timer);
    timer = setTimeout(giveUp, answerTimeoutMs);
    return await work(stream, greeting);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', giveUp);
    giveUp();
  }
}

export function isGreeting(value: unknown, isRemote = false): value is Greeting {
  if (!isRecord(value)) return false;
  const { ca, datacenter, nowWallMs, seenAddress } = value;
  return (
    typeof ca === 'string' &&
    typeof nowWallMs === 'number' &&
    !Number.isNaN(new Date(nowWallMs).getTime()) &&
    typeof seenAddress === 'string' &&
    typeof datacenter === 'string' &&
    (isRemote || /^[a-z0-9_-]{1,64}$/.test(datacenter))
  );
}
