/** Examines the certificate files that the agent will read at its next start or reload. */
import { X509Certificate } from 'node:crypto';
import { messageOf } from '../../../proto/errors.ts';
import { critical, passing, type Result, skipped, warning } from '../../../proto/schema/doctor-finding.ts';
import { unverifiedServers } from '../../api/acl/unverified-servers.ts';
import type { AgentConfig, HttpsConfig } from '../../config/agent-config.ts';
import { readCertificates } from '../../config/sources/certificate-files.ts';
import { type ReadText, readText } from '../../config/sources/files.ts';
import { enrollAgain, type HostSetup, setupOf } from '../../link/enrollment/advice.ts';
import { usedPart, validityOf } from '../../link/enrollment/renewal.ts';

const dayMs = 86_400_000;
const warningDays = 30;
const replace = 'Replace the file (see `rollcall tls`), then run `rollcall reload`.';

/** `clock` has the findings about this host's clock. */
export async function examineCertificates(
  config: AgentConfig,
  read = readText,
  clock: readonly Result[] = [],
): Promise<readonly Result[]> {
  const { tls, https } = config;
  const unverified = unverifiedServers(config);
  const isClockWrong = clock.some(({ Status }) => Status === 'critical');
  const results = [
    ...(unverified === null ? [] : [warning(unverified.message, unverified.advice)]),
    ...(tls === null
      ? []
      : await examineFiles(tls, read, true, config.enrollment && setupOf(config), isClockWrong)),
    // Do not require that the HTTPS certificate is signed by the configured CA. That CA verifies clients, and
    // a public CA may have signed the certificate.
    ...(https === null ? [] : await examineFiles(https, read, false)),
  ];
  // Drop duplicate findings, because RPC and HTTPS often use the same files.
  const distinct = [...new Map(results.map((result) => [result.Message, result])).values()];
  return distinct.length === 0 ? [skipped('TLS is not configured.')] : distinct;
}

async function examineFiles(
  files: HttpsConfig,
  readPem: ReadText,
  needsCa: boolean,
  enrolled: HostSetup | null = null,
  isClockWrong = false,
): Promise<Result[]> {
  const read = await readCertificates(files, readPem).catch(messageOf);
  if (typeof read === 'string')
    return [critical(`${read}.`, enrolled ? `If the clock is right, ${enrollAgain(enrolled)}.` : replace)];
  const [chain, authorities] = [parseAll(read.cert), parseAll(read.ca)];
  const caName = files.caFile || files.caPath;
  const issuer = authorities.find((ca) =>
    chain.some((link) => link.checkIssued(ca) && link.verify(ca.publicKey)),
  );
  const [own] = chain;
  const ca = issuer ?? authorities[0];
  return [
    // A wrong clock cannot tell whether a renewal is due.
    ...(own === undefined || (enrolled && isClockWrong)
      ? []
      : [(enrolled ? renewal : validity)(files.certFile, own)]),
    ...(ca === undefined ? [] : [validity(caName, ca)]),
    ...(needsCa && own && ca && !issuer
      ? [critical(`${files.certFile} is not signed by ${caName}.`, replace)]
      : []),
  ];
}

function parseAll(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/**
 * Examines the certificate of a host that was enrolled with a join token. The agent renews the certificate
 * after a third of its lifetime. If half of the lifetime has passed, renewal is failing, and the result is a
 * warning.
 */
function renewal(path: string, certificate: X509Certificate): Result {
  const period = validityOf(certificate.toString());
  if (period.fromWallMs > Date.now()) return validity(path, certificate);
  if (usedPart(period, Date.now()) < 1 / 2)
    return passing(`${path} is valid until ${certificate.validTo}, and is renewed automatically.`);
  const advice = 'The agent must run and reach a server. Its check _agent_certificate has the reason.';
  const verb = period.untilWallMs < Date.now() ? 'expired' : 'expires';
  return warning(`${path} ${verb} on ${certificate.validTo} and was not renewed yet.`, advice);
}

function validity(path: string, { validFrom, validTo }: X509Certificate): Result {
  if (Date.parse(validFrom) > Date.now())
    return critical(`${path} is not valid before ${validFrom}.`, 'Check the clock of this host.');
  const days = (Date.parse(validTo) - Date.now()) / dayMs;
  if (days < 0) return critical(`${path} expired on ${validTo}.`, replace);
  if (days < warningDays) return warning(`${path} expires on ${validTo}.`, replace);
  return passing(`${path} is valid for ${Math.floor(days)} days.`);
}
