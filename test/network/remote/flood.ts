/**
 * A stranger who opens up to 1,000 connections a second, and prints each new status. Arguments: `HOST:PORT`,
 * and `websockets` or `silent`.
 */
import { connect } from 'node:net';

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
const reconnectMs = 1_000;
const answers = new Set<string>();

function open(): void {
  const socket = connect({ host, port: Number(port) });
  if (kind !== 'silent') socket.write(request);
  socket.on('error', () => {}).on('close', () => setTimeout(open, reconnectMs));
  socket.once('data', (answer) => {
    const status = answer.toString('latin1', 0, 12);
    if (!answers.has(status)) console.log(status);
    answers.add(status);
    socket.destroy();
  });
}

for (let index = 0; index < 1_000; index++) setTimeout(open, (index / 1_000) * reconnectMs);
