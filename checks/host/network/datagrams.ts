/** A UDP socket for a protocol with requests and responses. */

import dgram from 'node:dgram';
import type { DatagramExchange, DatagramSocket } from '../../../proto/runtime/check-host.ts';
import { LightAbortController, type LightAbortSignal } from '../../../proto/runtime/tasks/light-abort.ts';
import type { Address } from '../dns/lookup.ts';
import { unlessAborted } from './deadline.ts';

/**
 * Runs `exchange` with a server at this address and port.
 *
 * The first request is sent from a connected socket, because only such a socket reports a closed port, as
 * ECONNREFUSED. But a connected socket receives only from this address and port, and some devices respond
 * from another of their addresses. So if a request is repeated before any response has arrived, the exchange
 * continues on a socket that is not connected.
 */
export async function exchangeWith<Result>(
  { address, family }: Address,
  port: number,
  exchange: DatagramExchange<Result>,
  signal: LightAbortSignal,
): Promise<Result> {
  const type = family === 6 ? 'udp6' : 'udp4';
  const connected = dgram.createSocket(type);
  let unconnected: dgram.Socket | undefined;
  const closed = new LightAbortController();
  const result = new Promise<Result>((resolve, reject) => {
    let [hasSent, hasReceived] = [false, false];
    let listener: Parameters<DatagramSocket['onDatagram']>[0] = () => {};
    const listen = (socket: dgram.Socket) =>
      socket.on('error', reject).on('message', (datagram, from) => {
        hasReceived = true;
        listener(datagram, socket === connected || (from.address === address && from.port === port));
      });
    const onSent = (error: Error | null) => error && reject(error);
    const send = (datagram: Uint8Array) => {
      if (closed.signal.aborted) return;
      if (hasSent && !hasReceived) unconnected ??= listen(dgram.createSocket(type));
      hasSent = true;
      if (unconnected === undefined) connected.send(datagram, onSent);
      else unconnected.send(datagram, port, address, onSent);
    };
    listen(connected).once('connect', () => {
      exchange({
        send,
        onDatagram(given) {
          listener = given;
        },
        closed: closed.signal,
      }).then(resolve, reject);
    });
    connected.connect(port, address);
  });
  try {
    return await unlessAborted(signal, result);
  } finally {
    closed.abort();
    connected.close();
    unconnected?.close();
  }
}
