/** Each check names its cause, and an older agent's output of the same failure means the same. The servers are real. */
import { afterAll, expect, test } from 'vitest';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import { factsOfCause } from '../../../proto/schema/check-cause-kinds.ts';
import { resultCauseOf } from '../../../server/state/upgrade/result-causes.ts';
import { define } from '../fakes.ts';
import { closedPort, closeServers, dnsServer, httpServer, httpsServer, tcpServer } from '../host/servers.ts';
import { context, realSandbox } from '../real-host.ts';

const types = checkTypes({ ...realCheckHost('causes'), sandbox: realSandbox().sandbox } as CheckHost);
afterAll(closeServers);

async function run(keys: object, timeoutMs = 60_000) {
  const { spec } = define({ interval: '10s', ...keys });
  return (await types.load(spec.type)).run(spec, context({ timeoutMs }));
}

const at = async (port: Promise<number>) => `127.0.0.1:${await port}`;
const untrusted = () => at(httpsServer('good', (_, response) => void response.end()));
const answering = async (status: number, body = '') =>
  `http://${await at(httpServer((_, response) => void response.writeHead(status).end(body)))}/`;
const slow = { latency: { critical: '1us' } };

test.each<[string, string, () => Promise<object>, number?]>([
  ['a closed port', 'connection-failed', async () => ({ tcp: await at(closedPort()) })],
  ['a silent website', 'no-answer', async () => ({ http: `http://${await at(tcpServer())}/` }), 100],
  ['an error page', 'wrong-answer', async () => ({ http: await answering(502) })],
  ['a wrong page', 'wrong-answer', async () => ({ http: await answering(200), assert: { body: 'shop' } })],
  ['a slow page', 'poor-answer', async () => ({ http: await answering(200), assert: slow })],
  ['a slow error page', 'wrong-answer', async () => ({ http: await answering(500), assert: slow })],
  [
    'a website with an unknown CA',
    'connection-failed',
    async () => ({ http: `https://${await untrusted()}/` }),
  ],
  ['a certificate of an unknown CA', 'certificate', async () => ({ tls: await untrusted() })],
  ['a closed port for TLS', 'connection-failed', async () => ({ tls: await at(closedPort()) })],
  [
    'a port with an unknown CA',
    'connection-failed',
    async () => ({ tcp: await untrusted(), tcp_use_tls: true }),
  ],
  [
    'a port with a missing CA file',
    'connection-failed',
    async () => ({ tcp: await untrusted(), tcp_use_tls: true, tls_ca_file: '/no/such/file' }),
  ],
  ['an empty CA file', 'certificate', async () => ({ tls: await untrusted(), tls_ca_file: '/dev/null' })],
  [
    'a closed port for SNMP',
    'poor-answer',
    async () => ({ snmp: await at(closedPort()), snmp_community: 'public', snmp_oid: '1.3.6.1.2.1.1.3.0' }),
  ],
  ['a closed port for gRPC', 'connection-failed', async () => ({ grpc: await at(closedPort()) })],
  ['a closed port for HTTP/2', 'connection-failed', async () => ({ h2ping: await at(closedPort()) })],
  [
    'an unknown name',
    'name-not-found',
    async () => ({ dns: 'gone.test', dns_server: await at(dnsServer()) }),
  ],
  [
    'another record',
    'poor-answer',
    async () => ({ dns: 'web.test', dns_server: await at(dnsServer()), dns_expect: ['192.0.2.8'] }),
  ],
  ['a missing program', 'not-started', async () => ({ args: ['/no/such/program'] })],
  ['a missing file', 'other', async () => ({ file_age: '/no/such/file', critical: '1h' })],
])('%s is %s', async (_, kind, keysOf, timeoutMs) => {
  const { resultCause, output } = await run(await keysOf(), timeoutMs);
  expect(resultCause?.kind).toBe(kind);
  expect(factsOfCause(resultCauseOf({ node: 'web', output }, {}))).toEqual(factsOfCause(resultCause));
});

test('a script that prints a network error has no cause of ours', async () => {
  const { resultCause } = await run({
    args: ['/bin/sh', '-c', 'echo dial tcp shop:80: i/o timeout; exit 2'],
  });
  expect(resultCause).toEqual({ kind: 'other' });
});

test.each([
  ['91', '95', true],
  ['"lag 9 s"', '"lag 2 min"', true],
  ['"DEGRADED"', '"SYNCING"', false],
])('whether the JSON values %s and %s are the same finding: %s', async (first, second, isSame) => {
  const findingsOf = async (value: string) => {
    const assert = { json: { '$.state': 'UP' } };
    return (
      await run({ http: await answering(200, `{"state":${value}}`), assert })
    ).resultCause?.findings?.join();
  };
  expect((await findingsOf(first)) === (await findingsOf(second))).toBe(isSame);
});
