import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { loadConfig } from '../../../../agent/config/load.ts';
import { agentIdentity } from '../../../../agent/link/journal/agent-identity.ts';
import { hostPolicy } from '../../../../agent/local/applied/host-policy.ts';
import { resolveCheck } from '../../../../agent/local/applied/resolve-check.ts';

const root = mkdtempSync(`${tmpdir()}/host-policy-`);
afterAll(() => rmSync(root, { recursive: true }));

function write(name: string, text = 'value'): void {
  mkdirSync(dirname(`${root}/${name}`), { recursive: true });
  writeFileSync(`${root}/${name}`, text);
}

for (const name of [
  'app/token',
  'app-2/token',
  'data/enrollment/ca-key.pem',
  'etc/operator.token',
  'etc/app.token',
])
  write(name);
write('app/gossip.key', 'MDEyMzQ1Njc4OWFiY2RlZg==\n');
symlinkSync(`${root}/app-2/token`, `${root}/app/outside`);
symlinkSync(`${root}/data`, `${root}/app/data`);

async function configWith(allow: string) {
  write(
    'etc/a.yaml',
    `{bind_addr: 127.0.0.1, data_dir: ${root}/data, encrypt: "\${file:${root}/app/gossip.key}", applied_checks: {allow: [${allow}]}}`,
  );
  return (await loadConfig({ paths: [`${root}/etc`], flags: {} })).config!;
}

async function outcome(allow: string, name: string): Promise<string> {
  const config = await configWith(allow);
  const check = { id: 'a', http: 'http://shop/', interval: '1s', body: `\${file:${root}/${name}}` };
  const result = await resolveCheck(
    JSON.stringify(check),
    hostPolicy(() => config),
  );
  return 'reason' in result ? result.reason : result.secrets.join();
}

test.each(['app/token', 'app-2/token', 'etc/app.token'])('`file` opens %s', async (name) => {
  expect(await outcome('file', name)).toBe('value');
});

test.each([
  'data/enrollment/ca-key.pem',
  'app/data/enrollment/ca-key.pem',
  'app/gossip.key',
  'etc/a.yaml',
  'etc/operator.token',
])('no right opens %s', async (name) => {
  for (const allow of ['file', `"file:${root}"`]) expect(await outcome(allow, name)).toMatch(/own keys/);
});

test('a folder opens only its own files, and the servers learn only the right', async () => {
  const allow = `"file:${root}/app"`;
  expect(await outcome(allow, 'app/token')).toBe('value');
  for (const name of ['app-2/token', 'app/../app-2/token', 'app/outside'])
    expect(await outcome(`file, ${allow}`, name)).toMatch(/permits only files in/);
  expect(JSON.stringify(agentIdentity(await configWith(allow), 'id'))).toContain('"allow":["file"]');
});
