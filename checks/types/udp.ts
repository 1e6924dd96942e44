/**
 * The UDP check sends a datagram, and is critical if the port is closed (ICMP "port unreachable"). With `expect`, it
 * needs an answer. Without, it passes if there is none, because most UDP services ignore an empty datagram. This
 * differs from Consul, where a check of such a service never passes.
 */

import { formatAddress } from '../../proto/parse/address.ts';
import { bytesOfEscaped } from '../../proto/parse/byte-escapes.ts';
import { type DatagramSocket, type Dialer, NetworkError } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { Answer, silenceUntilTimeout } from './answer.ts';
import { type CheckResult, type CheckType, passing, type RunContext } from './check-type.ts';
import { dialFailure } from './network-failure.ts';

/** The request is repeated within the timeout, so that one lost datagram is no failure. */
const sendsMax = 3;
/** Limits the work for a server that floods the check. */
const datagramsMax = 64;

type UdpClock = Pick<Clock, 'nowMs' | 'after'>;

export function udpCheck(dialer: Dialer, clock: UdpClock): CheckType<SpecOf<'udp'>> {
  return {
    async run(spec, context) {
      const { target, ipVersion, expect } = spec;
      const send = bytesOfEscaped(spec.send ?? '');
      const title = `UDP connect ${formatAddress(target)}`;
      const request = { target, ipVersion, timeoutMs: context.timeoutMs, signal: context.signal };
      if (expect === undefined) {
        const resultOf = (responded: boolean) =>
          passing(`${title}: ${responded ? 'Success' : 'no response, but the port is not closed'}`);
        return dialer.udp({ ...request, send }).then(resultOf, dialFailure);
      }
      const startedAtMs = clock.nowMs();
      /** One for each address of the name. */
      const answers: Answer[] = [];
      const exchange = async (socket: DatagramSocket): Promise<CheckResult> => {
        const answer = new Answer({ send, expect }, context);
        answers.push(answer);
        await askUntilMatch(socket, send, answer, clock, context);
        return answer.passed(title, clock.nowMs() - startedAtMs);
      };
      return dialer.exchangeDatagrams(request, exchange).catch((error: unknown) => {
        const isTimeout = error instanceof NetworkError && error.code === 'ETIMEDOUT';
        const shown = answers.find(({ isEmpty }) => !isEmpty) ?? (isTimeout ? answers[0] : undefined);
        return shown === undefined ? dialFailure(error) : shown.failed(title, silenceUntilTimeout);
      });
    },
  };
}

/** Resolves when one datagram matches, or all of them together. The dialer ends the wait at the timeout. */
function askUntilMatch(
  socket: DatagramSocket,
  request: Uint8Array,
  answer: Answer,
  clock: UdpClock,
  { timeoutMs }: RunContext,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let count = 0;
    let comparing = Promise.resolve();
    socket.onDatagram((datagram, isFromTarget) => {
      if (!isFromTarget || ++count > datagramsMax) return;
      const compare = async () => {
        if (socket.closed.aborted) return;
        const isFirst = answer.isEmpty;
        answer.add(datagram);
        if ((await answer.matchesBytes(datagram)) || (!isFirst && (await answer.matches()))) resolve();
      };
      comparing = comparing.then(compare).catch(reject);
    });
    socket.send(request);
    for (let sends = 1; sends < sendsMax; sends++) {
      const timer = clock.after((sends * timeoutMs) / sendsMax, () => {
        if (count === 0) socket.send(request);
      });
      socket.closed.addEventListener('abort', () => timer.cancel(), { once: true });
    }
  });
}
