/** Servers that refuse TLS or misbehave. `test/interop/starttls.test.ts` has real ones that accept it. */
import { TLSSocket } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../../checks/host/dns/lookup.ts';
import { hostDialer } from '../../../../checks/host/network/dialer.ts';
import type { SpecOf, StarttlsProtocol } from '../../../../proto/schema/definitions.ts';
import { define } from '../../fakes.ts';
import { certificate, closeServers, tcpServer, trustTestCa } from '../servers.ts';

afterAll(closeServers);

function dial(port: number, starttls: StarttlsProtocol, timeoutMs = 30_000) {
  const target = { host: 'localhost', port };
  return hostDialer(hostLookup()).tcp({
    target,
    tls: trustTestCa,
    starttls,
    timeoutMs,
    needsCertificate: true,
  });
}

const bytes = (hex: string) => Buffer.from(hex, 'hex').toString('latin1');

test.each<[StarttlsProtocol, string, string]>([
  ['smtp', 'the server answered "554 go away"', '554 go away\r\n'],
  ['smtp', 'the server answered "454 no TLS"', '220 hi\r\n250-a\r\n250 b\r\n454 no TLS\r\n'],
  ['smtp', 'the server answered "421 busy"', '220-hi\r\n421 busy\r\n'],
  ['smtp', 'the server answered "SSH-2.0-?"', 'SSH-2.0-\x1b\r\n'],
  ['smtp', 'the server closed the connection', '220 hi\r\n'],
  ['smtp', 'the response is longer than 64 KiB', '220-hi\r\n'.repeat(30_000)],
  ['imap', 'the server answered "a BAD no TLS"', '* OK hi\r\n* CAPABILITY x\r\na BAD no TLS\r\n'],
  ['pop3', 'the server answered "-ERR no TLS"', '+OK hi\r\n-ERR no TLS\r\n'],
  ['ftp', 'the server answered "530 log in"', '220-hi\r\n welcome\r\n220 \r\n530 log in\r\n'],
  ['ldap', 'the server refused TLS with the result code 2', bytes('300c02010178070a010204000400')],
  ['ldap', 'the server answered in another protocol', '220 hi\r\n'],
  ['postgres', 'the server does not offer TLS', 'N'],
])('%s: %s', async (protocol, message, sent) => {
  const port = await tcpServer((socket) => socket.resume().end(sent, 'latin1'));
  await expect(dial(port, protocol)).rejects.toThrow(`STARTTLS (${protocol}): ${message}`);
});

test('a server that waits for the handshake causes a timeout', async () => {
  await expect(dial(await tcpServer(), 'imap', 1_000)).rejects.toMatchObject({
    code: 'ETIMEDOUT',
    message: 'STARTTLS (imap): no response before the timeout',
  });
});

test('an LDAP response with lengths in the long form is accepted', async () => {
  const port = await tcpServer((socket) =>
    socket.once('data', () => {
      socket.write(Buffer.from('3084000000100201017884000000070a010004000400', 'hex'));
      new TLSSocket(socket, { isServer: true, ...certificate('good') }).on('error', () => {});
    }),
  );
  expect((await dial(port, 'ldap')).certificate).toMatchObject({ subject: 'localhost' });
});

test('the protocol sets the default port', () => {
  const portOf = (keys: object) => (define({ interval: '1h', ...keys }).spec as SpecOf<'tls'>).target.port;
  expect(
    [{ tls: 'a' }, { tls: 'a', starttls: 'imap' }, { tls: 'a:587', starttls: 'smtp' }].map(portOf),
  ).toEqual([443, 143, 587]);
});
