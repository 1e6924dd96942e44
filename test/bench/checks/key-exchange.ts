/** Finds the group of the key exchange in TLS 1.3 connections. A Node.js server does not report the group. */
import { once } from 'node:events';
import net, { type AddressInfo } from 'node:net';

/** From IANA's registry "TLS Supported Groups". */
const groupNames: Readonly<Record<number, string>> = {
  23: 'P-256',
  24: 'P-384',
  25: 'P-521',
  29: 'X25519',
  4588: 'X25519MLKEM768',
};
const keyShareExtension = 51;

/**
 * Starts a TCP proxy for the TLS server at `serverPort`. `group` returns what the server chose for the latest
 * connection.
 */
export async function startGroupRecorder(serverPort: number) {
  let group = 'no connection';
  const proxy = net.createServer((client) => {
    const server = net.connect(serverPort, '127.0.0.1');
    server.once('data', (serverHello: Buffer) => {
      group = groupOf(serverHello);
    });
    client.on('error', () => server.destroy());
    server.on('error', () => client.destroy());
    client.pipe(server).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return { port: (proxy.address() as AddressInfo).port, group: () => group };
}

/** Reads the record with a ServerHello (RFC 8446, section 4.1.3). */
function groupOf(record: Buffer): string {
  const end = 5 + record.readUInt16BE(3);
  // The headers of the record and of the message, the version and the random bytes come before the session
  // id.
  const sessionIdAt = 5 + 4 + 2 + 32;
  // The cipher suite, the compression method and the length of the extensions follow the session id.
  const extensionsAt = sessionIdAt + 1 + record[sessionIdAt]! + 2 + 1 + 2;
  for (let at = extensionsAt; at < end; at += 4 + record.readUInt16BE(at + 2)) {
    if (record.readUInt16BE(at) !== keyShareExtension) continue;
    const id = record.readUInt16BE(at + 4);
    return groupNames[id] ?? `number ${id}`;
  }
  return 'unknown, because the connection does not use TLS 1.3';
}
