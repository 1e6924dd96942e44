/** The certificate authority of a cluster that was set up with `rollcall init`, as a server uses it. */
import { ExpectedError } from '../../proto/errors.ts';
import type { Random } from '../../proto/host.ts';
import type { PeerCertificate } from '../../proto/rpc/byte-stream.ts';
import { HandshakeError } from '../../proto/rpc/handshake/handshake-error.ts';
import type { EnrolledNode, InitialEnrollment } from '../../proto/schema/rpc/enrollment.ts';
import { makeUuid } from '../../proto/text/uuid.ts';
import type { EnrollmentState } from '../fsm/enrollment/state.ts';

export interface Authority {
  /** The certificate of the CA and its private key, as PEM. */
  readonly ca: string;
  readonly caKey: string;
  readonly datacenter: string;
  readonly certificateTtlMs: number;
  /** The enrollment data that `rollcall init` prepared for the first server. Null on all other servers. */
  readonly initial: InitialEnrollment | null;
  /**
   * Issues a certificate for a node and returns it in PEM format. `publicKey` is the SubjectPublicKeyInfo of a P-256
   * key, in base64.
   */
  issue(subject: Pick<EnrolledNode, 'node' | 'role' | 'publicKey' | 'services'>): Promise<string>;
}

export function makeAccessorIds(random: Random): EnrolledNode['accessorIds'] {
  return { agent: makeUuid(random), dns: makeUuid(random), admin: makeUuid(random) };
}

/**
 * Throws NO_LEADER until the first leader has written the initial enrollment data. That takes only a moment after the
 * first election, and the error makes the caller retry.
 */
export function requireInitialized(state: Readonly<EnrollmentState>): void {
  if (state.caFingerprint === '') throw new ExpectedError('NO_LEADER', 'the first server is still starting');
}

/**
 * Throws a `HandshakeError` if the certificate belongs to a removed node, or to a node other than `node`. `state` is
 * null while this server is in no cluster.
 */
export function checkCertificate(
  state: Readonly<EnrollmentState> | null,
  node: string,
  { publicKey, enrolledAs }: PeerCertificate,
): void {
  const revoked = state?.revokedKeys.get(publicKey);
  if (revoked !== undefined) {
    const text = `${revoked} was removed from the cluster, and its certificate is revoked: to add the host again, run \`rollcall join-token create\` on a server and \`rollcall enroll TOKEN\` on the host`;
    throw new HandshakeError('tls', 'NODE_REMOVED', text);
  }
  if (enrolledAs === null || enrolledAs === node) return;
  const text = `${JSON.stringify(node)} showed the certificate of ${enrolledAs}: each host needs its own \`rollcall enroll\``;
  throw new HandshakeError('tls', 'PROTOCOL', text);
}
