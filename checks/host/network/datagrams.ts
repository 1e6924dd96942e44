/** A UDP socket for a protocol with requests and responses. */

import dgram from 'node:dgram';
import type { DatagramExchange } from '../../../proto/check-host.ts';
import { LightAbortController, type LightAbortSignal } from '../../../proto/light-abort.ts';
import type { Address } from '../dns/lookup.ts';
import { unlessAborted } from './deadline.ts';

/**
 * Runs `exchange` on a new UDP socket. The socket is connected, so it only receives from this address, and a closed
 * port is reported as ECONNREFUSED.
 */
export async function exchangeWith<Result>(
  { address, family }: Address,
  port: number,
  exchange: DatagramExchange<Result>,
  signal: LightAbortSignal,
): Promise<Result> {
  const socket = dgram.createSocket(family === 6 ? 'udp6' : 'udp4');
  const closed = new LightAbortController();
  const result = new Promise<Result>((resolve, reject) => {
    socket.on('error', reject);
    socket.once('connect', () => {
      exchange({
        send: (datagram) => socket.send(datagram, (error) => error && reject(error)),
        onDatagram: (listener) => socket.on('message', listener),
        closed: closed.signal,
      }).then(resolve, reject);
    });
    socket.connect(port, address);
  });
  try {
    return await unlessAborted(signal, result);
  } finally {
    closed.abort();
    socket.close();
  }
}
