/**
 * The least that a connection costs a Node.js server: an echo server with no TLS, with one layer, and with
 * two layers as on the remote port. It has no WebSocket and no RPC. Compare its figures with those of
 * `bench:fleet`.
 *
 *     node test/bench/bare-tls.ts [connections = 1000]
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import tls from 'node:tls';
import { launcherFlagsOf } from '../launcher/service-flags.ts';

type KeyPair = { cert: string; key: string };
const host = '127.0.0.1';
const warmUp = 200;
const pings = 2_000;

function serve(layers: number, pair: KeyPair): void {
  const secureContext = tls.createSecureContext({ ...pair, ca: [] });
  const accept = (socket: net.Socket, layer: number): void => {
    socket.on('error', () => {});
    if (layer === layers) return void socket.on('data', (chunk) => socket.write(chunk));
    const secured = new tls.TLSSocket(socket, { isServer: true, secureContext, requestCert: layer === 1 });
    secured.once('secure', () => accept(secured, layer + 1));
  };
  const server = net.createServer({ noDelay: true }, (socket) => accept(socket, 0));
  server.listen(0, host, () => process.send!(server.address()));
  process.on('disconnect', () => process.exit());
  process.on('message', () => {
    const { user, system } = process.cpuUsage();
    process.send!({ micros: user + system, rss: process.memoryUsage.rss() });
  });
}

async function measure(layers: number, pair: KeyPair, count: number): Promise<void> {
  const server = fork(process.argv[1]!, [JSON.stringify([layers, pair])], {
    execArgv: launcherFlagsOf(),
  });
  const [{ port }] = await once(server, 'message');
  const usage = async () => server.send('usage') && (await once(server, 'message'))[0];
  const secureContext = tls.createSecureContext({ ...pair, ca: [] });
  const sockets: net.Socket[] = [];
  const ping = (socket: net.Socket) => socket.write(Buffer.alloc(40)) && once(socket, 'data');
  const openUpTo = async (total: number) => {
    while (sockets.length < total) {
      let socket = net.connect({ host, port, noDelay: true });
      await once(socket, 'connect');
      for (let layer = 0; layer < layers; layer++) {
        socket = tls.connect({ socket, secureContext, rejectUnauthorized: false });
        // The session ticket shows that the server has finished its handshake too.
        await once(socket, 'session');
      }
      await ping(socket);
      sockets.push(socket);
    }
    return usage();
  };
  const [empty, full] = [await openUpTo(warmUp), await openUpTo(warmUp + count)];
  for (let round = 0; round < 10; round++) await Promise.all(sockets.map(ping));
  const before = await usage();
  for (let n = 0; n < pings; n++) await Promise.all([ping(sockets[n % sockets.length]!), pause(1)]);
  const after = await usage();
  const handshakeMs = ((full.micros - empty.micros) / count / 1_000).toFixed(2);
  const kibibytes = ((full.rss - empty.rss) / count / 1_024).toFixed(0);
  const pingMicros = ((after.micros - before.micros) / pings).toFixed(0);
  console.log(
    `${layers} layers of TLS: ${handshakeMs} ms to connect, ${kibibytes} KiB, ${pingMicros} µs for a ping`,
  );
  for (const socket of sockets) socket.destroy();
  server.disconnect();
}

if (process.send) serve(...(JSON.parse(process.argv[2]!) as [number, KeyPair]));
else {
  const { createCa } = await import('../../agent/link/enrollment/x509.ts');
  const pair = await createCa('localhost', 1);
  for (const layers of [0, 1, 2]) await measure(layers, pair, Number(process.argv[2] ?? 1_000));
}
