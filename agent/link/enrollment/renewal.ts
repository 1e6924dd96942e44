/**
 * Renews the certificate of an enrolled host. The private key stays the same, so a single atomic write
 * replaces the certificate. Open connections are not affected. What happens depends on how much of the
 * certificate's lifetime has passed:
 *
 *     1/3 ──▶ renew, and retry    1/2 ──▶ `_agent_certificate` warns    9/10 ──▶ it is critical
 */
import { X509Certificate } from 'node:crypto';
import { backdateMs } from '../../../proto/enrollment/exchange.ts';
import { messageOf } from '../../../proto/errors.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Logger } from '../../../proto/runtime/logger.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { enrollAgain } from './advice.ts';

/** The validity period of a certificate, in Unix milliseconds. */
export interface Validity {
  readonly fromWallMs: number;
  readonly untilWallMs: number;
}

/** The certificate of the CA, and the certificate and the private key of this host, as PEM. */
export interface Credentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface OwnCertificate {
  /** Returns the credentials that new connections use. */
  credentials(): Credentials;
  /** Returns the validity period of the current certificate. */
  validity(): Validity;
  /**
   * Signs a new certificate and resolves with it as PEM. It is null on a client agent, which must ask a
   * server instead.
   */
  readonly sign: (() => Promise<string>) | null;
  /**
   * Stores a new certificate and uses it for new connections. Rejects without changing anything if the
   * certificate does not match this host's key and CA.
   */
  install(certificate: string): Promise<void>;
}

export interface RenewalPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly certificate: Omit<OwnCertificate, 'credentials'>;
  /** Whether the servers renew this host's certificate after it has expired. Default: false. */
  readonly isRenewableLate?: boolean;
  askServer(): Promise<string>;
  /** Sets the built-in check `_agent_certificate`. A null `problem` means that all is well. */
  report(problem: string | null, severity?: 'warning' | 'critical'): void;
}

const intervalMsMax = 60_000;
/**
 * Number of failed renewals in a row before the problem is reported. The first attempts of a host that was
 * off for a long time fail only because it has no connection yet.
 */
const failuresUntilReport = 4;
const firstRetryMs = 3_000;

export function validityOf(pem: string): Validity {
  const { validFrom, validTo } = new X509Certificate(pem);
  return { fromWallMs: Date.parse(validFrom), untilWallMs: Date.parse(validTo) };
}

/** Returns the node name in an enrolled host's certificate. */
export function nodeOf(pem: string): string {
  return String(new X509Certificate(pem).toLegacyObject().subject.CN);
}

/** Returns how much of a certificate's lifetime has passed: 0 when it is signed, 1 when it expires. */
export function usedPart({ fromWallMs, untilWallMs }: Validity, nowWallMs: number): number {
  const signedWallMs = fromWallMs + backdateMs;
  return nowWallMs >= untilWallMs ? 1 : (nowWallMs - signedWallMs) / (untilWallMs - signedWallMs);
}

/**
 * Whether a certificate should be renewed: a third of its lifetime has passed, or it is not valid yet because
 * the signer's clock was ahead.
 */
export function isDue(validity: Validity, nowWallMs: number): boolean {
  return nowWallMs < validity.fromWallMs || usedPart(validity, nowWallMs) >= 1 / 3;
}

/** Renews the certificate whenever it is due, until the AbortSignal fires. */
export async function keepRenewed(ports: RenewalPorts, signal: AbortSignal): Promise<void> {
  const { clock, certificate } = ports;
  let failures = 0;
  while (!signal.aborted) {
    const reason = isDue(certificate.validity(), clock.wallMs()) ? await renew(ports) : null;
    if (signal.aborted) return;
    failures = reason === null ? 0 : failures + 1;
    if (reason === null) ports.report(null);
    else if (failures >= failuresUntilReport) reportFailure(ports, reason, failures === failuresUntilReport);
    const { fromWallMs, untilWallMs } = certificate.validity();
    const intervalMs = Math.min(intervalMsMax, Math.max(250, (untilWallMs - fromWallMs - backdateMs) / 30));
    await sleep(clock, failures === 1 ? Math.min(firstRetryMs, intervalMs) : intervalMs, signal);
  }
}

/** Tries to renew the certificate. Returns null on success, or the reason for the failure. */
async function renew({ clock, logger, certificate, askServer }: RenewalPorts): Promise<string | null> {
  try {
    const next = await (certificate.sign ?? askServer)();
    const { fromWallMs, untilWallMs } = validityOf(next);
    const before = certificate.validity();
    if (untilWallMs === before.untilWallMs && fromWallMs >= before.fromWallMs)
      return 'the CA expires at that time';
    const isOld = isDue({ fromWallMs, untilWallMs }, clock.wallMs());
    // By this host's clock, the new certificate may already be due for renewal. Install it anyway if it lasts
    // longer than the current certificate, because the servers judge it by their own clocks.
    if (fromWallMs <= clock.wallMs() && (!isOld || untilWallMs > before.untilWallMs))
      await certificate.install(next);
    if (isOld) return 'the clocks of this host and of its server differ, see `rollcall doctor`';
    logger.info(`renewed the certificate of this host until ${new Date(untilWallMs).toISOString()}`);
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

function reportFailure(
  { clock, logger, certificate, isRenewableLate, report }: RenewalPorts,
  reason: string,
  isFirst: boolean,
): void {
  const validity = certificate.validity();
  const used = usedPart(validity, clock.wallMs());
  const end = new Date(validity.untilWallMs).toISOString();
  const advice =
    used >= 1 && certificate.sign === null && !isRenewableLate
      ? ` If the clock is right, ${enrollAgain({ role: 'client' })}.`
      : '';
  const text = `The certificate of this host ${used >= 1 ? 'expired' : 'expires'} at ${end} and cannot be renewed: ${reason}.${advice}`;
  if (isFirst) logger.warn(text);
  if (used >= 1 / 2) report(text, used >= 9 / 10 ? 'critical' : 'warning');
}
