// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references have this form

import { expect, test } from 'vitest';
import { parseAppliedDefinition } from '../../../../proto/schema/definitions/applied.ts';
import { commandOf, planApply, storedAuthorOf } from '../../../../server/leader/applied/plan.ts';
import { restrictionWarnings } from '../../../../server/leader/applied/takeover.ts';
import { hideSecrets } from '../../../../server/leader/applied/target-secrets.ts';
import { parsed } from '../../../../server/state/fsm/applied/definitions.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { finish, sourcesOf } from './sources.ts';

const http = 'https://shop.example/';
const shop = (check: object, more = {}) => ({
  name: 'shop',
  checks: [{ id: 'c', interval: '1m', ...check }],
  ...more,
});

/** A cluster in which an operator has applied these targets. */
function clusterWith(...stored: object[]) {
  const harness = new FsmHarness();
  const { state } = harness.fsm;
  const apply = (editor: string | null, targets: object[], prune = false) => {
    const plan = finish(planApply(state, sourcesOf({ targets }), prune, editor));
    const author = { by: '', token: '' };
    harness.commit({
      kind: 'definitions.store',
      ...commandOf(plan, author, 'dc1'),
      author: storedAuthorOf(plan, author),
    });
    return plan;
  };
  apply(null, stored);
  return { harness, state, apply, row: () => state.applied.targets.get('shop')! };
}

test.each([
  [{ args: ['/bin/true'] }, 'args'],
  [{ http, ScriptArgs: ['/bin/true'] }, 'ScriptArgs'],
  [{ http, tlscafile: '/etc/shadow' }, 'tlscafile'],
  [{ http, proxy: 'http://proxy.example:3128' }, 'proxy'],
  [{ http, method: 'GET', body: '${file:/etc/shadow}' }, 'body'],
  [{ http, header: { A: ['${env:HOME}'] } }, 'header'],
  [{ http, assert: { body: '${env:HOME}' } }, 'assert'],
  [{ http, method: 'POST' }, 'method'],
  [{ http, Method: 'delete' }, 'Method'],
  [{ http, method: 'GET', body: 'a=1' }, 'body'],
  [{ http, header: { 'X-HTTP-Method-Override': 'DELETE' } }, 'header'],
  [{ http: `${http}?%5Fmethod=DELETE` }, 'http'],
  [{ HTTP: 'http://2130706433/' }, 'HTTP'],
  [{ http: 'http://169.254.169.254/' }, 'http'],
  [{ tcp: ':22' }, 'tcp'],
  [{ icmp: '::1' }, 'icmp'],
])('an editor cannot store %j', (check, key) => {
  const { apply } = clusterWith();
  expect(() => apply('eve', [shop(check)])).toThrow(new RegExp(`checks.0.${key}: .*editor`));
  apply(null, [shop(check)]);
  expect(() => apply('eve', [shop({ http })])).toThrow('only an operator can change');
});

test.each([
  { http: 'https://SEKRET@shop.example/' },
  { http: 'https://u:p@SEKRET/SEKRET#1@shop.example/' },
  { http: 'https://u:SEKRET@shop.example/?page=1&api%5Fkey=SEKRET' },
  { http, Header: { 'X-Code': 'SEKRET-a1b2c3d4', Accept: ['text/html'] } },
  { http, method: 'HEAD', header: { Key: 'SEKRET' } },
  { snmp: 'ups.example', SNMPCommunity: 'SEKRET' },
  { snmp: 'ups.example', snmp_user: 'u', snmp_auth_password: 'SEKRET-1', snmp_priv_password: 'SEKRET-2' },
])('the secret in %j is hidden, and is kept when an editor changes the interval', (check) => {
  const { apply, row } = clusterWith(shop(check));
  const shown = hideSecrets(shop(check)) as ReturnType<typeof shop>;
  expect(JSON.stringify(shown)).not.toContain('SEKRET');
  expect(apply('eve', [shown]).changed).toEqual([]);
  apply('eve', [shop({ ...shown.checks[0], interval: '5m' })]);
  expect(JSON.parse(row().source)).toEqual(shop({ ...check, interval: '5m' }));
});

