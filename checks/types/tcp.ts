/** Checks that a TCP port accepts connections, and with TLS that the handshake succeeds. */

import { formatAddress } from '../../proto/parse/address.ts';
import type { Dialer } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, passing } from './check-type.ts';
import { networkFailure } from './network-failure.ts';

export function tcpCheck(dialer: Dialer): CheckType<SpecOf<'tcp'>> {
  return {
    async run({ target, tls }, { timeoutMs, signal }) {
      try {
        await dialer.tcp({ target, tls, timeoutMs, signal });
        return passing(`TCP connect ${formatAddress(target)}: Success`);
      } catch (error) {
        return networkFailure(error);
      }
    },
  };
}
