/**
 * What `rollcall enroll` leaves on a remote host: the certificate that its agent renews, and the hashes of
 * its tokens.
 */
import { rootCertificates } from 'node:tls';
import { filesIn } from '../../../agent/config/enrollment-paths.ts';
import { validityOf } from '../../../agent/link/enrollment/renewal.ts';
import { backdateMs } from '../../../proto/enrollment/exchange.ts';
import { writeJsonAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { certificateIssuedAt } from '../system/certificate.ts';
import type { WholeSystem } from '../system/cluster.ts';
import { enrollingHost } from '../system/enrollment.ts';
import type { SystemHost } from '../system/host.ts';

/** `site` is '' for a host without a site. */
export function installCredentials(
  system: WholeSystem,
  host: SystemHost,
  site: string,
  services?: string[],
): void {
  const { publicKey, secretHashes } = enrollingHost(host);
  let validity = { fromWallMs: 0, untilWallMs: 0 };
  const install = async (pem: string) => {
    validity = validityOf(pem);
    system.tcp.certificates.set(host.host.site, {
      publicKey,
      isP256: true,
      isVerified: true,
      isServer: false,
      enrolledAs: host.name,
      ...(services && { services }),
      remote: { site, issuedWallMs: validity.fromWallMs + backdateMs },
      validUntilWallMs: validity.untilWallMs,
    });
  };
  void install(certificateIssuedAt(system.clock.wallMs()));
  host.certificate = {
    credentials: () => ({ ca: rootCertificates[0]!, cert: '', key: '' }),
    validity: () => validity,
    sign: null,
    install,
  };
  // The write ends when virtual time next passes.
  void writeJsonAtomically(host.host.disk, filesIn('/data/enrollment').tokenHashes, secretHashes);
}
