/**
 * Connects and sends to addresses that another host has stated. Node.js reports most failures later, but
 * throws at once for some invalid hosts and ports, such as the source port 0 of a packet. In a timer or an
 * event handler, that would end the process.
 */
import type { Socket as UdpSocket } from 'node:dgram';
import { Socket } from 'node:net';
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
