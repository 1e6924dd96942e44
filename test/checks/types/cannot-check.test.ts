/** Which results say that this agent could not check, and which say that the other side has failed. */

import { once } from 'node:events';
import net from 'node:net';
import tls from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostResolver } from '../../../checks/host/dns/resolver.ts';
import { certificateOf } from '../../../checks/host/network/certificates.ts';
import { hostDialer } from '../../../checks/host/network/dialer.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { hostHttp2 } from '../../../checks/host/network/http2.ts';
import { networkError } from '../../../checks/host/network/network-error.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { LightAbortController } from '../../../proto/runtime/tasks/light-abort.ts';
import { skipWithOneLoopbackAddress } from '../../linux.ts';
import { define } from '../fakes.ts';
import { closedPort, closeServers, httpsServer, rawServer, tcpServer, trustTestCa } from '../host/servers.ts';
import { context, realSandbox } from '../real-host.ts';

const lookup = hostLookup();
const [open, closed] = [`127.0.0.1:${await tcpServer()}`, `127.0.0.1:${await closedPort()}`];
afterAll(closeServers);

async function run(keys: object) {
  const host: Partial<CheckHost> = {
    clock: hostClock({ keepAlive: true }),
    sandbox: realSandbox().sandbox,
    dialer: hostDialer(lookup),
    http: hostHttp(lookup),
    http2: hostHttp2(lookup),
    resolver: hostResolver(),
  };
  const { spec } = define({ interval: '10s', ...keys });
  const type = await checkTypes(host as CheckHost).load(spec.type);
  const { status, cannotCheck = false } = await type.run(spec, context());
  return { status, cannotCheck };
}

// The kernel sends nothing to these addresses: a socket needs a permission for a broadcast, and TCP has no
// multicast.
const broadcast = '127.255.255.255';
const multicast = '224.0.0.1';

test.each([
  { http: `https://${open}/`, tls_ca_file: '/nonexistent/ca.pem' },
  { tls: open, tls_ca_file: '/dev/null' },
  { grpc: open, grpc_use_tls: true, tls_ca_file: '/nonexistent/ca.pem' },
  { h2ping: open, tls_ca_file: '/' },
  { args: ['/nonexistent/plugin'] },
  { args: ['sh', '-c', 'no-such-program'] },
  { args: ['sh', '-c', 'echo "PING UNKNOWN - no socket"; exit 3'] },
])('%j could not check', async (keys) => {
  expect(await run(keys)).toEqual({ status: 'critical', cannotCheck: true });
});

test.for([
  { tcp: `${multicast}:80` },
  { http: `http://${multicast}/` },
  { udp: `${broadcast}:9` },
  { dns: 'example.test', dns_server: `${broadcast}:53` },
])('%j could not send', async (keys, t) => {
  await skipWithOneLoopbackAddress(t);
  expect(await run(keys)).toEqual({ status: 'critical', cannotCheck: true });
});

test.each([
  { http: `http://${closed}/` },
  { tcp: closed },
  { udp: closed },
  { grpc: closed },
  { dns: 'example.test', dns_server: closed },
  { args: ['sh', '-c', 'exit 2'] },
  { args: ['sh', '-c', 'echo "check_ping: Invalid hostname/address - gone.invalid"; echo Usage:; exit 3'] },
  { args: ['sh', '-c', 'echo inactive; exit 3'] },
])('%j has failed', async (keys) => {
  expect(await run(keys)).toEqual({ status: 'critical', cannotCheck: false });
});

test('of two addresses, the one that this host could try decides', async (t) => {
  await skipWithOneLoopbackAddress(t);
  const errorOf = (host: string, port: number) =>
    new Promise((resolve) => net.connect({ host, port }).once('error', resolve));
  const errors = [await errorOf(multicast, 80), await errorOf('127.0.0.1', await closedPort())];
  expect(networkError(new AggregateError(errors), 'tcp', 'both')).toMatchObject({
    code: 'ECONNREFUSED',
    isLocal: false,
  });
});

test('407 is a fault of this host only if it comes from its proxy', async () => {
  const url = `http://127.0.0.1:${await rawServer('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n')}`;
  expect(await run({ http: 'http://shop.test/', proxy: url })).toEqual({
    status: 'critical',
    cannotCheck: true,
  });
  expect(await run({ http: url })).toEqual({ status: 'critical', cannotCheck: false });
});

test('a CA file that is gone after the handshake is a fault of this host', async () => {
  const port = await httpsServer('good', () => {});
  const socket = tls.connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const settings = { ...trustTestCa, caFile: '/nonexistent/ca.pem' };
  const reading = certificateOf(socket, settings, new LightAbortController().signal);
  await expect(reading.finally(() => socket.destroy())).rejects.toMatchObject({
    code: 'ENOENT',
    isLocal: true,
  });
});
