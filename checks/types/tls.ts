/** Checks that the certificate of a server is trusted, and for how many days it is still valid. */

import { formatAddress } from '../../proto/parse/address.ts';
import { type CertificateFacts, type Dialer, NetworkError } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { daysLeft, defaultWarningDays, lifetimeDays, validityText } from './certificate-expiry.ts';
import { type CheckType, critical, passing, warning } from './check-type.ts';
import { isAboutCertificate, networkFailure } from './network-failure.ts';

const resultCause = { kind: 'certificate' } as const;

export function tlsCheck(dialer: Dialer, clock: Pick<Clock, 'wallMs'>): CheckType<SpecOf<'tls'>> {
  return {
    async run({ target, tls, starttls, limits, ipVersion }, { timeoutMs, signal }) {
      const title = `TLS ${formatAddress(target)}`;
      try {
        const { certificate } = await dialer.tcp({
          target,
          tls,
          starttls,
          ipVersion,
          timeoutMs,
          signal,
          needsCertificate: true,
        });
        if (certificate === null)
          return critical(`${title}: the server presented no certificate`, {
            resultCause,
            hasAnswered: true,
          });
        const { validToWallMs, isAuthority, subject } = certificate;
        const days = daysLeft(certificate, clock.wallMs());
        const { warningDays, criticalDays } = limitsInDays(limits, certificate);
        const owner = isAuthority ? `the authority ${subject}` : subject;
        const date = new Date(validToWallMs).toISOString().slice(0, 10);
        const output = `${title}: the certificate of ${owner} ${validityText(days)}, ${days < 0 ? 'on' : 'until'} ${date}`;
        const range = { warning: `${warningDays}:`, critical: `${criticalDays}:`, min: null, max: null };
        const metrics = [{ name: 'days', value: days, unit: 'd', ...range }];
        if (days <= criticalDays)
          return critical(output, { resultCause, metrics, hasAnswered: true, isPrediction: days > 0 });
        return days <= warningDays ? warning(output, { resultCause, metrics }) : passing(output, { metrics });
      } catch (error) {
        const result = networkFailure(error, (message) => `${title}: ${message}`);
        return error instanceof NetworkError && isAboutCertificate(error)
          ? { ...result, resultCause }
          : result;
      }
    },
  };
}

/**
 * Converts the check's limits to days for this certificate, and fills in the defaults. The default of
 * `critical` is 7 days for a certificate of 90 days, and 0.6 days for one of 6 days. It is at most half of
 * `warning`, so that a low `warning` still comes first.
 */
function limitsInDays(limits: SpecOf<'tls'>['limits'], certificate: CertificateFacts) {
  const lifetime = lifetimeDays(certificate);
  const inDays = (limit: typeof limits.warning) =>
    limit && (limit.unit === 'days' ? limit.amount : (lifetime * limit.amount) / 100);
  const warningDays = inDays(limits.warning) ?? defaultWarningDays(certificate);
  const criticalDays = inDays(limits.critical) ?? Math.min(7, lifetime / 10, warningDays / 2);
  const rounded = (days: number) => Number(days.toFixed(5));
  return { warningDays: rounded(Math.max(warningDays, criticalDays)), criticalDays: rounded(criticalDays) };
}
