/** Expiry of the certificates that a TLS server presents. */
import { X509Certificate } from 'node:crypto';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import type { CertificateFacts } from '../../../proto/check-host.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { trustedIssuerOf } from './trusted-cas.ts';

/** Maximum number of certificates that are read from a chain. Real chains have at most five. */
const certificatesMax = 20;

/**
 * Returns the certificate in the server's chain that expires first, or null if the server presented no certificate.
 * A server may send certificates that clients do not need, because verification stops as soon as it reaches a trusted
 * authority. Since 2021, for example, many servers have sent a certificate from the expired "DST Root CA X3" and still
 * work. To avoid reporting such a certificate, this function considers all paths to a trusted authority, and uses the
 * path that stays valid longest.
 */
export async function certificateOf(socket: TLSSocket, tls: TlsSettings): Promise<CertificateFacts | null> {
  const chain = chainOf(socket);
  if (chain.length === 0) return null;
  const whole = firstToExpire(chain);
  if (!whole.isAuthority) return whole;
  const paths = [whole];
  for (const [index, certificate] of chain.entries()) {
    const issuer = await trustedIssuerOf(certificate, tls);
    if (issuer !== undefined) paths.push(firstToExpire([...chain.slice(0, index + 1), issuer]));
  }
  return paths.reduce((best, path) => (path.validToWallMs > best.validToWallMs ? path : best));
}

/**
 * Returns the server's certificate chain. It begins with the server's own certificate, and each certificate is signed
 * by the next.
 */
function chainOf(socket: TLSSocket): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let next: PeerCertificate | undefined = socket.getPeerCertificate(true);
  while (next?.raw !== undefined && chain.length < certificatesMax) {
    const { issuerCertificate } = next as { issuerCertificate?: PeerCertificate };
    chain.push(new X509Certificate(next.raw));
    // A root certificate is its own issuer.
    next = issuerCertificate === next ? undefined : issuerCertificate;
  }
  return chain;
}

function firstToExpire(chain: readonly X509Certificate[]): CertificateFacts {
  const facts = chain.map((certificate, index) => ({
    subject: nameOf(certificate),
    validToWallMs: Date.parse(certificate.validTo),
    isAuthority: index > 0,
  }));
  return facts.reduce((first, other) => (other.validToWallMs < first.validToWallMs ? other : first));
}

/**
 * Returns the certificate's common name. Some authorities have no common name, so the fallback is the last part of the
 * subject.
 */
function nameOf({ subject }: X509Certificate): string {
  const parts = subject.split('\n');
  const part = parts.find((text) => text.startsWith('CN=')) ?? parts.at(-1)!;
  return part.replace(/^[^=]*=/, '');
}
