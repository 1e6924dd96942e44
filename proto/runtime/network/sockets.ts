/**
 * Connects and sends to addresses that another host has stated. Node.js reports most failures later, but
 * throws at once for some invalid hosts and ports, such as the source port 0 of a packet. In a timer or an
 * event handler, that would end the process.
 */

import type { Socket as UdpSocket } from 'node:dgram';
import { type ListenOptions, Socket } from 'node:net';
import { unmapIPv4 } from '../../parse/address.ts';
import type { Endpoint } from '../host.ts';

/** Opens a TCP connection. Never throws: every failure is an `error` event of the socket. */
export function connectTo({ host, port }: Endpoint): Socket {
  const socket = new Socket();
  try {
    return socket.connect({ host, port });
  } catch (error) {
    return socket.destroy(error as Error);
  }
}

/** Sends a UDP packet. Never throws: every failure calls `onFailure`, which by default does nothing. */
export function sendTo(
  socket: UdpSocket,
  { host, port }: Endpoint,
  packet: Uint8Array | string,
  onFailure = () => {},
): void {
  try {
    socket.send(packet, port, host, (error) => {
      if (error !== null) onFailure();
    });
  } catch {
    onFailure();
  }
}

/** Returns the other end of a connection. An IPv4 caller has its IPv4 address, also on a port at `::`. */
export function peerOf({ remoteAddress = '', remotePort = 0 }: Socket): Endpoint {
  return { host: unmapIPv4(remoteAddress), port: remotePort };
}

/**
 * Lets `::` also work on a host without IPv6. If Node.js gets no address, it listens on `::` where it can,
 * and otherwise on `0.0.0.0`.
 */
export function listenOptions({ host, port }: Endpoint): ListenOptions {
  return host === '::' ? { port } : { host, port };
}
