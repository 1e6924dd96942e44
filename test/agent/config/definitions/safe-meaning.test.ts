import { expect, test } from 'vitest';
import { yamlOf } from '../../../../agent/config/convert.ts';
import { withConsulKeys } from '../../../../agent/config/definitions/consul-checks.ts';
import { loadConfig, readTree } from '../../../../agent/config/load.ts';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { allChecks } from '../../../../agent/config/reload/config-diff.ts';
import { Registrations } from '../../../../agent/local/registrations.ts';
import { parseCheckDefinition } from '../../../../proto/schema/definitions.ts';

async function load(path: string, text: string, isStarting = false) {
  const files = [
    { path: 'scripts.yaml', text: 'enable_local_script_checks: true', isInFolder: false },
    { path, text, isInFolder: false },
  ];
  const { definitions, problems } = await loadConfig({
    paths: [],
    files,
    flags: {},
    partial: true,
    isStarting,
  });
  return { checks: allChecks(definitions), messages: problems.map(formatProblem).join('\n') };
}

const json = JSON.stringify({
  checks: [
    { id: 'script', args: ['true'], interval: '1m' },
    { id: 'own', args: ['true'], interval: '1m', WarningExitCodes: [], affects_discovery: false },
    { id: 'disks', disk: '*', interval: '1m' },
  ],
  services: [{ name: 'web', check: { http: 'http://127.0.0.1/', interval: '1m' } }],
});

test('in YAML, a check without a service only notifies, and the others have no added key', async () => {
  const { checks } = await load('a.yaml', json);
  expect(checks.map((check) => check.affectsDiscovery)).toEqual([false, false, false, undefined]);
  expect(checks[0]!.spec).not.toHaveProperty('warningExitCodes');
  expect(checks[3]!.spec).not.toHaveProperty('allowsIncompleteBody');
});

test("JSON has Consul's meaning, and keeps it when it is converted", async () => {
  const { checks } = await load('a.json', json);
  expect(checks).toMatchObject([
    { affectsDiscovery: true, spec: { warningExitCodes: [1] } },
    { affectsDiscovery: false, spec: { warningExitCodes: [] } },
    { affectsDiscovery: false },
    { spec: { allowsIncompleteBody: true } },
  ]);
  const file = { path: 'a.json', text: json, isInFolder: false };
  const converted = yamlOf(withConsulKeys(readTree(file, new Problems())!, new Set([file.path])));
  expect((await load('a.yaml', converted)).checks).toEqual(checks);
});

test('a key of JSON whose value is null is absent, also for the conversion', async () => {
  const check = { id: 'a', args: ['true'], interval: '1m', WarningExitCodes: null, affects_discovery: null };
  const file = { path: 'a.json', text: JSON.stringify({ checks: [check] }), isInFolder: false };
  const { checks } = await load(file.path, file.text);
  expect(checks).toMatchObject([{ affectsDiscovery: true, spec: { warningExitCodes: [1] } }]);
  const converted = yamlOf(withConsulKeys(readTree(file, new Problems())!, new Set([file.path])));
  expect((await load('a.yaml', converted)).checks).toEqual(checks);
});

test.each([
  ['a.json', true],
  ['a.yaml', undefined],
])('the headers of a check in %s follow redirects as in Consul: %s', async (path, trustsRedirects) => {
  const check = { id: 'a', http: 'http://a/', header: { 'X-Api-Key': ['x'] }, interval: '1m' };
  const { checks } = await load(path, JSON.stringify({ checks: [check] }));
  expect(Object(checks[0]!.spec).trustsRedirects).toBe(trustsRedirects);
});

test('a refusal names its own check, also among several on one line', async () => {
  const checks = [
    { id: 'a', ttl: '1m' },
    { args: ['sh', '-c', 'cat', 'READY'], id: 'b', interval: '1m' },
    { id: 'c', ttl: '1m' },
  ];
  expect((await load('a.json', JSON.stringify({ checks }))).messages).toMatch(/\(check "b"\)$/);
});

test('HCL may send a body with GET', async () => {
  const { messages } = await load(
    'a.hcl',
    'check { id = "a" http = "http://a/" body = "{}" interval = "1m" }',
  );
  expect(messages).toMatch(/^[^\n]* warning: [^\n]*$/);
});

test("a registration that was saved without the keys has Consul's meaning", () => {
  const parsed = parseCheckDefinition({ name: 'a', args: ['true'], interval: '1m' });
  const saved = { services: [], checks: parsed.ok ? [parsed.definition] : [] };
  const registrations = new Registrations({ read: () => saved, write() {}, saved: async () => {} });
  expect(registrations.check('a')).toMatchObject({ spec: { warningExitCodes: [1] } });
});

