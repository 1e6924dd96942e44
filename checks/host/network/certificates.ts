/** Expiry of the certificates that a TLS server presents. */
import { X509Certificate } from 'node:crypto';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import type { CertificateFacts } from '../../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { TlsSettings } from '../../../proto/schema/definitions.ts';
import { peerCertificateOf } from './connect.ts';
import { rethrowAsLocal } from './tls-options.ts';
import { trustedCertificates } from './trusted-cas.ts';

/** Maximum number of certificates that are read from a server. Real chains have at most five. */
const certificatesMax = 20;

/**
 * Returns the certificate whose expiry will make clients reject the server, or null if the server presented
 * none.
 *
 * There can be several paths from the server's certificate to a trusted authority, for example after an
 * authority was renewed with the same key, or was signed by two roots. A client needs only one valid path, so
 * the result is the first certificate to expire on the path that stays valid longest. If no path leads to a
 * trusted authority, which `tls_skip_verify` allows, the paths end where the server's certificates end.
 */
export async function certificateOf(
  socket: TLSSocket,
  tls: TlsSettings,
  signal: LightAbortSignal,
): Promise<CertificateFacts | null> {
  const [presented, ...authorities] = linkedChainOf(socket);
  if (presented === undefined) return null;
  const trusted = await trustedCertificates(tls, signal).catch(rethrowAsLocal);
  const isInCaFile = (certificate: { fingerprint256: string }) =>
    trusted.some(({ fingerprint256 }) => fingerprint256 === certificate.fingerprint256);
  // Usually the server's own certificate is the first in its chain to expire. No other chain can then stay
  // valid longer, so skip the search for other chains, which parses certificates and verifies signatures.
  const facts = factsOf(presented, false);
  const outlastsOwn = authorities.every(
    ({ valid_from, valid_to }) =>
      Date.parse(valid_from) <= Date.now() && Date.parse(valid_to) >= facts.validToWallMs,
  );
  if (outlastsOwn && (!socket.authorized || authorities.some(isInCaFile))) return facts;
  const own = new X509Certificate(presented.raw);
  const chain = authorities.map(({ raw }) => new X509Certificate(raw));
  // Do not end the chain at the server's own certificate, even if the CA file contains a copy of it. OpenSSL
  // also prefers a chain to a trusted issuer.
  const isTrusted = (certificate: X509Certificate) => certificate !== own && isInCaFile(certificate);
  if (firstToExpireOnBestPath(own, [...chain, ...trusted], isTrusted) === own) return facts;
  const sent = [...chain, ...sentAuthoritiesOf(socket)];
  const isLast = (certificate: X509Certificate) =>
    certificate.checkIssued(certificate) || !sent.some((issuer) => hasIssued(issuer, certificate));
  const first =
    firstToExpireOnBestPath(own, [...sent, ...trusted], isTrusted) ??
    firstToExpireOnBestPath(own, sent, isLast) ??
    own;
  return first === own ? facts : factsOf(first.toLegacyObject(), true);
}

/**
 * Returns the server's own certificate, or null if it presented none. Unlike `certificateOf`, this does not
 * load the trusted authorities, so it is cheap enough for every request.
 */
export function ownCertificateOf(socket: TLSSocket): CertificateFacts | null {
  // Without a verified chain, `peerCertificateOf` may have to convert the authorities too.
  const own = socket.authorized ? peerCertificateOf(socket) : socket.getPeerCertificate();
  if (own?.valid_to === undefined) return null;
  return {
    subject: String(own.subject?.CN ?? ''),
    validFromWallMs: Date.parse(own.valid_from),
    validToWallMs: Date.parse(own.valid_to),
  };
}

/** Returns the certificate that expires first. Null stands for a connection without a certificate. */
export function earlierOf(
  one: CertificateFacts | null,
  other: CertificateFacts | null,
): CertificateFacts | null {
  return one === null || (other !== null && other.validToWallMs < one.validToWallMs) ? other : one;
}

/**
 * Finds the path that stays valid longest among those that lead from `own`, through `authorities`, to a
 * certificate for which `isEnd` is true. Returns the first certificate to expire on that path, or undefined
 * if there is no path.
 */
function firstToExpireOnBestPath(
  own: X509Certificate,
  authorities: readonly X509Certificate[],
  isEnd: (certificate: X509Certificate) => boolean,
): X509Certificate | undefined {
  const unvisited = new Set(authorities);
  const paths = [{ last: own, firstToExpire: own }];
  // This is Dijkstra's algorithm: the chain that stays valid longest is always extended first, so each
  // authority is visited only once.
  for (let path = paths.pop(); path !== undefined; path = paths.pop()) {
    const { last, firstToExpire } = path;
    if (isEnd(last)) return firstToExpire;
    for (const issuer of unvisited) {
      if (!hasIssued(issuer, last)) continue;
      unvisited.delete(issuer);
      paths.push({
        last: issuer,
        firstToExpire: endOf(issuer) < endOf(firstToExpire) ? issuer : firstToExpire,
      });
    }
    paths.sort((a, b) => endOf(a.firstToExpire) - endOf(b.firstToExpire));
  }
  return undefined;
}

/**
 * Whether `issuer` has signed the certificate. An authority that is not valid yet is of no use to clients.
 */
function hasIssued(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return (
    certificate.checkIssued(issuer) &&
    Date.parse(issuer.validFrom) <= Date.now() &&
    certificate.verify(issuer.publicKey)
  );
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}

/**
 * Returns one chain of the server. It begins with the server's own certificate, and continues with the first
 * issuer that Node.js finds for each certificate. That need not be the chain that OpenSSL has verified.
 */
function linkedChainOf(socket: TLSSocket): PeerCertificate[] {
  const chain: PeerCertificate[] = [];
  let next = peerCertificateOf(socket);
  while (next?.raw !== undefined && chain.length < certificatesMax) {
    chain.push(next);
    // Stop at a root certificate, which is its own issuer.
    next = next.issuerCertificate === next ? undefined : next.issuerCertificate;
  }
  return chain;
}

/**
 * Returns all certificates that the server has sent after its own, including those that are not in
 * its linked chain.
 */
function sentAuthoritiesOf(socket: TLSSocket): X509Certificate[] {
  const sent: X509Certificate[] = [];
  // Despite its name, `issuerCertificate` is here the next certificate that the server has sent.
  let next = socket.getPeerX509Certificate()?.issuerCertificate;
  for (; next !== undefined && sent.length < certificatesMax; next = next.issuerCertificate) sent.push(next);
  return sent;
}

function factsOf(certificate: PeerCertificate, isAuthority: boolean): CertificateFacts {
  return {
    subject: nameOf(certificate),
    validFromWallMs: Date.parse(certificate.valid_from),
    validToWallMs: Date.parse(certificate.valid_to),
    isAuthority,
  };
}

/**
 * Returns the certificate's common name. Without one, it returns the first alternative name or the last part
 * of the subject. The subject can be missing altogether, as in the profile `tlsserver` of Let's Encrypt.
 */
function nameOf({ subject, subjectaltname, serialNumber }: PeerCertificate): string {
  // A part that occurs several times in the subject is an array.
  const name =
    [subject?.CN].flat()[0] ??
    subjectaltname?.split(', ')[0]?.replace(/^[^:]*:/, '') ??
    Object.values(subject ?? {})
      .flat()
      .at(-1);
  return name || `serial number ${serialNumber}`;
}
