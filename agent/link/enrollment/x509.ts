/** Creates a certificate authority (CA) and certificates with P-256 keys. */

// Must be loaded before `@peculiar/x509`.
import 'reflect-metadata';
import {
  createPrivateKey,
  createPublicKey,
  KeyObject,
  type webcrypto,
  type X509Certificate,
} from 'node:crypto';
import * as x509 from '@peculiar/x509';
import { backdateMs as nodeBackdateMs } from '../../../proto/enrollment/exchange.ts';
import type { Role } from '../../../proto/enrollment/join-token.ts';
import { remotePortName } from '../../../proto/remote/inner-tls.ts';
import { enrolledUnit, remoteUriPrefix, serverNameOf, serviceUriPrefix } from '../../../proto/rpc/tls.ts';

export interface KeyPair {
  /** The certificate as PEM. */
  readonly cert: string;
  /** The private key as PEM, in PKCS #8 format. */
  readonly key: string;
}

export interface CertificateOptions {
  readonly commonName: string;
  readonly days: number;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly usages: ReadonlyArray<'server' | 'client'>;
}

export interface NodeCertificateOptions {
  readonly node: string;
  readonly role: Role;
  readonly datacenter: string;
  /** The host's public key, as a SubjectPublicKeyInfo in base64. */
  readonly publicKey: string;
  /** Patterns for the services that the host may register. Default: any. */
  readonly services?: readonly string[] | undefined;
  /** The site of a remote host. Default: none. */
  readonly site?: string | undefined;
  readonly ttlMs: number;
}

interface Content extends Omit<CertificateOptions, 'commonName' | 'days'> {
  readonly subject: x509.JsonName;
  readonly publicKey: x509.PublicKey | webcrypto.CryptoKey;
  readonly ttlMs: number;
  readonly uris?: readonly string[];
  readonly earlierMs?: number;
}

/** A CA that can sign certificates. Its key must be a P-256 key. */
export interface CertificateAuthority {
  readonly cert: X509Certificate;
  readonly key: KeyObject;
}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
/**
 * How far certificates are backdated, so that they are valid at once on hosts whose clock is up to five
 * minutes slow.
 */
const backdateMs = 5 * 60_000;
const dayMs = 86_400_000;

export async function createCa(commonName: string, days: number): Promise<KeyPair> {
  const keys = await generateKeys();
  const cert = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [commonName] }],
    keys,
    ...validity(Date.now() + days * dayMs),
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return toPem(cert, keys);
}

/** Creates a certificate that is signed by the CA and expires with it at the latest. */
export async function issueCertificate(
  ca: CertificateAuthority,
  { commonName, days, ...names }: CertificateOptions,
): Promise<KeyPair> {
  const keys = await generateKeys();
  const subject = [{ CN: [commonName] }];
  return toPem(await sign(ca, { ...names, subject, publicKey: keys.publicKey, ttlMs: days * dayMs }), keys);
}

/**
 * Issues the certificate of an enrolled host, as PEM. The node name is never added as a DNS name, because the
 * host chooses that name itself, and the DNS names prove who is a server.
 */
export async function issueNodeCertificate(
  ca: CertificateAuthority,
  { node, role, datacenter, publicKey, ttlMs, services = [], site = '' }: NodeCertificateOptions,
): Promise<string> {
  const cert = await sign(ca, {
    subject: [{ OU: [enrolledUnit] }, { CN: [node] }],
    publicKey: new x509.PublicKey(Buffer.from(publicKey, 'base64')),
    ttlMs,
    earlierMs: nodeBackdateMs,
    dnsNames: [role === 'server' ? serverNameOf(datacenter) : `${role}.${datacenter}.rollcall`],
    ipAddresses: [],
    uris: [
      ...services.map((pattern) => serviceUriPrefix + pattern),
      ...(role === 'remote' ? [remoteUriPrefix + site] : []),
    ],
    usages: role === 'server' ? ['server', 'client'] : ['client'],
  });
  return `${cert.toString('pem')}\n`;
}

/**
 * Creates the two certificates of a remote port, which name neither the server nor the cluster. Their keys
 * are never stored, so they last as long as the CA.
 */
export async function issuePortCertificates(
  ca: CertificateAuthority,
): Promise<{ outer: KeyPair; inner: KeyPair }> {
  const days = 100 * 365;
  const names = { commonName: remotePortName, dnsNames: [remotePortName], ipAddresses: [] };
  return {
    outer: await createCa('localhost', days),
    inner: await issueCertificate(ca, { ...names, days, usages: ['server'] }),
  };
}

/**
 * Creates a self-signed certificate for a private key (PEM). An enrolling host presents it in TLS to prove
 * that it owns the key.
 */
export async function selfSign(key: string): Promise<string> {
  const name = [{ CN: ['enrolling host'] }];
  const cert = await x509.X509CertificateGenerator.create({
    subject: name,
    issuer: name,
    publicKey: new x509.PublicKey(createPublicKey(key).export({ type: 'spki', format: 'der' })),
    signingKey: await signingKeyOf(createPrivateKey(key)),
    ...validity(Date.now() + dayMs),
    signingAlgorithm: algorithm,
  });
  return cert.toString('pem');
}

async function sign(
  ca: CertificateAuthority,
  { subject, publicKey, ttlMs, earlierMs, dnsNames, ipAddresses, uris = [], usages }: Content,
): Promise<x509.X509Certificate> {
  const issuer = new x509.X509Certificate(ca.cert.raw);
  const purposes = { server: x509.ExtendedKeyUsage.serverAuth, client: x509.ExtendedKeyUsage.clientAuth };
  return x509.X509CertificateGenerator.create({
    subject,
    issuer: issuer.subjectName,
    publicKey,
    signingKey: await signingKeyOf(ca.key),
    ...validity(Math.min(Date.now() + ttlMs, issuer.notAfter.getTime()), earlierMs),
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usages.map((usage) => purposes[usage])),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      new x509.SubjectAlternativeNameExtension([
        ...dnsNames.map((value) => ({ type: 'dns' as const, value })),
        ...ipAddresses.map((value) => ({ type: 'ip' as const, value })),
        ...uris.map((value) => ({ type: 'url' as const, value })),
      ]),
    ],
  });
}

function signingKeyOf(key: KeyObject): Promise<webcrypto.CryptoKey> {
  return crypto.subtle.importKey('pkcs8', key.export({ type: 'pkcs8', format: 'der' }), algorithm, false, [
    'sign',
  ]);
}

async function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
}

function validity(endWallMs: number, earlierMs = backdateMs) {
  return { notBefore: new Date(Date.now() - earlierMs), notAfter: new Date(endWallMs) };
}

function toPem(cert: x509.X509Certificate, { privateKey }: webcrypto.CryptoKeyPair): KeyPair {
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { cert: `${cert.toString('pem')}\n`, key: String(key) };
}