const checkWith = (keys: string) => `checks:\n- id: a\n  interval: 1m\n  ${keys.replaceAll('\n', '\n  ')}\n`;
const folded = (...lines: string[]) => `args:\n- bash\n- -c\n- >\n  ${lines.join('\n  ')}`;

test.each([
  ['args: [sh, -c, ps -eo pid,comm | grep -q shopd || exit 2]', 'whole command in quotes'],
  ['args: [sh, -c, cat, READY]', 'whole command in quotes'],
  ['args: [sudo, -u, app, /bin/bash, -o, pipefail, -ec, cat, READY]', 'whole command in quotes'],
  ['args:\n- sh\n- -c\n- ! grep -q ERROR LOG', 'YAML drops a !'],
  ['args: [test, ! , -e, /LOG]', 'YAML drops a !'],
  [folded('echo checking', 'test -e READY || exit 2'), 'YAML joins'],
  [folded('set -e', 'test -e READY'), 'YAML joins'],
  [folded('# the queue', '/usr/bin/check'), 'YAML joins'],
  ['args:\n- sh\n- -c\n- echo checking\n  test -e READY', 'YAML joins'],
  ['args: [a]\nenv: {PATH: "/opt/app/bin:$PATH"}', '{env:PATH}'],
  ['args: [test, "!", -e, ~/LOG]', 'whole path'],
  ['args: [test, "!", -e, $HOME/LOG]', '{env:HOME}'],
  ['args: [test, "!", -e, /var/spool/*.failed]', 'is not expanded'],
  ['args: [test, "!", -e, /run/$APP/failed]', 'is not expanded'],
  ['args: [curl, -s, "http://a/", "|", grep, ok]', 'no shell reads it'],
  ['http: http://a/\nbody: Welcome', 'assert.body'],
])('%j is refused, but runs at a start', async (keys, advice) => {
  const { messages } = await load('a.yaml', checkWith(keys));
  expect(messages).toMatch(/^a.yaml:\d+:\d+: error: [^\n]* \(check "a"\)$/);
  expect(messages).toContain(advice);
  const started = await load('a.yaml', checkWith(keys), true);
  expect(started).toMatchObject({ checks: [{ id: 'a' }], messages: messages.replace('error', 'warning') });
});

test.each([
  `args: [sh, -c, 'test -e "$1"', sh, READY]`,
  'args: [sh, /opt/check.sh, -c, "5", -w, "3"]',
  'args: [sh, -c, "test -e ~/READY && ls $HOME"]',
  'args: [ssh, db, ls, ~/READY]',
  'args: [sleep,"5"]',
  'args: [bash, -o, pipefail, -c, "check | tee LOG"]',
  'args: [sh, -c, "check | tee LOG | grep -q ok"]',
  'args: [a]\nenv: {PASSWORD: pa$sWORD}',
  folded('curl -fsS', '--max-time 5', 'http://a/ |', 'grep -q ok', '|| exit 2'),
  folded('if test -e A; then', 'echo found;', 'fi'),
  folded('psql -c "select 1', 'from orders"'),
  'args: [a]\nnotes: |\n  Note:\u00a0see\n  ```\n  this',
])('%j gets no message', async (keys) => {
  expect((await load('a.yaml', checkWith(keys))).messages).toBe('');
});

test.each([
  [checkWith('args: [check_load, -w, 5,4,3]'), /^a.yaml:4:26: error: .* write "5,4,3"$/],
  [checkWith('args: [ps, -o, pid,comm]'), /^a.yaml:4:18: warning: .* write "pid,comm"$/],
  [checkWith('args: [sh, -c, "check 2>&1 | tee -a LOG"]'), /^a.yaml:4:18: warning: .*pipefail.*$/],
  [checkWith(folded('mountpoint /a', 'mountpoint /b')), /^a.yaml:9:1: warning: YAML joins.*$/],
  [checkWith('http:\u00a0http://a/\ntimeout: 1s'), /^a.yaml:4:8: error: this is a no-break space.*$/],
  ['checks: [{id:\u00a0a, ttl: 1m}]', /^a.yaml:1:14: error: this is a no-break space.*$/],
  [`\`\`\`yaml\n${checkWith('tcp: a:1')}\`\`\`\n`, /^a.yaml:1:1: error: .*fence of Markdown.*$/],
])('%j gets one message with the cause', async (text, message) => {
  expect((await load('a.yaml', text)).messages).toMatch(message);
});
