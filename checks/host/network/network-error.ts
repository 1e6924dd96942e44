/** Converts Node's network errors to `NetworkError`. The messages use Go's wording, which Consul users know. */

import { NetworkError } from '../../../proto/check-host.ts';
import type { Endpoint } from '../../../proto/host.ts';
import { formatAddress } from '../../../proto/text/address.ts';
import { openFileErrors } from '../../open-file-limits.ts';
import { LookupError } from '../dns/name-servers.ts';

const connectTexts: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  EADDRNOTAVAIL: 'cannot assign requested address',
  EACCES: 'permission denied',
  ENOENT: 'no such file or directory',
};

/**
 * Converts any error to a NetworkError. `network` is `tcp`, `udp` or `unix`, and `target` is the address or path that
 * the check connected to.
 */
export function networkError(error: unknown, network: string, target: Endpoint | string): NetworkError {
  if (error instanceof LookupError) return new NetworkError(error.code, `dial ${network}: ${error.message}`);
  if (error instanceof NetworkError) return error;
  const { code = 'UNKNOWN', message, address: host, port, reason } = mostUseful(error);
  if (code === 'EMFILE' || code === 'ENFILE') return new NetworkError(code, openFileErrors[code]);
  const address = host && port ? formatAddress({ host, port }) : textOf(target);
  const connectText = connectTexts[code];
  if (connectText !== undefined) {
    return new NetworkError(code, `dial ${network} ${address}: connect: ${connectText}`);
  }
  switch (code) {
    case 'ECONNRESET':
      return new NetworkError(code, `read ${network} ${address}: connection reset by peer`);
    case 'EPIPE':
      return new NetworkError(code, `write ${network} ${address}: broken pipe`);
  }
  if (isCertificateError(code)) {
    return new NetworkError(code, `tls: failed to verify certificate: ${message}`);
  }
  if (notTls.has(code)) return new NetworkError(code, 'tls: first record does not look like a TLS handshake');
  if (reason !== undefined) return new NetworkError(code, `tls: ${reason}`);
  return new NetworkError(code, message || code);
}

/** Errors of OpenSSL when the server does not speak TLS. */
const notTls = new Set(['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG', 'EPROTO']);

export function timeoutError(network: string, target: Endpoint | string): NetworkError {
  return new NetworkError('ETIMEDOUT', `dial ${network} ${textOf(target)}: i/o timeout`);
}

function isCertificateError(code: string): boolean {
  return (
    /^(?:CERT_|UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_|ERR_TLS_CERT_)/.test(code) ||
    code === 'INVALID_CA' ||
    code === 'HOSTNAME_MISMATCH'
  );
}

/**
 * Error codes that mean this host cannot reach such an address at all, for example IPv6 on an IPv4-only host. The error
 * from another address of the target is more useful.
 */
const noRoute = new Set(['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT']);

interface DialError {
  readonly code?: string;
  readonly message: string;
  readonly address?: string;
  readonly port?: number;
  /** OpenSSL's reason, without the numbers and file names of the message. */
  readonly reason?: string;
}

/** Picks the error to report when several addresses were tried: the first error whose code is not in `noRoute`. */
function mostUseful(error: unknown): DialError {
  if (error instanceof AggregateError && error.errors.length > 0) {
    const errors = error.errors.map(mostUseful);
    return errors.find(({ code = '' }) => !noRoute.has(code)) ?? errors[0]!;
  }
  return error instanceof Error ? (error as DialError) : { message: String(error) };
}

function textOf(target: Endpoint | string): string {
  return typeof target === 'string' ? target : formatAddress(target);
}
