/** A stranger who keeps 1,000 connections open to an address. Arguments: `HOST:PORT`, and `websockets` or `silent`. */
import { connect } from 'node:net';
import tls from 'node:tls';

const [address = '', kind] = process.argv.slice(2);
const [host = '', port] = address.split(':');
const request = [
  'GET / HTTP/1.1',
  `Host: ${host}`,
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  `Sec-WebSocket-Key: ${Buffer.alloc(16).toString('base64')}`,
  `Sec-WebSocket-Protocol: rpc.${'0'.repeat(32)}\r\n\r\n`,
].join('\r\n');
const secureContext = tls.createSecureContext({ ca: [] });
/** TLS would otherwise take more of the machine than the servers get. */
const reconnectMs = kind === 'silent' ? 1_000 : 10_000;

function open(): void {
  const to = { host, port: Number(port) };
  const socket =
    kind === 'silent' ? connect(to) : tls.connect({ ...to, secureContext, rejectUnauthorized: false });
  if (kind !== 'silent') socket.write(request);
  socket.on('error', () => {}).on('close', () => setTimeout(open, reconnectMs));
  socket.once('data', (answer) => console.log(answer.toString('latin1', 0, 12)));
}

for (let index = 0; index < 1_000; index++) setTimeout(open, (index / 1_000) * reconnectMs);
