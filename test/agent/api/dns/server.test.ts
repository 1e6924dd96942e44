import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, type Socket, Server as TcpServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { DnsContext } from '../../../../agent/api/dns/responder.ts';
import { startDns } from '../../../../agent/api/dns/server.ts';
import { withLength } from '../../../../agent/api/dns/tcp-messages.ts';
import { freePort } from '../../../ports.ts';
import { DnsHarness, encodeQuery, readResponse } from './dns-harness.ts';

async function listen(host = '127.0.0.1') {
  const dns = await DnsHarness.create();
  dns.node('web-1', '10.0.0.1');
  const refusals: string[] = [];
  const running = await startDns(dns.context, { host, port: await freePort() }, (_, text) =>
    refusals.push(text),
  );
  onTestFinished(() => running.stop());
  return { dns, refusals, ...running.address };
}

async function connected(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  return socket;
}

test.each(['127.0.0.1', '::1'])('the server answers over UDP on %s', async (host) => {
  const { port } = await listen(host);
  const socket = createSocket(host === '::1' ? 'udp6' : 'udp4');
  onTestFinished(() => void socket.close());
  socket.send('noise', port, host);
  socket.send(encodeQuery('web-1.node.consul'), port, host);
  const [response] = await once(socket, 'message');
  expect(readResponse(response).answers).toEqual(['web-1.node.consul 0 A 10.0.0.1']);
});

test('queries over TCP are answered in order, also in small pieces', async () => {
  const { port } = await listen();
  const socket = await connected(port);
  const queries = [withLength(encodeQuery('web-1.node.consul')), withLength(encodeQuery('x.node.consul'))];
  for (const byte of Buffer.concat(queries)) socket.write(Buffer.from([byte]));
  let bytes = Buffer.alloc(0);
  const codes: string[] = [];
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length > 2 && bytes.length >= 2 + bytes.readUInt16BE(0)) {
      const end = 2 + bytes.readUInt16BE(0);
      codes.push(readResponse(bytes.subarray(2, end)).rcode);
      bytes = bytes.subarray(end);
    }
    if (codes.length === 2) break;
  }
  expect(codes).toEqual(['NOERROR', 'NXDOMAIN']);
});

test('a client that sends something else than DNS is disconnected', async () => {
  const { port } = await listen();
  const socket = await connected(port);
  socket.write('GET / HTTP/1.1\r\n\r\n');
  await once(socket, 'close');
});

test('the oldest of too many TCP connections is closed', async () => {
  const { port, refusals } = await listen();
  const first = await connected(port);
  const closed = once(first, 'close');
  for (let i = 0; i < 384; i++) await connected(port);
  await closed;
  expect(refusals).toEqual([expect.stringContaining('on the DNS port: its address has 384 connections')]);
});

test('a port in use is an error', async () => {
  const { dns, port, host } = await listen();
  await expect(startDns(dns.context, { host, port })).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test('with port 0, another port is chosen if the first is in use for TCP', async () => {
  const { listen } = TcpServer.prototype;
  const other = new TcpServer();
  const spy = vi.spyOn(TcpServer.prototype, 'listen').mockImplementationOnce(function (this: TcpServer, at) {
    other.on('listening', () => listen.call(this, at));
    listen.call(
      other.on('error', () => listen.call(this, at)),
      at,
    );
    return this;
  });
  onTestFinished(() => {
    spy.mockRestore();
    other.close();
  });
  const context = { config: () => ({}) } as DnsContext;
  const running = await startDns(context, { host: '127.0.0.1', port: 0 });
  await running.stop();
  expect(spy.mock.calls.length).toBeGreaterThan(1);
});
