/**
 * Loads the certificate authorities that checks trust: the `ca_file` of the check's definition or, as in Go and curl,
 * the host's CA bundle. Node's built-in list is not enough, because it lacks the authorities that companies install on
 * their hosts.
 */

import { constants, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import tls from 'node:tls';
import { LRUCache } from 'lru-cache';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { sharePending } from '../../../proto/share-pending.ts';
import { cachedFile } from '../dns/resolver-files.ts';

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

/** Reads a file. Checks that ask for the same file at the same time share one read. */
const readText = sharePending((path) => readFile(path, 'utf8'));
let builtIn: string | undefined;

/**
 * Returns the trusted authorities as two PEM texts: the main bundle, and the file in NODE_EXTRA_CA_CERTS. Node's
 * built-in list is used if the host has no bundle. The texts stay separate, because joining them would copy 200 kB for
 * each run.
 */
async function trustedPems(caFile: string): Promise<readonly [main: string, extra: string]> {
  if (caFile !== '') return [await readText(caFile), ''];
  const extra = NODE_EXTRA_CA_CERTS ? await extraBundle() : '';
  for (const bundle of bundles) {
    const pem = await bundle();
    if (pem !== '') return [pem, extra];
  }
  builtIn ??= tls.rootCertificates.join('\n');
  return [builtIn, extra];
}

/**
 * TLS options that make OpenSSL accept some servers that it rejects by default, but that Go, and therefore Consul,
 * accepts.
 */
const asGo: tls.SecureContextOptions = {
  // Trust intermediate authorities in the file, too.
  allowPartialTrustChain: true,
  // Allow 1024-bit keys, which Node rejects since version 24.
  ciphers: `${tls.DEFAULT_CIPHERS}:@SECLEVEL=1`,
  // Allow servers without secure renegotiation (RFC 5746). Checks never renegotiate.
  secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
};

/**
 * Cache of TLS contexts, each with the PEM texts that it was built from. Building a context is slow: loading a host's
 * 150 authorities takes 0.1 s.
 */
const contexts = new LRUCache<tls.SecureContext, ReadonlyArray<string | undefined>>({ max: 16 });

/**
 * Returns the TLS context for these settings. The files are read on every run, so that a renewed certificate is used at
 * once.
 */
export async function secureContext({
  caFile,
  caPem,
  certFile,
  keyFile,
}: TlsSettings): Promise<tls.SecureContext> {
  const pems = caPem ? [caPem, ''] : await trustedPems(caFile);
  // OpenSSL accepts a file without certificates, and would then report every server as not trusted.
  if (!caPem && caFile !== '' && !pems[0].includes('CERTIFICATE-----'))
    throw new Error(`${caFile} contains no certificate in PEM format`);
  const cert = certFile === '' ? undefined : await readText(certFile);
  const key = certFile === '' ? undefined : await readText(keyFile || certFile);
  const texts = [...pems, cert, key];
  const [known] = [...contexts].find(([, its]) => its.every((text, at) => text === texts[at])) ?? [];
  const context = known ?? tls.createSecureContext({ ca: pems.join('\n'), cert, key, ...asGo });
  contexts.set(context, texts);
  return context;
}

let lastTrusted: { readonly pem: string; readonly certificates: readonly X509Certificate[] } | undefined;

/** The trusted authority that has signed the certificate, if there is one. */
export async function trustedIssuerOf(
  certificate: X509Certificate,
  { caFile }: TlsSettings,
): Promise<X509Certificate | undefined> {
  const pem = (await trustedPems(caFile)).join('\n');
  if (lastTrusted?.pem !== pem) {
    const texts = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
    lastTrusted = { pem, certificates: texts.map((text) => new X509Certificate(text)) };
  }
  return lastTrusted.certificates.find(
    (issuer) => certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey),
  );
}