test.each([
  [{ http: 'https://other.example/' }, {}],
  [{ http: 'https://shop.example:8443/' }, {}],
  [{ http: 'http://shop.example/' }, {}],
  [{ http: `${http}redirect?to=other.example` }, {}],
  [{ TLSSkipVerify: true }, {}],
  [{ disable_redirects: false }, {}],
  [{ dns_server: '192.0.2.1' }, {}],
  [{ method: 'TRACE' }, {}],
  [{ header: { Key: '(hidden)', Host: 'other.example' } }, {}],
  [{ assert: { body: 'SEK' } }, {}],
  [{}, { from: null, From: { select: { node: 'laptop' } } }],
  [{}, { name: 'copy' }],
])('a secret is not kept after the change %j %j', (ofCheck, ofTarget) => {
  const check = { http, disable_redirects: true };
  const { apply } = clusterWith(shop({ ...check, header: { Key: 'SEKRET' } }));
  const changed = shop({ ...check, header: { Key: '(hidden)' }, ...ofCheck }, ofTarget);
  expect(() => apply('eve', [changed])).toThrow('checks.0.header: needs its secret again');
});

const procs = (...args: string[]) => ({ args: ['check_procs', ...args] });

test.each([
  [{ http: `${http}de/impressum?part=postgres` }, { http: `${http}de/(hidden)?part=(hidden)` }],
  [{ http: `${http}12345?pin=123` }, { http: `${http}(hidden)?pin=123` }],
  [{ http: `${http}?key=a/word` }, { http: `${http}?key=(hidden)/(hidden)` }],
  [
    { http, header: { 'X-Tenant': ['acme'] } },
    { http, header: { 'X-Tenant': ['(hidden)'] } },
  ],
  [
    { http, method: 'POST', body: '{"password":"word","n":1}' },
    { http, method: 'POST', body: '(hidden)' },
  ],
  [procs('-w', '2000', '--host=db1.example.com'), procs('-w', '(hidden)', '(hidden)')],
  [procs('status', 'word', '2000'), procs('status', '(hidden)', '(hidden)')],
])('%j is kept by a file that hides other parts: %j', (stored, exported) => {
  const { apply, row } = clusterWith(shop(stored));
  expect(apply(null, [shop(exported)]).changed).toEqual([]);
  apply(null, [shop({ ...exported, interval: '5m', timeout: '3s' })]);
  expect(JSON.parse(row().source).checks).toMatchObject([{ ...stored, interval: '5m' }]);
});

const generated = 'Zx9Qw8Er7Ty6Zx9Qw8Er7Ty6';

test.each([
  ['orders?pin=4711', 'invoices?pin=(hidden)', 'invoices?pin=4711'],
  ['orders?page=1&pin=4711', 'orders?pin=(hidden)&page=2', 'orders?pin=4711&page=2'],
  [`x/${generated}?page=1`, 'x/(hidden)?page=2', `x/${generated}?page=2`],
])('with %s stored, an operator who applies %s gets %s, and an editor is refused', (stored, given, kept) => {
  const { apply, row } = clusterWith(shop({ http: http + stored }));
  const changed = [shop({ http: http + given })];
  expect(() => apply('eve', changed)).toThrow('needs its secret again');
  apply(null, changed);
  expect(JSON.parse(row().source).checks).toMatchObject([{ http: http + kept }]);
});

test.each([
  [{ http: `${http}a?pin=4711` }, { http: 'https://other.example/a?pin=(hidden)' }],
  [{ http: `${http}a?pin=4711` }, { http: `${http}a?page=(hidden)` }],
  [{ http: `${http}a?pin=4711&pin=4712` }, { http: `${http}b?pin=(hidden)` }],
  [{ http: `${http}x/${generated}` }, { http: `${http}y/(hidden)` }],
  [{ http: `${http}de/impressum` }, { http: `${http}(hidden)` }],
  [{ http: `${http}de/impressum` }, { http: `${http}en/(hidden)` }],
  [procs('-w', '2000'), procs('-c', '(hidden)')],
  [procs('word'), procs('word', '(hidden)')],
  [procs('--pin', '1234'), procs('word', '(hidden)')],
])('%j does not fill %j', (stored, given) => {
  expect(() => clusterWith(shop(stored)).apply(null, [shop(given)])).toThrow('needs its secret again');
});

test.each(['S(hidden)', 'X(hidden)'])('an editor cannot test the start of a secret with %s', (Key) => {
  const { apply } = clusterWith(shop({ http, header: { Key: 'SEKRET' } }));
  expect(() => apply('eve', [shop({ http, header: { Key } })])).toThrow('needs its secret again');
});

test.each(['right', 'wrong'])('a %s guess of a secret counts as a change by the editor', (Key) => {
  const { apply } = clusterWith(shop({ http, header: { Key: 'right' } }));
  expect(apply('eve', [shop({ http, header: { Key } })]).changed).toMatchObject([
    { marks: { isRestricted: true } },
  ]);
});

