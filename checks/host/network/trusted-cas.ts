/**
 * Loads the certificate authorities that checks trust: the `ca_file` of the check's definition or, as in Go and curl,
 * the host's CA bundle. Node's built-in list is not enough, because it lacks the authorities that companies install on
 * their hosts.
 */

import { constants, X509Certificate } from 'node:crypto';
import tls from 'node:tls';
import { LRUCache } from 'lru-cache';
import type { LightAbortSignal } from '../../../proto/light-abort.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { cachedFile } from '../dns/resolver-files.ts';
import { readTextFile } from '../path-access.ts';

/** Paths of the CA bundle on Debian, Fedora, openSUSE, RHEL and Alpine. The first file that exists is used. */
const hostBundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const { SSL_CERT_FILE, NODE_EXTRA_CA_CERTS } = process.env;
const bundles = (SSL_CERT_FILE ? [SSL_CERT_FILE] : hostBundles).map((path) => cachedFile(path, String));
const extraBundle = cachedFile(NODE_EXTRA_CA_CERTS ?? '', String);

let builtIn: string | undefined;

/**
 * Returns the trusted authorities as two PEM texts: the main bundle, and the file in NODE_EXTRA_CA_CERTS. Node's
 * built-in list is used if the host has no bundle. The texts stay separate, because joining them would copy 200 kB for
 * each run.
 */
async function trustedPems(
  caFile: string,
  signal?: LightAbortSignal,
): Promise<readonly [main: string, extra: string]> {
  if (caFile !== '') return [await readTextFile(caFile, signal), ''];
  const extra = NODE_EXTRA_CA_CERTS ? await extraBundle() : '';
  for (const bundle of bundles) {
    const pem = await bundle();
    if (pem !== '') return [pem, extra];
  }
  builtIn ??= tls.rootCertificates.join('\n');
  return [builtIn, extra];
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
 * Returns the options that decide which servers OpenSSL accepts. It accepts some servers that it rejects by default,
 * because Go, and therefore Consul, accepts them.
 */
function handshakeOptions(allowLegacy: boolean, preferred: KeyKind | undefined): tls.SecureContextOptions {
  // Level 1 allows 1024-bit keys, which Node rejects since version 24. TLS 1.0, TLS 1.1 and SHA-1 need level 0.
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

/**
 * Cache of TLS contexts, each with the PEM texts and options that it was built from. Building a context is slow: loading a host's
 * 150 authorities takes 0.1 s.
 */
const contexts = new LRUCache<tls.SecureContext, readonly unknown[]>({ max: 32 });

/**
 * Returns the TLS context for these settings. The files are read on every run, so that a renewed certificate is used at
 * once. `preferred` is the kind of key to ask for first; by default OpenSSL's order applies. If `signal` fires while a
 * file system hangs, this rejects with an error that names the mount.
 */
export async function secureContext(
  { caFile, caPem, certFile, keyFile, allowLegacy = false }: TlsSettings,
  signal?: LightAbortSignal,
  preferred?: KeyKind,
): Promise<tls.SecureContext> {
  const pems = caPem ? [caPem, ''] : await trustedPems(caFile, signal);
  // OpenSSL accepts a file without certificates, and would then report every server as not trusted.
  if (!caPem && caFile !== '' && !pems[0].includes('CERTIFICATE-----'))
    throw new Error(`${caFile} contains no certificate in PEM format`);
  const cert = certFile === '' ? undefined : await readTextFile(certFile, signal);
  const key = certFile === '' ? undefined : await readTextFile(keyFile || certFile, signal);
  const inputs = [...pems, cert, key, allowLegacy, preferred];
  const [known] = [...contexts].find(([, its]) => its.every((input, at) => input === inputs[at])) ?? [];
  const context =
    known ??
    tls.createSecureContext({ ca: pems.join('\n'), cert, key, ...handshakeOptions(allowLegacy, preferred) });
  contexts.set(context, inputs);
  return context;
}

/** Cache of the certificates in each PEM text, because parsing a host's 150 authorities is slow. */
const parsedPems = new LRUCache<string, readonly X509Certificate[]>({
  max: 16,
  memoMethod: (pem) =>
    (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).flatMap((text) => {
      try {
        return [new X509Certificate(text)];
      } catch {
        // A damaged entry in the bundle does not fail the handshake, so it must not fail the check here either.
        return [];
      }
    }),
});

/** Returns the certificates of the authorities that a check with these settings trusts. See `secureContext` for `signal`. */
export async function trustedCertificates(
  { caFile, caPem }: TlsSettings,
  signal: LightAbortSignal,
): Promise<X509Certificate[]> {
  const pems = caPem ? [caPem] : await trustedPems(caFile, signal);
  return pems.flatMap((pem) => parsedPems.memo(pem));
}
