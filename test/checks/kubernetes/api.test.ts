/** The client of the Kubernetes API and its kubeconfig, over real TLS connections. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { kubernetesCheck } from '../../../checks/types/kubernetes.ts';
import { HttpServer } from '../../http/server.ts';
import { certificate, closeServers, listening, trustTestCa } from '../host/servers.ts';
import { context } from '../real-host.ts';
import { frameAt, specOf } from './recording.ts';

afterEach(closeServers);

const files = { ...certificate('good'), ca: readFileSync(trustTestCa.caFile), token: 'secret\n' };
const inline = (name: keyof typeof files) => Buffer.from(files[name]).toString('base64');
const { objects, wallMs } = frameAt(3);

/** Serves the recorded objects in compressed pages of 20, below a path. */
const serveLists: RequestListener = ({ url, headers, socket }, response) => {
  const hasCertificate = (socket as TLSSocket).getPeerX509Certificate() !== undefined;
  if (headers.authorization !== 'Bearer secret' && !hasCertificate) return void response.writeHead(401).end();
  const { pathname, searchParams } = new URL(url!, 'https://api');
  const all = objects.filter(
    ({ kind }) => pathname.startsWith('/k8s/api') && pathname.endsWith(`/${kind.toLowerCase()}s`),
  );
  const end = Number(searchParams.get('continue')) + 20;
  response.writeHead(200, { 'content-encoding': 'gzip', date: new Date(wallMs).toUTCString() });
  response.end(
    gzipSync(
      JSON.stringify({
        items: all.slice(end - 20, end),
        metadata: { continue: end < all.length ? `${end}` : '' },
      }),
    ),
  );
};

async function run(cluster: object, user: object, handler = serveLists, timeoutMs = 60_000) {
  const tls = { ...certificate('good'), requestCert: true, rejectUnauthorized: false };
  const port = await listening(new HttpServer({ raw: handler }, tls).listener);
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-kubeconfig-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = stringify({
    'current-context': 'b',
    contexts: ['a', 'b'].map((name) => ({ name, context: { cluster: name, user: name } })),
    clusters: [{ name: 'b', cluster: { server: `https://127.0.0.1:${port}/k8s/`, ...cluster } }],
    users: [{ name: 'b', user }],
  });
  for (const [name, text] of Object.entries({ ...files, config })) writeFileSync(join(folder, name), text);
  return kubernetesCheck(realCheckHost('test')).run(
    specOf({ kubeconfig: join(folder, 'config') }),
    context({ timeoutMs }),
  );
}

const trusted = { 'certificate-authority': 'ca' };

test.each([
  [
    'inline certificates',
    { 'certificate-authority-data': inline('ca') },
    { 'client-certificate-data': inline('cert'), 'client-key-data': inline('key') },
  ],
  ['relative files', trusted, { 'client-certificate': 'cert', 'client-key': './key' }],
  ['a token', { 'insecure-skip-tls-verify': true }, { token: 'secret' }],
  ['a token file', trusted, { tokenFile: 'token' }],
])('a kubeconfig with %s reads all pages, at the time of the API server', async (_, cluster, user) => {
  const { output, items } = await run(cluster, user);
  expect(output).toBe('Watching 2 nodes and 44 workloads');
  expect(items).toContainEqual(expect.objectContaining({ name: 'node/node-4', isInconclusive: true }));
});

test.each([
  ['invalid or has expired (HTTP 401)', trusted, { token: 'old' }],
  ['failed to verify certificate', {}, {}],
  ['wrong.example', { ...trusted, 'tls-server-name': 'wrong.example' }, {}],
  ['config: a user with "exec" is not supported', trusted, { exec: { command: 'aws' } }],
  ['config: "server" must be a URL', { server: 'cluster' }, {}],
])('a wrong kubeconfig is critical: %s', async (text, cluster, user) => {
  expect(await run(cluster, user)).toEqual({ status: 'critical', output: expect.stringContaining(text) });
});

test.each<[string, RequestListener, number?]>([
  [
    'cannot list pods (HTTP 403)',
    (_, response) => response.writeHead(403).end('{"message":"cannot list pods"}'),
  ],
  ['is not a list', (_, response) => response.end('<html>Log in</html>')],
  ['no complete answer', () => {}, 100],
  [
    'no complete answer',
    (_, response) => response.writeHead(200, { 'content-encoding': 'gzip' }).flushHeaders(),
    100,
  ],
])('a wrong answer is critical: %s', async (text, handler, timeoutMs) => {
  expect(await run(trusted, {}, handler, timeoutMs)).toEqual({
    status: 'critical',
    output: expect.stringContaining(text),
  });
});