test('an editor may apply a check with a body only unchanged, and does not see the body', () => {
  const stored = shop({ http, method: 'POST', body: '<login>SEKRET</login>' });
  const { apply } = clusterWith(stored);
  const shown = hideSecrets(stored) as typeof stored;
  expect(shown.checks).toMatchObject([{ method: 'POST', body: '(hidden)' }]);
  expect(apply('eve', [shown]).changed).toEqual([]);
  expect(() => apply('eve', [shop({ ...shown.checks[0], interval: '5m' })])).toThrow('needs an operator');
});

test.each(['2030-01-01 03:00', 'reboot; 2030-01-01 03:00'])('the schedule %j is refused', (cron) => {
  expect(parseAppliedDefinition('cron_jobs', { name: 'backup', cron })).toMatchObject({
    errors: [{ path: ['cron'], message: expect.stringContaining('has no colon') }],
  });
});

test('the restriction follows whoever has chosen the request', () => {
  const { apply, row } = clusterWith(shop({ http }));
  const isRestrictedAfter = (editor: string | null, check: object) => {
    apply(editor, [shop(check)]);
    return parsed('targets', row()).checks[0]!.isRestricted === true;
  };
  expect(isRestrictedAfter('eve', { http, interval: '2m' })).toBe(false);
  expect(isRestrictedAfter('eve', { http: `${http}new` })).toBe(true);
  expect(isRestrictedAfter(null, { http: `${http}new`, interval: '2m' })).toBe(true);
  expect(isRestrictedAfter(null, { http })).toBe(false);
});

test('the author is told when a change adds or lifts the restriction', () => {
  const { apply } = clusterWith(shop({ http }));
  const warningsOf = (editor: string | null, body: string) =>
    restrictionWarnings(apply(editor, [shop({ http, assert: { body } })]));
  expect(warningsOf('eve', 'a')).toEqual([expect.stringContaining('use no proxy')]);
  expect(warningsOf('eve', 'b')).toEqual([]);
  expect(warningsOf(null, 'c')).toEqual([expect.stringContaining('without the restrictions')]);
});

test('an editor neither prunes the target of an operator, nor changes its address in DNS', () => {
  const { apply } = clusterWith(shop({ http }, { address: '192.0.2.1' }));
  apply('eve', [shop({ tcp: 'shop.example:22' }, { address: '192.0.2.1' }), shop({ http }, { name: 'own' })]);
  expect(() => apply('eve', [shop({ http }, { address: '192.0.2.2' })])).toThrow('in DNS');
  expect(apply('eve', [], true).removed).toMatchObject([{ name: 'own' }]);
});

test('an operator keeps a hidden secret while it goes to the same server', () => {
  const header = { Authorization: ['Bearer swordfish'] };
  const { apply, row } = clusterWith(shop({ http: `${http}A1b2C3`, header }));
  const shown = { http: `${http}(hidden)`, header: { Authorization: ['(hidden)'], 'X-New': ['1'] } };
  expect(() => apply(null, [shop({ ...shown, http: 'https://other.example/' })])).toThrow('needs its secret');
  apply(null, [shop({ ...shown, assert: { body: 'ok' } })]);
  expect(JSON.parse(row().source)).toEqual(
    shop({ http: `${http}A1b2C3`, header: { ...header, 'X-New': ['1'] }, assert: { body: 'ok' } }),
  );
});

test('a fleet check keeps a hidden argument only after the same option', () => {
  const { harness, state } = clusterWith();
  const plan = (...args: string[]) =>
    finish(planApply(state, sourcesOf({ fleet_checks: [{ id: 'db', interval: '1m', args }] }), false));
  const stored = commandOf(plan('db', '-w', '80', '-p', 'swordfish'), { by: '', token: '' }, 'dc1');
  harness.commit({ kind: 'definitions.store', ...stored, author: { by: '', marks: [] } });
  expect(plan('db', '-w', '80', '-p', '(hidden)').changed).toEqual([]);
  expect(plan('db', '-w', '90', '-p', '(hidden)').changed[0]!.source).toContain('"90","-p","swordfish"');
  expect(() => plan('db', '-w', '80', '-u', '(hidden)')).toThrow('needs its secret');
  expect(() => plan('echo', '-w', '80', '-p', '(hidden)')).toThrow('needs its secret');
});
