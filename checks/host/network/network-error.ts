/**
 * Converts Node's network errors to `NetworkError`. The messages use Go's wording, which Consul users know.
 */

import { formatAddress } from '../../../proto/parse/address.ts';
import { NetworkError } from '../../../proto/runtime/check-host.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { withoutNodeAdvice } from '../../../proto/wording/certificate-error.ts';
import { openFileErrors } from '../../open-file-limits.ts';
import { LookupError } from '../dns/name-servers.ts';

/** This host cannot load the CA file, the certificate or the key of a check. */
export class TlsFileError extends NetworkError {}

const connectTexts: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  EADDRNOTAVAIL: 'cannot assign requested address',
  EACCES: 'permission denied',
  ENOENT: 'no such file or directory',
};

/**
 * Converts any error to a NetworkError. `network` is `tcp`, `udp` or `unix`, and `target` is the address or
 * path that the check connected to.
 */
export function networkError(error: unknown, network: string, target: Endpoint | string): NetworkError {
  if (error instanceof LookupError)
    return new NetworkError(error.code, `dial ${network}: ${error.message}`, error.isLocal);
  if (error instanceof NetworkError) return error;
  const cause = mostUseful(error, network);
  return new NetworkError(cause.code ?? 'UNKNOWN', reworded(cause, network, target), isLocal(cause, network));
}

function reworded(cause: DialError, network: string, target: Endpoint | string): string {
  const { code = 'UNKNOWN', message, address: host, port, reason } = cause;
  if (code === 'EMFILE' || code === 'ENFILE') return openFileErrors[code];
  const address = host && port ? formatAddress({ host, port }) : textOf(target);
  const connectText = connectTexts[code];
  if (connectText !== undefined) return `dial ${network} ${address}: connect: ${connectText}`;
  if (code === 'ECONNRESET') return `read ${network} ${address}: connection reset by peer`;
  if (code === 'EPIPE') return `write ${network} ${address}: broken pipe`;
  if (isCertificateError(code)) return `tls: failed to verify certificate: ${withoutNodeAdvice(message)}`;
  if (notTls.has(code)) return 'tls: first record does not look like a TLS handshake';
  if (reason !== undefined) return `tls: ${reason}`;
  return message || code;
}

/** Errors of OpenSSL when the server does not speak TLS. */
const notTls = new Set(['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG', 'EPROTO']);

export function timeoutError(network: string, target: Endpoint | string): NetworkError {
  return new NetworkError('ETIMEDOUT', `dial ${network} ${textOf(target)}: i/o timeout`);
}

/** Whether an error code of Node.js means that the server's certificate was rejected. */
export function isCertificateError(code: string): boolean {
  return (
    /^(?:CERT_|UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_|ERR_TLS_CERT_)/.test(code) ||
    code === 'INVALID_CA' ||
    code === 'HOSTNAME_MISMATCH'
  );
}

/** Error codes that only this host can cause: it lacks a resource, the address family, or the permission. */
const localCodes = new Set(
  'EMFILE ENFILE ENOBUFS ENOMEM EAGAIN EADDRINUSE EADDRNOTAVAIL EAFNOSUPPORT EPROTONOSUPPORT EPERM'.split(
    ' ',
  ),
);
/**
 * Error codes that come either from the routing table of this host, or in an ICMP message from a router on
 * the way.
 */
const routeCodes = new Set(['ENETUNREACH', 'EHOSTUNREACH', 'EACCES', 'EINVAL']);

/** Whether the attempt failed before a packet left this host. See `NetworkError.isLocal`. */
function isLocal({ code = '', message, syscall }: DialError, network: string): boolean {
  if (!routeCodes.has(code)) return localCodes.has(code);
  // Tell an error of the local routing table from an ICMP message that a router has sent. With UDP, an ICMP
  // message shows up as an error of `recvmsg`. With TCP, Node.js adds " - Local (" to the message only if the
  // system call `connect` failed at once, before any packet was sent.
  return network === 'udp' ? syscall !== 'recvmsg' : message.includes(' - Local (');
}

interface DialError {
  readonly code?: string;
  readonly message: string;
  readonly address?: string;
  readonly port?: number;
  readonly syscall?: string;
  /** OpenSSL's reason, without the numbers and file names of the message. */
  readonly reason?: string;
}

/**
 * Picks the error to report when several addresses were tried: the first error that this host has not caused
 * itself. On a host without IPv6, that is the error of the IPv4 address.
 */
function mostUseful(error: unknown, network: string): DialError {
  if (error instanceof AggregateError && error.errors.length > 0) {
    const errors = error.errors.map((each) => mostUseful(each, network));
    const remote = errors.filter((each) => !isLocal(each, network));
    // Prefer an error such as "connection refused" to "network unreachable", because a response from one of
    // the service's addresses says more about the service than a missing route to another address.
    return remote.find(({ code }) => code !== 'ENETUNREACH') ?? remote[0] ?? errors[0]!;
  }
  return error instanceof Error ? (error as DialError) : { message: String(error) };
}

function textOf(target: Endpoint | string): string {
  return typeof target === 'string' ? target : formatAddress(target);
}
