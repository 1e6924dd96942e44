/** The certificate file of a running agent on an enrolled host. */
import { createPublicKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { ExpectedError } from '../../../proto/errors.ts';
import { RealDisk } from '../../../proto/runtime/disk/disk.ts';
import { writeFileAtomically } from '../../../proto/runtime/store/atomic-file.ts';
import { writeError } from '../../../proto/runtime/store/disk-errors.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { enrollAgain } from '../../link/enrollment/advice.ts';
import { type OwnCertificate, validityOf } from '../../link/enrollment/renewal.ts';
import type { TlsReloader } from './tls-reloader.ts';

/** Returns the public key of a PEM private key, as SubjectPublicKeyInfo in base64. */
export function publicKeyOf(privateKey: string): string {
  return createPublicKey(privateKey).export({ type: 'spki', format: 'der' }).toString('base64');
}

/**
 * Whether the certificate is signed by the CA and is for the private key; all are PEM. Throws if one cannot
 * be parsed.
 */
export function isCertificateFor(certificate: string, { ca, key }: { ca: string; key: string }): boolean {
  const parsed = new X509Certificate(certificate);
  return parsed.verify(new X509Certificate(ca).publicKey) && parsed.publicKey.equals(createPublicKey(key));
}

/**
 * Prepares the renewable certificate of a host that was enrolled with a join token, or returns undefined for
 * other hosts. Call it before the `TlsReloader` reads the certificate files. If the certificate has expired,
 * a server signs a new one for itself. On a client agent, the function rejects with BAD_REQUEST and advice. A
 * remote agent may still renew it. `store` receives each new certificate as PEM, and by default replaces the
 * file.
 */
export async function openOwnCertificate(
  config: AgentConfig,
  tls: TlsReloader,
  store = (certificate: string) => storeCertificate(config.tls!.certFile, certificate),
): Promise<OwnCertificate | undefined> {
  if (config.enrollment === null || config.tls === null) return undefined;
  const { certFile, keyFile } = config.tls;
  const sign = async () => {
    const authority = await (await import('./authority.ts')).loadAuthority(config);
    const publicKey = publicKeyOf(await readFile(keyFile, 'utf8'));
    return authority.issue({ node: config.nodeName, role: 'server', publicKey });
  };
  // Ignore an unreadable certificate here, because the `TlsReloader` reports it later.
  const validity = await readFile(certFile, 'utf8')
    .then(validityOf)
    .catch(() => null);
  if (
    validity !== null &&
    config.server &&
    (Date.now() < validity.fromWallMs || validity.untilWallMs <= Date.now())
  )
    await store(await sign());
  else if (validity !== null && config.remote === null && validity.untilWallMs <= Date.now()) {
    const [end, now] = [validity.untilWallMs, Date.now()].map((ms) => new Date(ms).toISOString());
    const text = `the certificate of this host expired at ${end}, and its clock says ${now}: if the clock is right, ${enrollAgain({ role: 'client' })}`;
    throw new ExpectedError('BAD_REQUEST', text);
  }
  return {
    credentials: () => {
      const { ca, cert, key } = tls.material!;
      return { ca, cert, key };
    },
    validity: () => validityOf(tls.material!.cert),
    sign: config.server ? sign : null,
    async install(certificate) {
      // Compare the new certificate with both the key in use and the key file, because `rollcall enroll` may
      // have replaced that file while this agent runs.
      const keys = [tls.material!.key, await readFile(keyFile, 'utf8')];
      if (!keys.every((key) => isCertificateFor(certificate, { ca: tls.material!.ca, key })))
        throw new Error('the new one is not for the key and the CA that this agent uses; restart the agent');
      await store(certificate);
      tls.useCertificate(certificate);
    },
  };
}

/**
 * Writes the certificate to the real disk. The agent's usual disk wrapper falls back to memory when the disk
 * is full, but the next start needs this file.
 */
function storeCertificate(path: string, certificate: string): Promise<void> {
  return writeFileAtomically(new RealDisk(), path, Buffer.from(certificate)).catch((error) => {
    throw writeError(path, error);
  });
}
