/** Checks that a server responds to an HTTP/2 PING. */

import { formatAddress } from '../../proto/parse/address.ts';
import type { Http2Client } from '../../proto/runtime/check-host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, passing } from './check-type.ts';
import { networkFailure, opaque } from './network-failure.ts';

export function h2pingCheck(http2: Http2Client): CheckType<SpecOf<'h2ping'>> {
  return {
    async run({ target, tls, ipVersion }, { timeoutMs, signal }) {
      try {
        const roundTripMs = await http2.ping({ target, tls, ipVersion, timeoutMs, signal });
        return passing(`HTTP2 ping of ${formatAddress(target)} was successful`, { details: { roundTripMs } });
      } catch (error) {
        return opaque(networkFailure(error, (message) => `Failed to send HTTP2 ping: ${message}`));
      }
    },
  };
}
