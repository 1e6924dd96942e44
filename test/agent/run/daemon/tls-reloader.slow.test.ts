import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { TlsConfig } from '../../../../agent/config/agent-config.ts';
import { createCa, issueCertificate } from '../../../../agent/link/enrollment/x509.ts';
import { TlsReloader } from '../../../../agent/run/daemon/tls-reloader.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rollcall-tls-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Writes the CA and certificate of a server. `instead` replaces the content of files. */
async function files(
  instead: Partial<Record<'ca' | 'cert' | 'key', string>> = {},
  name = 'server.dc1.rollcall',
): Promise<TlsConfig> {
  const ca = await createCa('CA', 10);
  const authority = { cert: new X509Certificate(ca.cert), key: createPrivateKey(ca.key) };
  const options = {
    commonName: 'x',
    days: 5,
    dnsNames: [name],
    ipAddresses: [],
    usages: ['server', 'client'] as const,
  };
  const own = await issueCertificate(authority, options);
  const texts = { ca: ca.cert, cert: own.cert, key: own.key, ...instead };
  for (const [name, text] of Object.entries(texts)) writeFileSync(join(folder, name), text);
  const rules = { verifyIncoming: true, verifyOutgoing: true, verifyServerHostname: true };
  return {
    caFile: join(folder, 'ca'),
    certFile: join(folder, 'cert'),
    keyFile: join(folder, 'key'),
    ...rules,
    caPath: '',
    minVersion: 'TLSv1.2',
    ciphers: '',
    domain: 'consul',
  };
}

/** Connects to itself and returns the received text. Rejects with the error of the connection. */
async function connectToItself(reloader: TlsReloader): Promise<string> {
  let onText: (text: string) => void = () => {};
  const received = new Promise<string>((resolve) => {
    onText = resolve;
  });
  const server = await reloader.network.listen({ host: '127.0.0.1', port: 0 }, (stream) => {
    stream.receive({
      onData: (bytes) => {
        onText(Buffer.from(bytes).toString());
        stream.end();
      },
      onDrain: () => {},
      onClose: () => {},
    });
  });
  const stream = await reloader.network.dial(server.address);
  stream.receive({ onData: () => {}, onDrain: () => {}, onClose: () => {} });
  stream.write(Buffer.from('hello'));
  const text = await received;
  stream.destroy();
  await server.close();
  return text;
}

test('connections use TLS only with certificates, and new certificates apply at once', async () => {
  const reloader = new TlsReloader();
  expect(await connectToItself(reloader)).toBe('hello');
  await reloader.use({ tls: await files(), https: null, datacenter: 'dc1' });
  expect(await connectToItself(reloader)).toBe('hello');
  await reloader.use({ tls: await files(), https: null, datacenter: 'dc1' });
  expect(await connectToItself(reloader)).toBe('hello');
  await reloader.use({ tls: null, https: null, datacenter: 'dc1' });
  expect(await connectToItself(reloader)).toBe('hello');
});

test('an invalid certificate, key or CA is an error, and the old ones stay in use', async () => {
  const reloader = new TlsReloader();
  await reloader.use({ tls: await files(), https: null, datacenter: 'dc1' });
  const invalid = [
    [async () => files({ key: (await createCa('other', 1)).key }), 'key_file', 'is not the key of'],
    [() => files({ cert: 'nonsense' }), 'cert_file', 'PEM'],
    [() => files({ ca: '' }), 'ca_file', 'PEM'],
    [async () => ({ ...(await files()), caFile: join(folder, 'nothing') }), 'ca_file', 'ENOENT'],
    [async () => files({ ca: (await createCa('old', -1)).cert }), 'ca_file', 'expired'],
  ] as const;
  for (const [make, key, message] of invalid) {
    const tls = await make();
    const using = reloader.use({ tls, https: null, datacenter: 'dc1' });
    await expect(using).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringContaining(`tls: ${key} `),
    });
    await expect(reloader.use({ tls, https: null, datacenter: 'dc1' })).rejects.toThrow(message);
  }
  expect(await connectToItself(reloader)).toBe('hello');
});

test('a server of another datacenter is rejected', async () => {
  const reloader = new TlsReloader();
  await reloader.use({ tls: await files(), https: null, datacenter: 'dc2' });
  await expect(connectToItself(reloader)).rejects.toThrow('server.dc2.rollcall');
});

test('the certificate of a Consul server is accepted', async () => {
  const reloader = new TlsReloader();
  await reloader.use({ tls: await files({}, 'server.dc1.consul'), https: null, datacenter: 'dc1' });
  expect(await connectToItself(reloader)).toBe('hello');
  await reloader.use({ tls: await files({}, 'client.dc1.consul'), https: null, datacenter: 'dc1' });
  await expect(connectToItself(reloader)).rejects.toThrow('server.dc1.rollcall');
});

test('ca_path, the TLS version and cipher suites are used', async () => {
  const reloader = new TlsReloader();
  const tls: TlsConfig = { ...(await files()), caFile: '', caPath: folder };
  const ciphers = 'TLS_AES_128_GCM_SHA256:ECDHE-ECDSA-AES128-GCM-SHA256';
  for (const minVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    await reloader.use({ tls: { ...tls, minVersion, ciphers }, https: null, datacenter: 'dc1' });
    expect(await connectToItself(reloader)).toBe('hello');
  }
  const empty = mkdtempSync(join(folder, 'empty-'));
  const using = reloader.use({ tls: { ...tls, caPath: empty }, https: null, datacenter: 'dc1' });
  await expect(using).rejects.toThrow(`tls: ca_path ${empty}: no file in it contains a certificate`);
});
