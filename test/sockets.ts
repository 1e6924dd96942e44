/** Raw connections for tests of listeners. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export interface RawClient {
  readonly socket: Socket;
  /** Everything that has arrived so far. */
  received(): string;
}

/** Connects from the loopback address `from`, and sends `bytes`. The connection is closed after the test. */
export async function openClient(
  port: number,
  bytes: string | Uint8Array = '',
  from = '127.0.0.1',
): Promise<RawClient> {
  const socket = connect({ host: '127.0.0.1', port, localAddress: from }).on('error', () => {});
  onTestFinished(() => void socket.destroy());
  let received = '';
  socket.on('data', (chunk) => {
    received += chunk.toString('latin1');
  });
  await once(socket, 'connect');
  socket.write(bytes);
  return { socket, received: () => received };
}

/** One after the other, so that the listener accepts them in this order. */
export async function openClients(
  count: number,
  ...args: Parameters<typeof openClient>
): Promise<RawClient[]> {
  const clients = [];
  while (clients.length < count) clients.push(await openClient(...args));
  return clients;
}

export function countClosed(clients: readonly RawClient[]): number {
  return clients.filter(({ socket }) => socket.closed).length;
}
