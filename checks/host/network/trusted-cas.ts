/**
 * Certificate authorities that checks trust: those in the `ca_file` of the definition, or those of this host, as in Go and curl.
 * Node's built-in list lacks the authorities that companies install on their hosts.
 */
import { constants, createHash, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import tls from 'node:tls';
import { LRUCache } from 'lru-cache';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { cachedFile } from '../dns/resolver-files.ts';

/** Debian, Fedora, openSUSE, RHEL and Alpine. The first file that exists is used. */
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

/** Certificates in PEM format; Node's built-in list if the host has none. */
async function trustedPem(caFile: string): Promise<string> {
  if (caFile !== '') return readFile(caFile, 'utf8');
  for (const bundle of bundles) {
    const pem = await bundle();
    if (pem !== '') return `${pem}\n${await extraBundle()}`;
  }
  return `${tls.rootCertificates.join('\n')}\n${await extraBundle()}`;
}

/** Accepts what Go accepts and OpenSSL rejects by default. */
const asGo: tls.SecureContextOptions = {
  // Trust intermediate authorities in the file, too.
  allowPartialTrustChain: true,
  // Allow 1024-bit keys, which Node rejects since version 24.
  ciphers: `${tls.DEFAULT_CIPHERS}:@SECLEVEL=1`,
  // Allow servers without secure renegotiation (RFC 5746). Checks never renegotiate.
  secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
};

/** Loading a host's 150 authorities takes 0.1 s, so the contexts are cached. */
const contexts = new LRUCache<string, tls.SecureContext>({ max: 16 });

/** The files are read for every run, so that a renewed certificate is used at once. */
export async function secureContext({ caFile, certFile, keyFile }: TlsSettings): Promise<tls.SecureContext> {
  const ca = await trustedPem(caFile);
  const cert = certFile === '' ? undefined : await readFile(certFile, 'utf8');
  const key = certFile === '' ? undefined : await readFile(keyFile || certFile, 'utf8');
  const id = createHash('sha256')
    .update(JSON.stringify([ca, cert, key]))
    .digest('base64');
  let context = contexts.get(id);
  if (context === undefined) {
    context = tls.createSecureContext({ ca, cert, key, ...asGo });
    contexts.set(id, context);
  }
  return context;
}

let lastTrusted: { readonly pem: string; readonly certificates: readonly X509Certificate[] } | undefined;

/** The trusted authority that has signed the certificate, if there is one. */
export async function trustedIssuerOf(
  certificate: X509Certificate,
  { caFile }: TlsSettings,
): Promise<X509Certificate | undefined> {
  const pem = await trustedPem(caFile);
  if (lastTrusted?.pem !== pem) {
    const texts = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
    lastTrusted = { pem, certificates: texts.map((text) => new X509Certificate(text)) };
  }
  return lastTrusted.certificates.find(
    (issuer) => certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey),
  );
}
