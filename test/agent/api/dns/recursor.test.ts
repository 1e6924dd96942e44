import { createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MessageReader, withLength } from '../../../../agent/api/dns/tcp-messages.ts';
import { closedPort, closeServers, dnsServer, udpServer } from '../../../checks/host/servers.ts';
import { DnsHarness } from './dns-harness.ts';

async function harness(...ports: number[]) {
  onTestFinished(closeServers);
  const dns = await DnsHarness.create();
  dns.configure({ recursors: ports.map((port) => ({ host: '127.0.0.1', port })) });
  return dns;
}

test('other domains are answered by the first name server that responds', async () => {
  const broken = await closedPort();
  const dns = await harness(broken, await dnsServer());
  expect(await dns.ask('web.test')).toMatchObject({ rcode: 'NOERROR', answers: ['web.test 60 A 192.0.2.7'] });
  expect((await dns.ask('9.9.9.9.in-addr.arpa', 'PTR')).rcode).toBe('NXDOMAIN');
  dns.configure({ recursors: [{ host: '127.0.0.1', port: broken }] });
  expect((await dns.ask('web.test')).rcode).toBe('SERVFAIL');
});

test('a response with another id is ignored, and the next name server is asked after the timeout', async () => {
  const forged = await udpServer((query) => {
    const response = Buffer.from(query);
    response.writeUInt16BE(0x8180, 2);
    response.writeUInt16BE(query.readUInt16BE(0) ^ 1, 0);
    return response;
  });
  // This server does not answer, because on a busy machine no answer is sure to come before the short
  // timeout.
  const askNext = vi.fn(() => null);
  const dns = await harness(forged, await dnsServer(askNext));
  dns.configure({ dns: { ...dns.config.dns, recursorTimeoutMs: 50 } });
  expect((await dns.ask('web.test')).rcode).toBe('SERVFAIL');
  await expect.poll(() => askNext.mock.calls).toEqual([['web.test A']]);
});

test('a response that has only a header is passed on', async () => {
  const refusing = await udpServer((query) => {
    const response = Buffer.from(query.subarray(0, 12));
    response.writeUInt32BE(0x81850000, 2);
    return response;
  });
  const dns = await harness(refusing);
  expect((await dns.ask('web.test')).rcode).toBe('REFUSED');
  expect(dns.bugs).toEqual([]);
});

test('an instance whose address is a host name has the addresses of this name', async () => {
  const dns = await harness(await dnsServer());
  dns.node('ext', '10.0.0.1', { name: 'shop', address: 'web.test' });
  expect([...(await dns.ask('shop.service.consul')).answers].sort()).toEqual([
    'shop.service.consul 0 CNAME web.test',
    'web.test 0 A 192.0.2.7',
  ]);
});

test('queries over TCP are forwarded over TCP', async () => {
  const server = createServer((socket) => {
    const reader = new MessageReader();
    socket.on('data', (chunk: Buffer) => {
      for (const query of reader.add(chunk)) {
        query.writeUInt16BE(0x8183, 2);
        socket.write(withLength(query));
      }
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as { port: number };
  const dns = await harness(port);
  expect((await dns.ask('web.test', 'A', { transport: 'tcp' })).rcode).toBe('NXDOMAIN');
});
