/** The certificate authority of a cluster that was set up with `rollcall init`, as a server uses it. */
import { roleText } from '../proto/enrollment/join-token.ts';
import { ExpectedError } from '../proto/errors.ts';
import { makeUuid } from '../proto/parse/uuid.ts';
import type { PeerCertificate } from '../proto/rpc/byte-stream.ts';
import { HandshakeError } from '../proto/rpc/handshake/handshake-error.ts';
import type { Random } from '../proto/runtime/host.ts';
import type { EnrolledNode, InitialEnrollment } from '../proto/schema/rpc/enrollment.ts';
import type { EnrollmentState } from './state/fsm/enrollment/state.ts';

export interface Authority {
  /** The certificate of the CA and its private key, as PEM. */
  readonly ca: string;
  readonly caKey: string;
  readonly datacenter: string;
  readonly certificateTtlMs: number;
  /** The enrollment data that `rollcall init` prepared for the first server. Null on all other servers. */
  readonly initial: InitialEnrollment | null;
  /**
   * Issues a certificate for a node and returns it in PEM format. `publicKey` is the SubjectPublicKeyInfo of
   * a P-256 key, in base64.
   */
  issue(subject: Pick<EnrolledNode, 'node' | 'role' | 'publicKey' | 'services' | 'site'>): Promise<string>;
}

export function makeAccessorIds(random: Random): EnrolledNode['accessorIds'] {
  return { agent: makeUuid(random), dns: makeUuid(random), admin: makeUuid(random) };
}

/**
 * Throws NO_LEADER until the first leader has written the initial enrollment data. That takes only a moment
 * after the first election, and the error makes the caller retry.
 */
export function requireInitialized(state: Readonly<EnrollmentState>): void {
  if (state.caFingerprint === '') throw new ExpectedError('NO_LEADER', 'the first server is still starting');
}

/**
 * For how long after its expiry the certificate of a remote agent is accepted, so that a host that was off
 * for months can renew it. The expiry protects little there, because the remote port accepts only enrolled
 * keys, and a new certificate has the same key.
 */
const expiredMsMax = 366 * 24 * 3_600_000;

/**
 * Whether our CA has issued the certificate to a remote agent, and the certificate has not expired more than
 * a year ago.
 */
export function isRemoteCertificate(
  { remote, validUntilWallMs }: PeerCertificate,
  nowWallMs: number,
): boolean {
  return (
    remote !== undefined && validUntilWallMs !== undefined && nowWallMs < validUntilWallMs + expiredMsMax
  );
}

/**
 * Throws a `HandshakeError` if the certificate is not for this port, belongs to a removed node or to a node
 * other than `node`, or states another role or site than the host has now. `state` is null while this server
 * is in no cluster. `remotePort` is given for a connection to the remote port. Its `isBehind` says that this
 * server may not have applied the newest enrollments.
 */
export function checkCertificate(
  state: Readonly<EnrollmentState> | null,
  node: string,
  certificate: PeerCertificate,
  remotePort?: { readonly nowWallMs: number; readonly isBehind?: boolean },
): void {
  const { publicKey, enrolledAs, remote } = certificate;
  const refused = (text: string) => new HandshakeError('tls', 'PROTOCOL', text);
  if (remotePort && !isRemoteCertificate(certificate, remotePort.nowWallMs))
    throw refused(
      'this port accepts only the certificates of remote agents, up to a year after their expiry',
    );
  if (!remotePort && remote)
    throw refused('this port accepts no remote agents: they connect to the remote port');
  const revoked = state?.revokedKeys.get(publicKey);
  if (revoked !== undefined) {
    const text = `${revoked} was removed from the cluster, and its certificate is revoked: to add the host again, run \`rollcall join-token create${remote ? ' --role remote' : ''}\` on a server and \`rollcall enroll TOKEN\` on the host`;
    throw new HandshakeError('tls', 'NODE_REMOVED', text);
  }
  if (enrolledAs !== null && enrolledAs !== node)
    throw refused(
      `${JSON.stringify(node)} showed the certificate of ${enrolledAs}: each host needs its own \`rollcall enroll\``,
    );
  // A server that lags behind must accept servers and client agents whose enrollment it has not seen. A
  // remote agent can wait.
  const row = state?.enrolledNodes.get(node);
  const site = row?.publicKey === publicKey && row.role === 'remote' ? (row.site ?? '') : undefined;
  if (site === remote?.site) return;
  if (remotePort?.isBehind)
    throw new HandshakeError(
      'tls',
      'BUSY',
      `this server cannot verify ${node} until it has a leader and has caught up`,
    );
  throw refused(
    remote
      ? `this server does not know ${node} as a ${roleText('remote', remote.site)}`
      : `${node} has become a remote agent, so its earlier certificate is no longer valid: restart its agent`,
  );
}
