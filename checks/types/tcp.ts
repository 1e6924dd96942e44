/** Checks that a TCP port accepts connections, with TLS that the handshake succeeds, and with `expect` its answer. */

import { formatAddress } from '../../proto/parse/address.ts';
import { type Dialer, NetworkError } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { lazyImport } from '../../proto/runtime/lazy-import.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { type CheckType, passing } from './check-type.ts';
import { dialFailure, networkFailure } from './network-failure.ts';

const loadTalk = lazyImport(() => import('./tcp-answer.ts'));

const mysqlPort = 3306;
/** MySQL looks up the name of a new client before it sends its greeting. */
const mysqlWaitMs = 5_000;
/**
 * MySQL may listen on any port, and blocks a host that ignores its greeting 100 times. So some runs wait
 * briefly for one. If all did, they would keep the only connection of a small device busy.
 */
const otherWaitMs = 200;
const runsBetweenWaits = 10;

export function tcpCheck(dialer: Dialer, clock: Pick<Clock, 'nowMs' | 'after'>): CheckType<SpecOf<'tcp'>> {
  const histories = new WeakMap<SpecOf<'tcp'>, { connections: number; isMysql: boolean }>();
  return {
    async run(spec, context) {
      if ((spec.send ?? spec.expect) !== undefined)
        return (await loadTalk()).talkOverTcp(dialer, clock, spec, context);
      const { timeoutMs, signal } = context;
      const { target, tls, ipVersion } = spec;
      const history = histories.getOrInsert(spec, { connections: 0, isMysql: target.port === mysqlPort });
      const startedAtMs = clock.nowMs();
      let latencyMs: number | undefined;
      const onConnect = () => {
        latencyMs = clock.nowMs() - startedAtMs;
        const isDue = history.connections++ % runsBetweenWaits === 0;
        return Math.min(history.isMysql ? mysqlWaitMs : isDue ? otherWaitMs : 0, (timeoutMs - latencyMs) / 2);
      };
      try {
        if ((await dialer.tcp({ target, tls, ipVersion, timeoutMs, signal, onConnect })).isMysql)
          history.isMysql = true;
        // The wait for a greeting is no part of the response time.
        return passing(
          `TCP connect ${formatAddress(target)}: Success`,
          latencyMs === undefined ? {} : { details: { latencyMs } },
        );
      } catch (error) {
        if (!(error instanceof NetworkError) || error.code !== 'GREETING') return dialFailure(error);
        history.isMysql = true;
        return networkFailure(error, (message) => `TCP connect ${formatAddress(target)}: ${message}`);
      }
    },
  };
}
