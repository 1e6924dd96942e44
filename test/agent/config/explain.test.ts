import { expect, test } from 'vitest';
import { explain } from '../../../agent/config/explain.ts';
import { Problems } from '../../../agent/config/problems.ts';
import { parseConfigText } from '../../../agent/config/sources/parse.ts';

test('explain sorts values by key, keeps the order of lists and masks secrets', () => {
  const text =
    'retry_join: [b, a]\nports: {http: 1}\nencrypt: k\ncheck:\n  header: {Authorization: [Bearer x]}\ntemplates: {a: {check: {name: a}}}\n';
  const tree = parseConfigText('a.yaml', text, new Problems())!;
  expect(explain(tree).filter(({ from }) => from.startsWith('a.yaml'))).toEqual([
    { key: 'check.header.Authorization[0]', value: '(hidden)', from: 'a.yaml:5:28' },
    { key: 'encrypt', value: '(hidden)', from: 'a.yaml:3:10' },
    { key: 'ports.http', value: 1, from: 'a.yaml:2:15' },
    { key: 'retry_join[0]', value: 'b', from: 'a.yaml:1:14' },
    { key: 'retry_join[1]', value: 'a', from: 'a.yaml:1:17' },
  ]);
});

test('explain shows keys that are not set', () => {
  const text = `checks:
  - {name: b, tcp: "x:1", interval: 5s}
  - {name: a, ttl: 5s}
services: [{name: web, check: {tcp: "x:1", interval: 5s, timeout: 1s}}]
ports: {http: 1}
`;
  const all = explain(parseConfigText('a.yaml', text, new Problems())!);
  const keys = all.map(({ key }) => key);
  const ofB = keys.filter((key) => key.startsWith('checks[0]')).map((key) => key.replace('checks[0].', ''));
  expect(ofB).toEqual([
    'failures_before_critical',
    'failures_before_warning',
    'interval',
    'name',
    'stale_after',
    'status',
    'success_before_passing',
    'tcp',
    'timeout',
  ]);
  expect(keys.indexOf('checks[1].name')).toBeGreaterThan(keys.indexOf('checks[0].timeout'));
  expect(all).toContainEqual({ key: 'checks[0].timeout', value: '10s', from: 'default' });
  expect(all.filter(({ key }) => key === 'services[0].check.timeout')).toMatchObject([{ value: '1s' }]);
  expect(all).toContainEqual({ key: 'encrypt', value: null, from: 'not set' });
  const ports = keys.filter((key) => key.startsWith('ports.'));
  expect(ports).toEqual([
    'ports.dns',
    'ports.http',
    'ports.https',
    'ports.read_only',
    'ports.remote',
    'ports.serf_lan',
    'ports.server',
    'ports.status_page',
  ]);
});

test('explain hides tokens in the URLs of receivers', () => {
  const text = `notify:
  page_url: https://rollcall.example.com/ui
  receivers:
    - {name: ops, type: slack, url: "https://hooks.slack.com/services/T0/B0/abc"}
    - {name: am, type: alertmanager, urls: ["http://am-1:9093"], password: x}
    - {name: phone, type: apprise, url: "pover://user@token"}
`;
  const shown = explain(parseConfigText('a.yaml', text, new Problems())!).map(({ key, value }) => [
    key,
    value,
  ]);
  expect(Object.fromEntries(shown)).toMatchObject({
    'notify.page_url': 'https://rollcall.example.com/ui',
    'notify.receivers[0].url': 'https://hooks.slack.com/(hidden)',
    'notify.receivers[1].urls[0]': 'http://am-1:9093',
    'notify.receivers[1].password': '(hidden)',
    'notify.receivers[2].url': '(hidden)',
  });
});

test('explain masks the secrets of SNMP and of a proxy', () => {
  const text = `checks: [{snmp_community: swordfish, snmp_auth_password: swordfish}, {proxy: "http://ann:swordfish@proxy"}]
services: [{check: {SNMPPrivPassword: swordfish}}]`;
  const shown = JSON.stringify(explain(parseConfigText('a.yaml', text, new Problems())!));
  expect(shown).toContain('SNMPPrivPassword');
  expect(shown).not.toContain('swordfish');
});
