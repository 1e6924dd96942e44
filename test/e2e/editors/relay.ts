import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { pipeline } from 'node:stream';

export type Endpoint = { host: string; port: number } | { path: string };

/** Listens at `from`, and forwards each connection to `to`. */
export async function relay(from: Endpoint, to: Endpoint): Promise<Server> {
  const server = createServer((socket) => pipeline(socket, connect(to), socket, () => {}));
  await once(server.listen(from), 'listening');
  return server;
}
