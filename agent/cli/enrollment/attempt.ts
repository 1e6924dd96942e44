/** The steps of `rollcall enroll` that are the same for all roles. */
import { X509Certificate } from 'node:crypto';
import type { Refusal } from '../../../proto/enrollment/exchange.ts';
import { fingerprintOf, type JoinToken } from '../../../proto/enrollment/join-token.ts';
import { isExpected } from '../../../proto/errors.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { EnrollmentPlan, PlanRequest, ProfileChange } from '../../config/enrollment-file.ts';
import { enrollCopy, moveToNewCluster, otherNameAdvice } from '../../link/enrollment/advice.ts';
import { isDue, validityOf } from '../../link/enrollment/renewal.ts';
import { selfSign } from '../../link/enrollment/x509.ts';
import { isCertificateFor } from '../../run/daemon/own-certificate.ts';
import { lockOwner } from '../../run/host/folder-lock.ts';
import { Exit, exitFailed, stripControlChars } from '../terminal.ts';
import { type Cluster, requestEnrollment } from './ask-servers.ts';
import type { HostFiles } from './host-files.ts';

/** What the operator has asked for. */
export interface Enrollment {
  readonly token: JoinToken;
  readonly request: PlanRequest & { readonly profile: ProfileChange };
  /** The value of `--proxy`. */
  readonly proxy: string | undefined;
  readonly waitMs: number;
}

export interface Attempt {
  readonly token: JoinToken;
  readonly request: PlanRequest;
  readonly cluster: Cluster;
  readonly plan: EnrollmentPlan;
  readonly files: HostFiles;
  readonly clusterId: string;
  readonly waitMs: number;
}

/** An enrollment has failed for a reason that can end without any change on this host. */
export class NotYet extends Exit {
  constructor(message: string) {
    super(exitFailed, message);
  }
}

export async function requireSameCluster(files: HostFiles, { caFingerprint }: JoinToken): Promise<void> {
  const ca = await files.read(files.paths.ca);
  if (ca === null || attempted(() => fingerprintOf(ca) === caFingerprint) !== false) return;
  const text = `this host belongs to another cluster than the join token: to move it, ${moveToNewCluster(files)}`;
  throw new Exit(exitFailed, text);
}

/**
 * Asks the servers to enroll this host, and returns what they grant. If the join token is unusable but the
 * host is enrolled already, it returns a note for the output instead, because configuration management tools
 * repeat the command long after the token has expired. Rejects with an `Exit` for any other refusal.
 */
export async function obtainGrant(attempt: Attempt) {
  const { cluster, plan, files } = attempt;
  let answer = await ask(attempt);
  if (answer.outcome === 'keyRevoked') {
    // Only a person may undo a revocation, and not an agent that still has its join token.
    if (attempt.request.agentPaths !== undefined && !answer.mayReturn) {
      const text = `${plan.config.nodeName} was revoked or replaced, so it does not enroll again by itself. After \`rollcall force-leave\`, give the agent a new join token. Otherwise empty ${files.dataDir}`;
      throw new Exit(exitFailed, text);
    }
    await files.forgetSecrets();
    answer = await ask(attempt);
  }
  if (answer.outcome === 'granted' || answer.outcome === 'grantedRemote') {
    await files.forgetRefusal();
    return answer;
  }
  const reason = reasonOf(answer, attempt);
  const validity = await certificateValidity(files, cluster.ca);
  const isComplete =
    plan.exists && !files.hasChanged && validity !== null && validity.untilWallMs > Date.now();
  const isEnrolled = answer.outcome === 'refused' && answer.isEnrolled;
  if (isEnrolled && isComplete && !(await files.meta())?.isRefusedCopy) {
    const note = `This host did not need the token. No other host can enroll with it (${reason.replace(/: run .*/, '')}).\n`;
    return { outcome: 'notNeeded', note } as const;
  }
  if (!isEnrolled) await files.undo();
  throw answer.outcome === 'refused' && answer.isTemporary
    ? new NotYet(reason)
    : new Exit(exitFailed, reason);
}

function reasonOf(refusal: Refusal, { token: { role }, plan, files }: Attempt): string {
  if (refusal.outcome === 'refused') return stripControlChars(refusal.message);
  if (refusal.outcome === 'keyRevoked') return 'the servers refuse the key of this host';
  const setup = { configDir: files.configDir, dataDir: files.dataDir, role };
  if (refusal.outcome === 'runsElsewhere')
    return `this host has the key of ${plan.config.nodeName}, whose agent runs at ${stripControlChars(refusal.address)}. If that was this host a moment ago, try again in a minute. If this host is a copy of it, ${enrollCopy(setup)}.`;
  const owner = stripControlChars(refusal.node);
  return `this host has the key of ${owner}, so it cannot enroll as ${plan.config.nodeName}. ${otherNameAdvice(owner, setup)}`;
}

async function ask({ token, cluster, plan, files, clusterId, waitMs }: Attempt) {
  // Write the host's private key and token secrets to disk before sending the request. If the answer is lost,
  // the retry uses the same key, and the servers recognize the host by it.
  const { key, secretHashes } = await files.secrets(token.role);
  const host = { node: plan.config.nodeName, role: token.role, secretHashes };
  const own = { key, cert: await selfSign(key) };
  const { advertise, bind } = plan.config;
  const address =
    token.role === 'remote'
      ? undefined
      : formatAddress({ host: advertise.host, port: advertise.port || bind.port });
  const runningNodeId = (await lockOwner(files.dataDir)) === null ? undefined : await files.nodeId();
  const request = { host, secret: token.secret, clusterId, address, runningNodeId };
  return requestEnrollment(cluster, own, request, waitMs).catch((error: unknown) => {
    if (!isExpected(error, 'NO_SERVERS')) throw error;
    const text = `no server has confirmed the enrollment (${stripControlChars(error.message)}): run the same command again`;
    throw new NotYet(text);
  });
}

/**
 * Writes the CA and the new certificate. The old certificate stays if it is not due and states the same role,
 * site and services.
 */
export async function storeCertificate({ cluster, files }: Attempt, certificate: string): Promise<void> {
  const { paths } = files;
  await files.write(paths.ca, cluster.ca);
  const validity = await certificateValidity(files, cluster.ca);
  const namesIn = (pem: string) => new X509Certificate(pem).subjectAltName;
  const isCurrent =
    validity !== null &&
    !isDue(validity, Date.now()) &&
    namesIn((await files.read(paths.certificate))!) === namesIn(certificate);
  if (!isCurrent) await files.write(paths.certificate, certificate);
}

/**
 * Returns the validity period of the host's certificate, or null if the host has no certificate for its key.
 */
async function certificateValidity(files: HostFiles, ca: string) {
  const certificate = (await files.read(files.paths.certificate)) ?? '';
  const key = (await files.read(files.paths.key)) ?? '';
  return attempted(() => isCertificateFor(certificate, { ca, key })) ? validityOf(certificate) : null;
}

/**
 * Returns the result of `parse`, or undefined if it throws. Parsing fails if a certificate or key file is
 * damaged, and the command then writes that file again.
 */
function attempted<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
