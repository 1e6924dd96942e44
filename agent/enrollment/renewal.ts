/**
 * Renews the certificate of an enrolled host. The key stays the same, so one atomic write replaces it. Open connections are not
 * affected. By the part of its lifetime that is over:
 *
 *     1/3 ──▶ renew, and retry    1/2 ──▶ `_agent_certificate` warns    9/10 ──▶ it is critical
 */
import { X509Certificate } from 'node:crypto';
import { messageOf } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import { sleep } from '../../proto/notifier.ts';
import { enrollAgain } from './advice.ts';

/** Certificates are valid from this long before they are signed, so that a renewal does not lock out hosts whose clock is slow. */
export const backdateMs = 24 * 3_600_000;

/** Unix milliseconds. */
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
  /** Those that new connections use. */
  credentials(): Credentials;
  /** Of the certificate that new connections use. */
  validity(): Validity;
  /** Resolves with a new certificate as PEM. Null on a client agent, which asks a server. */
  readonly sign: (() => Promise<string>) | null;
  /** Stores it and uses it for new connections. Rejects and changes nothing if it is not for the key and the CA of this host. */
  install(certificate: string): Promise<void>;
}

export interface RenewalPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly certificate: Omit<OwnCertificate, 'credentials'>;
  askServer(): Promise<string>;
  /** `problem` null: there is none. */
  report(problem: string | null, severity?: 'warning' | 'critical'): void;
}

const intervalMsMax = 60_000;
/** A host that was off for long has no connection at its first attempts. */
const failuresUntilReport = 4;
const firstRetryMs = 3_000;

export function validityOf(pem: string): Validity {
  const { validFrom, validTo } = new X509Certificate(pem);
  return { fromWallMs: Date.parse(validFrom), untilWallMs: Date.parse(validTo) };
}

/** The node that a certificate from enrollment is for. */
export function nodeOf(pem: string): string {
  return String(new X509Certificate(pem).toLegacyObject().subject.CN);
}

/** 0 when it is signed, 1 at its end. */
export function usedPart({ fromWallMs, untilWallMs }: Validity, nowWallMs: number): number {
  const signedWallMs = fromWallMs + backdateMs;
  return nowWallMs >= untilWallMs ? 1 : (nowWallMs - signedWallMs) / (untilWallMs - signedWallMs);
}

/** A certificate that is not valid yet was signed by a clock that was ahead. */
export function isDue(validity: Validity, nowWallMs: number): boolean {
  return nowWallMs < validity.fromWallMs || usedPart(validity, nowWallMs) >= 1 / 3;
}

/** Runs until the signal aborts. */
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

/** Returns why it failed, or null. */
async function renew({ clock, logger, certificate, askServer }: RenewalPorts): Promise<string | null> {
  try {
    const next = await (certificate.sign ?? askServer)();
    const { fromWallMs, untilWallMs } = validityOf(next);
    const before = certificate.validity();
    if (untilWallMs === before.untilWallMs && fromWallMs >= before.fromWallMs)
      return 'the CA expires at that time';
    const isOld = isDue({ fromWallMs, untilWallMs }, clock.wallMs());
    // The servers judge it by their own clocks, so it is of use even if it seems old here.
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
  { clock, logger, certificate, report }: RenewalPorts,
  reason: string,
  isFirst: boolean,
): void {
  const validity = certificate.validity();
  const used = usedPart(validity, clock.wallMs());
  const end = new Date(validity.untilWallMs).toISOString();
  const advice =
    used >= 1 && certificate.sign === null
      ? ` If the clock is right, ${enrollAgain({ role: 'client' })}.`
      : '';
  const text = `The certificate of this host ${used >= 1 ? 'expired' : 'expires'} at ${end} and cannot be renewed: ${reason}.${advice}`;
  if (isFirst) logger.warn(text);
  if (used >= 1 / 2) report(text, used >= 9 / 10 ? 'critical' : 'warning');
}
