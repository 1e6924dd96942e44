/** What an operator reads when a definition does not fit the server. The servers are real. */
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { httpCheck } from '../../../checks/types/http.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { define } from '../fakes.ts';
import { closeServers, httpServer, httpsServer } from '../host/servers.ts';
import { context } from '../real-host.ts';

const check = httpCheck(hostHttp(hostLookup()), new VirtualClock());
afterAll(closeServers);

async function outputOf(url: string): Promise<string> {
  const spec = define({ http: url, interval: '10s' }).spec as SpecOf<'http'>;
  return (await check.run(spec, context())).output;
}

test('https on a port without TLS says to use http', async () => {
  const port = await httpServer((_request, response) => void response.end());
  expect(await outputOf(`https://127.0.0.1:${port}/`)).toContain(
    'server gave HTTP response to HTTPS client (the port has no TLS: use http://)',
  );
});

test('http on a port with TLS says to use https', async () => {
  const port = await httpsServer('good', (_request, response) => void response.end());
  expect(await outputOf(`http://127.0.0.1:${port}/`)).toMatch(
    /EOF \(.*if the port has TLS, use https:\/\/\)/,
  );
});

test('a certificate of an unknown CA names the key tls_ca_file', async () => {
  const port = await httpsServer('good', (_request, response) => void response.end());
  expect(await outputOf(`https://127.0.0.1:${port}/`)).toMatch(/certificate.*\(set tls_ca_file to/);
});
