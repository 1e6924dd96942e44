/** Reads and verifies the files of a `tls` block. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ExpectedError } from '../../../proto/errors.ts';
import { serverNameOf, type TlsMaterial } from '../../../proto/rpc/tls.ts';
import type { HttpsConfig, TlsConfig } from '../agent-config.ts';
import { readText, unreadableText } from './files.ts';

/**
 * Reads and validates the certificate files. Returns their PEM texts, with '' for a file that is not
 * configured.
 */
export async function readCertificates(
  tls: HttpsConfig & Pick<TlsConfig, 'mayBeExpired'>,
  readPem = readText,
): Promise<{ ca: string; cert: string; key: string }> {
  const read = (name: string, path: string) =>
    readPem(path).catch((error: unknown) => {
      throw fileError(name, path, error);
    });
  const noFile = tls.caPath === '' ? '' : await readFolder(tls.caPath);
  const ca = tls.caFile === '' ? noFile : await read('ca_file', tls.caFile);
  if (tls.caFile !== '') check('ca_file', tls.caFile, () => parseCertificate(ca));
  const cert = tls.certFile === '' ? '' : await read('cert_file', tls.certFile);
  const key = tls.keyFile === '' ? '' : await read('key_file', tls.keyFile);
  if (cert !== '') {
    const own = check('cert_file', tls.certFile, () =>
      tls.mayBeExpired ? new X509Certificate(cert) : parseCertificate(cert),
    );
    const secret = check('key_file', tls.keyFile, () => createPrivateKey(key));
    check('key_file', tls.keyFile, () => {
      if (!own.checkPrivateKey(secret)) throw new Error(`it is not the key of ${tls.certFile}`);
    });
  }
  return { ca, cert, key };
}

/**
 * Reads the certificates and returns them with the TLS options for server RPC. Rejects with BAD_REQUEST,
 * naming the file and the problem.
 */
export async function readTlsMaterial(
  tls: TlsConfig,
  datacenter: string,
  read = readText,
): Promise<TlsMaterial> {
  const { verifyIncoming, verifyOutgoing, verifyServerHostname, minVersion, ciphers, domain } = tls;
  const serverNames = [serverNameOf(datacenter), serverNameOf(datacenter, domain)];
  const rules = { verifyIncoming, verifyOutgoing, verifyServerHostname, serverNames, minVersion, ciphers };
  return { ...(await readCertificates(tls, read)), ...rules };
}

/** All certificates in the files of a folder, concatenated. */
async function readFolder(folder: string): Promise<string> {
  try {
    const entries = await readdir(folder, { withFileTypes: true });
    const files = entries.filter((entry) => !entry.isDirectory() && !entry.name.startsWith('.'));
    const texts: string[] = [];
    for (const { name } of files) texts.push(await readFile(join(folder, name), 'utf8'));
    const ca = texts.filter((text) => text.includes('-----BEGIN CERTIFICATE-----')).join('\n');
    if (ca === '') throw new Error('no file in it contains a certificate');
    return ca;
  } catch (error) {
    throw fileError('ca_path', folder, error);
  }
}

/** The first certificate of a file. Throws if it is invalid or expired. */
function parseCertificate(pem: string): X509Certificate {
  const certificate = new X509Certificate(pem);
  if (Date.parse(certificate.validTo) < Date.now()) throw new Error(`it expired on ${certificate.validTo}`);
  return certificate;
}

function check<T>(name: string, path: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw fileError(name, path, error);
  }
}

function fileError(name: string, path: string, error: unknown): ExpectedError {
  return new ExpectedError('BAD_REQUEST', `tls: ${name} ${path}: ${unreadableText(error, path)}`, {
    cause: error,
    status: 500,
  });
}
