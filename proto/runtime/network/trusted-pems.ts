/** Finds the authorities that checks, commands and the connection to an HTTPS proxy trust. */
import tls from 'node:tls';
import type { TlsSettings } from '../../schema/definitions.ts';

export interface PemReader {
  /** Reads a file that the settings name. Rejects if that fails. */
  named(path: string): Promise<string>;
  /** Reads a CA bundle of the host. Returns '' if it is missing or unreadable. */
  bundle(path: string): Promise<string>;
}

/**
 * Paths of the CA bundle on Debian, Fedora, openSUSE, RHEL and Alpine. The first file that exists is used.
 */
const hostBundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

let builtIn: string | undefined;

/**
 * Returns the trusted authorities as two PEM texts: the main bundle, and the file in NODE_EXTRA_CA_CERTS.
 * Node's built-in list is used if the host has no bundle. The texts stay separate, because joining them would
 * copy 200 kB for each run.
 */
export async function trustedPems(
  { caFile, caPem }: Pick<TlsSettings, 'caFile' | 'caPem'>,
  read: PemReader,
): Promise<readonly [main: string, extra: string]> {
  if (caPem) return [caPem, ''];
  if (caFile !== '') return [await read.named(caFile), ''];
  // Read at each call, because `rollcall discover` switches to the variables of the service.
  const { SSL_CERT_FILE, NODE_EXTRA_CA_CERTS } = process.env;
  const extra = NODE_EXTRA_CA_CERTS ? await read.bundle(NODE_EXTRA_CA_CERTS) : '';
  for (const path of SSL_CERT_FILE ? [SSL_CERT_FILE] : hostBundles) {
    const pem = await read.bundle(path);
    if (pem !== '') return [pem, extra];
  }
  builtIn ??= tls.rootCertificates.join('\n');
  return [builtIn, extra];
}
