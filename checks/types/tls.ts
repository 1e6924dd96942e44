/** Checks that the certificate of a server is trusted, and for how many days it is still valid. */
import type { Dialer } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { formatAddress } from '../../proto/text/address.ts';
import { type CheckType, critical, passing, warning } from './check-type.ts';
import { networkFailure } from './network-failure.ts';

const dayMs = 86_400_000;

export function tlsCheck(dialer: Dialer, clock: Pick<Clock, 'wallMs'>): CheckType<SpecOf<'tls'>> {
  return {
    async run({ target, tls, starttls, warningDays, criticalDays }, { timeoutMs, signal }) {
      const title = `TLS ${formatAddress(target)}`;
      try {
        const { certificate } = await dialer.tcp({
          target,
          tls,
          starttls,
          timeoutMs,
          signal,
          needsCertificate: true,
        });
        if (certificate === null) return critical(`${title}: the server presented no certificate`);
        const { validToWallMs, isAuthority, subject } = certificate;
        const days = (validToWallMs - clock.wallMs()) / dayMs;
        const owner = isAuthority ? `the authority ${subject}` : subject;
        const date = new Date(validToWallMs).toISOString().slice(0, 10);
        const output = `${title}: the certificate of ${owner} is valid for ${Math.floor(days)} more days, until ${date}`;
        const range = { warning: `${warningDays}:`, critical: `${criticalDays}:`, min: null, max: null };
        const metrics = [{ name: 'days', value: days, unit: 'd', ...range }];
        if (days <= criticalDays) return critical(output, { metrics });
        return days <= warningDays ? warning(output, { metrics }) : passing(output, { metrics });
      } catch (error) {
        return networkFailure(error, (message) => `${title}: ${message}`);
      }
    },
  };
}
