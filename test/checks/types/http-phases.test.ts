/** The phases of `http` checks. The servers move a clock of the test, so that no test depends on real time. */
import { afterAll, expect, test } from 'vitest';
import { hostLookup, type Lookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { measuredValues } from '../../../checks/measured-values.ts';
import { httpCheck } from '../../../checks/types/http.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { closedPort, closeServers, httpServer, httpsServer } from '../host/servers.ts';
import { context } from '../real-host.ts';

let nowMs = 0;
const realLookup = hostLookup();
const lookup: Lookup = (...args) => {
  nowMs += 10;
  return realLookup(...args);
};
const checkType = httpCheck(hostHttp(lookup), { nowMs: () => nowMs, wallMs: Date.now });
afterAll(closeServers);

const respond: Parameters<typeof httpServer>[0] = (request, response) => {
  nowMs += 200;
  if (request.url === '/moved') response.writeHead(302, { Location: '/' }).end();
  else if (request.url === '/dropped') request.socket.destroy();
  else response.end('fine');
};
const plain = httpServer(respond);

async function valuesOf(url: string, keys: object = {}) {
  const spec = define({ http: url, interval: '10s', ...keys }).spec as SpecOf<'http'>;
  const values = measuredValues(await checkType.run(spec, context()), Date.now());
  return Object.fromEntries(values.map(({ name, value }) => [name, value]));
}

test.each([
  ['/', { lookup: 0.01, connect: 0, first_byte: 0.2, transfer: 0 }],
  ['/moved', { lookup: 0.02, connect: 0, first_byte: 0.4, transfer: 0 }],
  ['/dropped', { lookup: 0.01, connect: 0, first_byte: 0.2 }],
])('the phases of %s', async (path, values) => {
  expect(await valuesOf(`http://127.0.0.1:${await plain}${path}`)).toEqual(values);
});

test('a refused connection has only the phases that have begun', async () => {
  expect(await valuesOf(`http://127.0.0.1:${await closedPort()}/`)).toEqual({ lookup: 0.01, connect: 0 });
});

test('with a proxy, only the name of the proxy is looked up', async () => {
  const values = await valuesOf('http://shop.invalid/', { proxy: `http://127.0.0.1:${await plain}` });
  expect(values).toEqual({ lookup: 0.01, connect: 0, first_byte: 0.2, transfer: 0 });
});

test('https adds the handshake and the days of the certificate', async () => {
  const values = await valuesOf(`https://127.0.0.1:${await httpsServer('good', respond)}/`, {
    tls_skip_verify: true,
  });
  expect(values).toEqual({
    lookup: 0.01,
    connect: 0,
    tls: 0,
    first_byte: 0.2,
    transfer: 0,
    days: expect.any(Number),
  });
  expect(values.days).toBeGreaterThan(0);
});
