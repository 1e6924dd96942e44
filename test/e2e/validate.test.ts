// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the tests need this syntax in plain strings
/** `rollcall validate` and the start of a real agent give the same verdict. */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { program } from '../launcher/command.ts';
import { Host } from '../launcher/host.ts';
import { freePort } from '../ports.ts';

let folder = '';
let httpPort = 0;
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'validate-'));
  chmodSync(folder, 0o755);
  httpPort = await freePort('127.0.0.1');
  write('etc/a.yaml', `bind_addr: 127.0.0.1\nports: {http: ${httpPort}, dns: 0, serf_lan: 0, server: 0}\n`);
});
afterEach(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(join(folder, name)), { recursive: true });
  writeFileSync(join(folder, name), text.replaceAll('FOLDER', folder));
  chmodSync(join(folder, name), mode);
}

function rollcall(...args: string[]) {
  const env = { ...process.env, SYSTEMD_UNIT_PATH: join(folder, 'units') };
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], {
    cwd: folder,
    env,
    encoding: 'utf8',
  });
  return { status, text: stdout + stderr };
}

const tls = 'tls: {internal_rpc: {ca_file: FOLDER/ca.pem, verify_outgoing: true}}';
const key = 'encrypt: MDEyMzQ1Njc4OWFiY2RlZg==';

test.each([
  [/has no effect on a client agent/, { 'etc/b.yaml': 'event_log: {max_age: 1h}' }],
  [/ca_file/, { 'etc/b.yaml': tls, 'ca.pem': 'not a certificate' }],
  [/this host does not have the address/, { 'etc/b.yaml': 'client_addr: 203.0.113.7\ntrust_network: true' }],
  [/meta.json is unreadable/, { 'data/meta.json': '{' }],
  [
    /gossip keyring .* is damaged/,
    { 'etc/b.yaml': key, 'data/local/gossip.keyring': '{', 'data/meta.json': meta() },
  ],
  [
    /correct node_id/,
    { 'etc/b.yaml': 'node_id: 22222222-2222-4222-8222-222222222222', 'data/meta.json': meta() },
  ],
])('both refuse with %s', (reason, files) => {
  for (const [name, text] of Object.entries(files)) write(name, text);
  const refusal = { status: 1, text: expect.stringMatching(reason) };
  expect(rollcall('validate', 'etc', '--data-dir', 'data')).toEqual(refusal);
  expect(rollcall('agent', '--config', 'etc', '--data-dir', 'data')).toEqual(refusal);
});

function meta(): string {
  return JSON.stringify({
    format: 8,
    nodeId: '11111111-1111-4111-8111-111111111111',
    clusterId: null,
    createdAt: '',
  });
}

test('the start, validate and reload accept notify on a client agent, and name a skipped file', async () => {
  write('etc/notify.yaml', 'notify: {receivers: [{name: ops, type: slack, url: "https://example.com/"}]}');
  write('etc/checks.conf', '');
  const warnings = /notify: has no effect.*checks.conf: warning: is skipped/s;
  const host = new Host('web', folder);
  const agent = host.start(['--config', `${folder}/etc`, '--data-dir', `${folder}/data`]);
  try {
    await expect.poll(host.log, { timeout: 30_000 }).toContain('started');
    expect(host.log()).toMatch(warnings);
    const acceptance = { status: 0, text: expect.stringMatching(warnings) };
    expect(rollcall('validate', 'etc', '--data-dir', 'data')).toEqual(acceptance);
    expect(rollcall('reload', '--http-addr', `127.0.0.1:${httpPort}`)).toEqual(acceptance);
    // The port belongs to the agent of another data directory.
    expect(rollcall('validate', 'etc', '--data-dir', 'other').text).toContain('the port is in use');
  } finally {
    await agent.kill();
  }
});

test.runIf(process.getuid?.() === 0).each([
  ['etc/b.yaml', 0o600, /b.yaml: error: cannot be read: permission denied/],
  ['etc', 0o700, /etc: error: cannot be read: permission denied/],
  ['name', 0o600, /node_name: .* cannot be read: permission denied for the user nobody/],
  ['ca.pem', 0o600, /ca_file .* permission denied for the user nobody/],
])('root finds that the user of the service cannot read %s', (name, mode, reason) => {
  const start = 'ExecStart=/usr/bin/rollcall agent --data-dir FOLDER/data --config FOLDER/etc';
  write('units/rollcall.service', `[Service]\nUser=nobody\nLoadCredential=key:FOLDER/key\n${start}`);
  write(
    'etc/b.yaml',
    `node_name: \${file:FOLDER/name}\nencrypt: \${file:/run/credentials/rollcall.service/key}\n${tls}`,
  );
  write('key', 'MDEyMzQ1Njc4OWFiY2RlZg==', 0o600);
  write('name', 'web-1');
  write('ca.pem', 'not a certificate');
  chmodSync(join(folder, name), mode);
  const { status, text } = rollcall('validate', 'etc');
  expect([status, text]).toEqual([1, expect.stringMatching(reason)]);
  expect(text).not.toContain('encrypt');
});

test('a data directory that the unit makes read-only is an error for a server, also with a further file', () => {
  const start = 'ExecStart=/usr/bin/rollcall agent --server --data-dir FOLDER/data --config FOLDER/etc';
  write('units/rollcall.service', `[Service]\nUser=${userInfo().username}\nProtectSystem=strict\n${start}`);
  write('new.yaml', 'node_name: s1');
  const refusal = { status: 1, text: expect.stringContaining('read-only for the service') };
  expect(rollcall('validate', 'etc', 'new.yaml')).toEqual(refusal);
  write('units/rollcall.service.d/data.conf', '[Service]\nReadWritePaths=-FOLDER');
  expect(rollcall('validate', 'etc', 'new.yaml').status).toBe(0);
});
