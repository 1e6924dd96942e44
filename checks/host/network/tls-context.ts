/**
 * Builds the TLS options of checks and commands, which trust the same authorities: those in `ca_file` or, as
 * in Go and curl, the host's CA bundle. Node's built-in list is not enough, because it lacks the authorities
 * that companies install on their hosts. The caller reads the files, because only an agent must survive a
 * file system that hangs.
 */

import { constants } from 'node:crypto';
import tls from 'node:tls';
import { tlsNameOptions } from '../../../proto/runtime/network/tls-name.ts';
import { type PemReader, trustedPems } from '../../../proto/runtime/network/trusted-pems.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';

/** Settings that may hold the client certificate and its key in PEM format, in place of the files. */
export interface InlineTlsSettings extends TlsSettings {
  readonly certPem?: string | undefined;
  readonly keyPem?: string | undefined;
}

/** The PEM texts of a TLS context. */
export type Pems = readonly [main: string, extra: string, cert: string | undefined, key: string | undefined];

/**
 * Reads the authorities, the certificate and the key. Rejects if a file is unreadable, or if the CA file has
 * no certificate.
 */
export async function readPems(settings: InlineTlsSettings, read: PemReader): Promise<Pems> {
  const { caFile, caPem, certFile, keyFile } = settings;
  const trusted = await trustedPems(settings, read);
  // OpenSSL accepts a file without certificates, and would then report every server as not trusted.
  if (!caPem && caFile !== '' && !trusted[0].includes('CERTIFICATE-----'))
    throw new Error(`${caFile} contains no certificate in PEM format`);
  const cert = settings.certPem ?? (certFile === '' ? undefined : await read.named(certFile));
  const key = settings.keyPem ?? (cert === undefined || keyFile === '' ? cert : await read.named(keyFile));
  return [...trusted, cert, key];
}

/** The types of key in a server's certificate. One server can have a certificate of each type. */
export type KeyKind = 'RSA' | 'ECDSA';

/** The signature algorithms and the TLS 1.2 ciphers with which a client asks for each kind of key. */
const algorithms = {
  RSA: {
    signatures:
      'rsa_pss_rsae_sha256:rsa_pss_rsae_sha384:rsa_pss_rsae_sha512:RSA+SHA256:RSA+SHA384:RSA+SHA512',
    ciphers: 'ECDHE+aRSA+AESGCM',
  },
  ECDSA: { signatures: 'ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512', ciphers: 'ECDHE+aECDSA+AESGCM' },
} as const;
/** Signature algorithms for rare kinds of key, which stay acceptable whatever kind is preferred. */
const rareSignatures = 'ed25519:ed448:rsa_pss_pss_sha256:rsa_pss_pss_sha384:rsa_pss_pss_sha512';

/**
 * Returns the options that decide which servers OpenSSL accepts. It accepts some servers that it rejects by
 * default, because Go, and therefore Consul, accepts them.
 */
function handshakeOptions(allowLegacy: boolean, preferred: KeyKind | undefined): tls.SecureContextOptions {
  // Level 1 allows 1024-bit keys, which Node rejects since version 24. TLS 1.0, TLS 1.1 and SHA-1 need
  // level 0.
  const ciphers = `${tls.DEFAULT_CIPHERS}:@SECLEVEL=${allowLegacy ? 0 : 1}`;
  const options: tls.SecureContextOptions = {
    // Trust intermediate authorities in the file, too.
    allowPartialTrustChain: true,
    ciphers,
    // Allow servers without secure renegotiation (RFC 5746). Checks never renegotiate.
    secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
    ...(allowLegacy && { minVersion: 'TLSv1' }),
  };
  if (preferred === undefined && !allowLegacy) return options;
  // List the preferred type of key first, but offer the other type too. Otherwise a server that has only the
  // other type of certificate would log a failed handshake.
  const { RSA, ECDSA } = algorithms;
  const [first, second] = preferred === 'RSA' ? [RSA, ECDSA] : [ECDSA, RSA];
  // Even at level 0, Node.js offers SHA-1 only if it is listed.
  const sha1 = allowLegacy ? ':RSA+SHA1:ECDSA+SHA1' : '';
  return {
    ...options,
    ciphers: `${first.ciphers}:${ciphers}`,
    sigalgs: `${first.signatures}:${second.signatures}:${rareSignatures}${sha1}`,
  };
}

/** Builds a TLS context, which takes 0.1 s with a host's 150 authorities. Throws if a text is invalid. */
export function createContext(
  [main, extra, cert, key]: Pems,
  allowLegacy = false,
  preferred?: KeyKind,
): tls.SecureContext {
  return tls.createSecureContext({
    ca: `${main}\n${extra}`,
    cert,
    key,
    ...handshakeOptions(allowLegacy, preferred),
  });
}

/**
 * The server's certificate must be valid for `settings.serverName` if that is set, and otherwise for `host`.
 */
export function verifyOptions(settings: TlsSettings, host: string): tls.ConnectionOptions {
  return { ...tlsNameOptions(settings.serverName || host), rejectUnauthorized: !settings.skipVerify };
}
