/**
 * Computes and describes how long a certificate is still valid, for the `tls` and `http` checks.
 */
import type { CertificateFacts } from '../../proto/runtime/check-host.ts';
import type { HttpAssertion } from '../../proto/schema/definitions.ts';

export const dayMs = 86_400_000;

/**
 * Returns the days, with a fraction, from `wallMs` until the certificate expires. Negative after it has
 * expired.
 */
export function daysLeft({ validToWallMs }: CertificateFacts, wallMs: number): number {
  return (validToWallMs - wallMs) / dayMs;
}

export function needsCertificate(assertion: HttpAssertion | null): boolean {
  return (assertion?.certificateWarningDays ?? assertion?.certificateCriticalDays ?? null) !== null;
}

export function lifetimeDays({ validFromWallMs, validToWallMs }: CertificateFacts): number {
  return Math.max(0, validToWallMs - validFromWallMs) / dayMs;
}

/**
 * Returns the days left at which a certificate is a warning by default. ACME clients renew a certificate when
 * a third of its lifetime is left, so this is below that: 21 days of 90, and 1.5 days of 6.
 */
export function defaultWarningDays(certificate: CertificateFacts): number {
  return Math.min(21, lifetimeDays(certificate) / 4);
}

/**
 * Describes the result of `daysLeft`, such as `is valid for 30 more days` or `expired 5 hours ago`. Less than
 * two days are given in hours, and less than two hours in minutes.
 */
export function validityText(days: number): string {
  const hours = Math.abs(days) * 24;
  const [amount, unit] =
    hours >= 48 ? [hours / 24, 'days'] : hours >= 2 ? [hours, 'hours'] : [hours * 60, 'minutes'];
  return days < 0
    ? `expired ${Math.floor(amount)} ${unit} ago`
    : `is valid for ${Math.floor(amount)} more ${unit}`;
}
