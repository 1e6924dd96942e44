// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references have this form
import { expect, test, vi } from 'vitest';
import { rightsFor } from '../../../../agent/local/applied/address-rules.ts';
import { admit } from '../../../../agent/local/applied/admit.ts';
import { parseAppliedDefinition } from '../../../../proto/schema/definitions/applied.ts';

function parsed(keys: object) {
  const result = parseAppliedDefinition('fleet_checks', { id: 'c', interval: '1m', ...keys });
  if (!result.ok) throw new Error(JSON.stringify(result.errors));
  return result.definition;
}

const specOf = async (check: Parameters<typeof admit>[0], allow: string[] = []) =>
  (await admit(check, { enabled: true, allow })).spec;

test.each([
  [{ args: ['/bin/true'] }, 'programs'],
  [{ ScriptArgs: ['/bin/true'] }, 'programs'],
  [{ docker_container_id: 'db', args: ['true'] }, 'docker'],
  [{ container: 'db' }, 'containers'],
  [{ container: '*' }, 'containers'],
  [{ kubernetes: '*' }, 'key_files'],
  [{ http: 'https://example.com', tls_ca_file: '/etc/ca.pem' }, 'key_files'],
  [{ grpc: 'db:1', grpc_use_tls: true, tls_cert_file: '/etc/cert.pem' }, 'key_files'],
  [{ http: 'https://example.com', body: `\${file:${import.meta.filename}}` }, 'file'],
  [{ http: 'https://example.com', header: { Token: ['${env:HOME}'] } }, 'env'],
])('%j runs only with the right %s, whatever the servers say', async (keys, right) => {
  const check = { ...parsed(keys), rights: [] };
  const others = ['programs', 'docker', 'containers', 'key_files', 'file', 'env'].filter(
    (each) => each !== right,
  );
  expect(await specOf(check, others)).toMatchObject({
    type: 'refused',
    reason: expect.stringContaining(`allow: [${right}]`),
  });
  expect((await specOf(check, [right])).type).not.toBe('refused');
});

test('the right to references does not admit a source that is another kind of check than its definition', async () => {
  const source = JSON.stringify({ id: 'c', interval: '1m', args: ['/bin/true', '${env:HOME}'] });
  const spec = await specOf({ ...parsed({ tcp: 'db:1' }), source }, ['env']);
  expect(spec).toMatchObject({ type: 'refused', reason: expect.stringContaining('[programs]') });
});

test('a reference may stand for a whole URL, and a refusal does not show its value', async () => {
  const check = parsed({ http: '${env:ROLLCALL_TEST_URL}' });
  expect(await specOf(check, ['env'])).toMatchObject({ reason: expect.stringContaining('is not set') });
  vi.stubEnv('ROLLCALL_TEST_URL', 'https://example.com/');
  expect(await specOf(check, ['env'])).toMatchObject({
    url: 'https://example.com/',
    applied: { secrets: ['https://example.com/'] },
  });
  vi.stubEnv('ROLLCALL_TEST_URL', 'no address');
  const invalid = await specOf(parsed({ tcp: '${env:ROLLCALL_TEST_URL}' }), ['env']);
  vi.unstubAllEnvs();
  expect(invalid.type).toBe('refused');
  expect(JSON.stringify(invalid)).not.toContain('no address');
});

test('a fleet check affects discovery only if it says so, and a refused one never', async () => {
  const affects = async (keys: object) =>
    (await admit(parsed(keys), { enabled: true, allow: [] })).affectsDiscovery;
  expect(await affects({ disk: '/' })).toBe(false);
  expect(await affects({ disk: '/', affects_discovery: true })).toBe(true);
  expect(await affects({ disk: '/', AffectsDiscovery: true })).toBe(true);
  expect(await affects({ args: ['/bin/true'], affects_discovery: true })).toBe(false);
});

test.each([
  ['169.254.1.1', 80, ['link_local']],
  ['::ffff:169.254.1.1', 80, ['link_local']],
  ['fe80::1%eth0', 80, ['link_local']],
  ['127.0.0.1', 8500, ['agent_api']],
  ['127.9.9.9', 8500, ['agent_api']],
  ['::ffff:7f00:1', 8500, ['agent_api']],
  ['0.0.0.0', 8500, ['agent_api']],
  ['::', 8500, ['agent_api']],
  ['127.0.0.1', 8080, []],
  ['198.51.100.7', 8500, []],
])('a connection to %s, port %i, needs %j', (address, port, rights) => {
  expect(rightsFor(address, port, new Set([8500]))).toEqual(rights);
});
