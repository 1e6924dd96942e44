/** Creates certificates whose validity is given in days from now, for tests of expiry. */

// Must be loaded before `@peculiar/x509`.
import 'reflect-metadata';
import { KeyObject, type webcrypto } from 'node:crypto';
import * as x509 from '@peculiar/x509';

export interface TestCertificate {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
  /** The certificate and its private key as PEM. */
  readonly cert: string;
  readonly key: string;
}

interface Options {
  /** The common name. '' gives a certificate without a subject. */
  readonly name: string;
  /** The first and the last day of validity, counted from now. */
  readonly days: readonly [from: number, to: number];
  /** Default: the certificate signs itself. */
  readonly issuer?: TestCertificate;
  readonly isAuthority?: boolean;
  /** Default: new ECDSA keys. Pass the keys of an authority to renew it. */
  readonly keys?: webcrypto.CryptoKeyPair;
}

const ecdsa = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

export function rsaKeys(): Promise<webcrypto.CryptoKeyPair> {
  const rsa = {
    name: 'RSASSA-PKCS1-v1_5',
    hash: 'SHA-256',
    modulusLength: 2_048,
    publicExponent: new Uint8Array([1, 0, 1]),
  };
  return crypto.subtle.generateKey(rsa, true, ['sign', 'verify']);
}

/** Creates an authority, or a server's certificate for localhost. */
export async function issue({
  name,
  days,
  issuer,
  isAuthority = false,
  keys: given,
}: Options): Promise<TestCertificate> {
  const keys = given ?? (await crypto.subtle.generateKey(ecdsa, true, ['sign', 'verify']));
  const [notBefore, notAfter] = days.map((day) => new Date(Date.now() + day * 86_400_000));
  const certificate = await x509.X509CertificateGenerator.create({
    subject: name === '' ? [] : [{ CN: [name] }],
    issuer: [{ CN: [issuer?.name ?? name] }],
    notBefore,
    notAfter,
    publicKey: keys.publicKey,
    signingKey: (issuer?.keys ?? keys).privateKey,
    signingAlgorithm: ecdsa,
    extensions: [
      isAuthority
        ? new x509.BasicConstraintsExtension(true, undefined, true)
        : new x509.SubjectAlternativeNameExtension([{ type: 'dns', value: 'localhost' }], name === ''),
    ],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }) as string;
  return { name, keys, cert: `${certificate.toString('pem')}\n`, key };
}
