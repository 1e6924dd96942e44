/** The HTTP API over TLS, and the commands that use it. */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import tls from 'node:tls';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import type { HttpsCertificates } from '../../../../agent/config/https-certificates.ts';
import { freePort } from '../../../ports.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../../cli/harness.ts';
import { startApi } from './harness.ts';

const folder = fileURLToPath(new URL('../../../fixtures/tls/', import.meta.url));
const file = (name: string) => join(folder, name);
const pem = (name: string) => readFileSync(file(name), 'utf8');
/** `good` is for 127.0.0.1, `other` for other.test. */
const certificates = (name: string): HttpsCertificates => ({
  ca: pem('ca.pem'),
  cert: pem(`${name}.pem`),
  key: pem(`${name}-key.pem`),
});
const clientFiles = ['--client-cert', file('other.pem'), '--client-key', file('other-key.pem')];

async function startHttps(verifyIncoming = false, current = () => certificates('good')) {
  let known = current();
  const api = await startApi({}, undefined, {
    https: { certificates: () => known, verifyIncoming },
  });
  return {
    port: api.http.address.port,
    renew: () => {
      known = current();
    },
  };
}

test('commands connect over HTTPS if they know the CA', async () => {
  const { port } = await startHttps();
  const address = `https://127.0.0.1:${port}`;
  const byOption = await rollcall(['members', '--http-addr', address, '--ca-file', file('ca.pem')]);
  expect(byOption).toMatchObject({ code: 0, error: '', out: expect.stringContaining('client1') });
  const variables = { HTTP_ADDR: `127.0.0.1:${port}`, HTTP_SSL: 'true', CACERT: file('ca.pem') };
  for (const prefix of ['ROLLCALL', 'CONSUL']) {
    const env = Object.entries(variables).map(([name, value]) => [`${prefix}_${name}`, value]);
    expect((await rollcall(['members'], Object.fromEntries(env))).code).toBe(0);
  }
  const unverified = { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_SSL_VERIFY: 'false' };
  expect((await rollcall(['members'], unverified)).code).toBe(0);
});

test('--tls-server-name may be an IP address, which the certificate must contain', async () => {
  const { port } = await startHttps();
  const command = ['members', '--http-addr', `https://127.0.0.1:${port}`, '--ca-file', file('ca.pem')];
  expect((await rollcall([...command, '--tls-server-name', '::1'])).code).toBe(0);
  const refused = await rollcall(command, { CONSUL_TLS_SERVER_NAME: '192.0.2.1' });
  expect(refused.error).toContain("192.0.2.1 is not in the cert's list");
});

test('a request that offers another protocol than WebSocket is answered', async () => {
  const { port } = await startHttps();
  const socket = tls.connect({ host: '127.0.0.1', port, ca: pem('ca.pem') });
  socket.write(
    'GET /v1/agent/members HTTP/1.1\r\nHost: localhost\r\nUpgrade: h2c\r\nConnection: Upgrade, close\r\n\r\n',
  );
  expect(await text(socket)).toMatch(/^HTTP\/1\.1 200 .*client1/s);
});

test('a certificate of an unknown CA: the message names the option for its file', async () => {
  const { port } = await startHttps();
  const { code, error } = await rollcall(['members', '--http-addr', `https://127.0.0.1:${port}`]);
  expect(code).toBe(1);
  expect(error).toBe(
    `rollcall: cannot connect to the agent at https://127.0.0.1:${port} (its certificate is not signed by an authority that this host trusts): name the CA certificate of the agent with --ca-file or ROLLCALL_CACERT\n`,
  );
});

test('http on the HTTPS port and https on the HTTP port: the messages name the mistake', async () => {
  const { port } = await startHttps();
  const plain = await rollcall(['members', '--http-addr', `http://127.0.0.1:${port}`]);
  expect(plain).toMatchObject({
    code: 1,
    error: 'rollcall: this port needs HTTPS: use https:// in the address\n',
  });
  const { http } = await startApi();
  const secure = await rollcall(['members', '--http-addr', `https://127.0.0.1:${http.address.port}`]);
  expect(secure.error).toContain('(this port has no TLS): use http:// in the address');
});

test('with verify_incoming, only clients with a certificate of the CA are served', async () => {
  const { port } = await startHttps(true);
  const command = ['members', '--http-addr', `https://127.0.0.1:${port}`, '--ca-file', file('ca.pem')];
  expect((await rollcall([...command, ...clientFiles])).code).toBe(0);
  const refused = await rollcall(command);
  expect(refused).toMatchObject({
    code: 1,
    error: expect.stringContaining('set --client-cert and --client-key'),
  });
});

/** Subject of the certificate that a new connection gets. */
function certificateOf(port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = tls.connect({ host: '127.0.0.1', port, rejectUnauthorized: false }, () => {
      resolve(socket.getPeerX509Certificate()?.subjectAltName ?? '');
      socket.destroy();
    });
    socket.once('error', reject);
  });
}

test('an agent serves HTTPS, and a reload uses the renewed certificate without a restart', async () => {
  const agent = new AgentHarness();
  const port = await freePort();
  const use = (name: string) => {
    copyFileSync(file(`${name}.pem`), join(agent.folder, 'own.pem'));
    copyFileSync(file(`${name}-key.pem`), join(agent.folder, 'own-key.pem'));
  };
  use('other');
  agent.write(
    `ports: {https: ${port}}\ntls: {https: {cert_file: ${agent.folder}/own.pem, key_file: ${agent.folder}/own-key.pem}}\n`,
  );
  await agent.start();
  expect(await certificateOf(port)).toContain('other.test');
  use('good');
  await agent.agent.reload();
  expect(await certificateOf(port)).toContain('good.test');
});
