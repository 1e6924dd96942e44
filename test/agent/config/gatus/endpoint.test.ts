import { expect, test } from 'vitest';
import { translateEndpoint, translateExternalEndpoint } from '../../../../agent/config/gatus/endpoint.ts';
import { assertResponse } from '../../../../checks/types/http-assertion.ts';
import type { SpecOf } from '../../../../proto/schema/definitions.ts';
import { define } from '../../../checks/fakes.ts';

const url = 'https://shop.test/health';

function translate(endpoint: object) {
  const given = { name: 'a', url, conditions: ['[CONNECTED] == true'], ...endpoint };
  const { outcome, keys, notes } = translateEndpoint(given, new Map([['slack', { 'failure-threshold': 5 }]]));
  return { outcome, checks: (keys?.checks ?? []) as object[], notes: notes.map(({ text }) => text) };
}

/** A number is a status, a string a body. */
type Response = number | string;

function passes(conditions: string[], given: Response): boolean {
  const { outcome, checks } = translate({ conditions });
  expect(outcome).toBe('complete');
  const [status, body] = typeof given === 'number' ? [given, ''] : [200, given];
  const response = { status, statusText: '', headers: {}, body: Buffer.from(body), certificate: null };
  const { assertion } = define(checks[0]!).spec as SpecOf<'http'>;
  return assertResponse(assertion, { response, latencyMs: 0, wallMs: 0 }).length === 0;
}

test.each<[conditions: string, healthy: Response[], unhealthy: Response[]]>([
  ['[CONNECTED] == true', [200, 404, 503], []],
  ['[STATUS] == 200', [200], [204]],
  ['[status] == any(200, 429)', [200, 429], [201]],
  ['[STATUS] != any(500,503)', [404, 501], [500, 503]],
  ['[STATUS] == pat(2*)', [200, 299], [302]],
  ['[STATUS] >= 200; 400 > [STATUS]', [200, 399], [199, 400]],
  ['[STATUS] > 200; [STATUS] <= 204', [201, 204], [200, 205]],
  ['[BODY] == OK', ['OK', ' OK\n'], ['NOT OK', 'ok', '']],
  ['[BODY] == any(a, b)', ['a', 'b'], ['ab']],
  ['[BODY] != down', ['up', 'not down'], ['down\n']],
  ['[BODY] == pat(*ready*)', ['is ready.'], ['Ready']],
  ['[BODY] == pat(*id=\\"app\\"*)', ['<p id="app">'], ['<p id=app>']],
  ['[BODY] == pat(a*c*e)', ['abcde', 'ace\n'], ['xace', 'acex', 'ae']],
  ['[BODY] != pat(*error*)', ['fine'], ['an error']],
  ['len([BODY].length) == 1', ['{"length":[0]}'], ['{"a":1}']],
  ['has([BODY]) == true', ['[]'], ['\n']],
  ['[BODY].status == UP', ['{"status":"UP"}'], ['{"status":"DOWN"}', '{}', 'UP']],
  ['[BODY].a[1].b c == 1', ['{"a":[0,{"b c":1}]}', '{"a":[0,{"b c":"1"}]}'], ['{"a":[{"b c":1}]}']],
  ['[BODY][0].ok == true', ['[{"ok":true}]', '[{"ok":"true"}]'], ['[{"ok":1}]']],
  ['[BODY].a != 0; [BODY].a != x', ['{"a":1}', '{}'], ['{"a":0}', '{"a":"0"}', '{"a":"x"}']],
  ['[BODY].v == pat(1.*)', ['{"v":"1.2.3"}', '{"v":1.5}'], ['{"v":"2.1.0"}', '{}']],
  ['has([BODY].id) == true', ['{"id":0}'], ['{}', '{"id":null}']],
  ['has([BODY].errors) == false', ['{}', '{"errors":null}'], ['{"errors":[]}']],
  ['len([BODY].a) > 1', ['{"a":[1,2]}', '{"a":"xy"}'], ['{"a":[1]}', '{"a":"x"}', '{}']],
  ['len([BODY].a) == 2', ['{"a":[1,2]}'], ['{"a":[1,2,3]}']],
  ['[BODY].n > 5; [BODY].n <= 9', ['{"n":6}', '{"n":9.5}', '{"n":"7"}'], ['{"n":5.5}', '{"n":10}']],
  ['[BODY].n >= 5; [BODY].n < 9', ['{"n":5}', '{"n":8.9}'], ['{"n":4.9}', '{"n":9}']],
])('%s accepts the same responses as in Gatus', (text, healthy, unhealthy) => {
  expect([...healthy, ...unhealthy].filter((response) => passes(text.split('; '), response))).toEqual(
    healthy,
  );
});

test.each<[object, object]>([
  [{}, { http: url, interval: '60s', failures_before_critical: 3, success_before_passing: 2 }],
  [{ alerts: [{ type: 'slack' }, { type: 'email', enabled: 'no' }] }, { failures_before_critical: 5 }],
  [
    { alerts: [{ type: 'slack', 'failure-threshold': 0, 'send-on-resolved': true }] },
    { failures_before_critical: 5 },
  ],
  [{ interval: '0s' }, { interval: '60s' }],
  [
    { conditions: ['[RESPONSE_TIME] <= 1s', '[CERTIFICATE_EXPIRATION] > 36h'] },
    { assert: { latency: { critical: '1001ms' }, certificate_days: { critical: 1.5 } } },
  ],
  [
    { method: 'POST', graphql: true, body: '{ a(n: "[ENDPOINT_NAME]") }' },
    { method: 'POST', header: { 'Content-Type': 'application/json' }, body: '{"query":"{ a(n: \\"a\\") }"}' },
  ],
  [
    { client: { insecure: true, 'ignore-redirect': true, timeout: '3s', 'proxy-url': 'http://proxy:3128' } },
    { tls_skip_verify: true, disable_redirects: true, timeout: '3s', proxy: 'http://proxy:3128' },
  ],
  [{ client: { 'dns-resolver': 'udp://192.0.2.1:53' } }, { dns_server: '192.0.2.1:53' }],
  [{ url: 'ssh://host' }, { tcp: 'host:22', expect: '^SSH-' }],
  [{ url: 'udp://log:514' }, { udp: 'log:514', allow_silence: true }],
  [
    { url: 'icmp://host', client: { network: 'ip6' } },
    { icmp: 'host', ip_version: 6 },
  ],
  [{ url: 'tcp://$DB:5432' }, { tcp: `\${env:DB}:5432` }],
  [{ url: 'http://192.0.2.7', conditions: ['[IP] == 192.0.2.7'] }, { id: 'http' }],
  [{ ui: { 'hide-url': false, badge: {} } }, { http: url }],
  [{ headers: { 'X-Price': '$$5' } }, { header: { 'X-Price': '$5' } }],
  [
    { url: 'tcp://db:5432', conditions: ['[RESPONSE_TIME] < 200'] },
    { tcp: 'db:5432', timeout: '200ms' },
  ],
  [{ url: 'tcp://db:1', client: { timeout: '1s' }, conditions: ['[RESPONSE_TIME] < 2s'] }, { timeout: '1s' }],
  [
    { url: 'icmp://router', conditions: ['[RESPONSE_TIME] < 50'] },
    { icmp: 'router', critical: '50ms' },
  ],
  [{ url: 'tls://ldap:636' }, { tls: 'ldap:636', warning: 0, critical: 0 }],
  [
    { url: 'starttls://mail:587', conditions: ['[CERTIFICATE_EXPIRATION] > 48h'] },
    { tls: 'mail:587', starttls: 'smtp', warning: 2, critical: 2 },
  ],
  [
    { url: 'grpcs://api:443', conditions: ['[BODY].status == SERVING'] },
    { grpc: 'api:443', grpc_use_tls: true },
  ],
  [
    {
      url: '192.0.2.1',
      dns: { 'query-name': '192.0.2.7', 'query-type': 'PTR' },
      conditions: ['[BODY] == a.test.'],
    },
    { dns: '7.2.0.192.in-addr.arpa', dns_server: '192.0.2.1', dns_expect: ['a.test.'] },
  ],
])('%j is translated completely', (endpoint, check) => {
  expect(translate(endpoint)).toMatchObject({ outcome: 'complete', checks: [check], notes: [] });
});

test.each<[object, string, object]>([
  [{ interval: '$V' }, 'interval cannot have a variable', { interval: '60s' }],
  [{ client: { timeout: '$V' } }, 'client.timeout cannot', {}],
  [{ name: 'a $V' }, 'name cannot', {}],
  [
    { alerts: [{ type: 'slack', 'failure-threshold': 2 }, { type: 'email' }] },
    'differ in failure-threshold',
    { failures_before_critical: 2 },
  ],
  [
    { alerts: ['a', 'b'].map((description) => ({ type: 'email', description })) },
    'description',
    { notes: 'a' },
  ],
  [
    { alerts: [{ type: 'slack', enabled: '$SLACK' }] },
    'switch an alert off',
    { failures_before_critical: 5 },
  ],
  [{ alerts: [{ type: 'slack', 'send-on-resolved': false }] }, 'send-on-resolved', {}],
  [{ alerts: [{ type: 'slack', 'minimum-reminder-interval': '1h' }] }, '"repeat"', {}],
  [{ alerts: [{ type: 'email', 'provider-override': { to: 'db@shop.test' } }] }, 'provider-override', {}],
  [{ enabled: '$V' }, 'switch an endpoint off', {}],
  [{ group: 'g'.repeat(513) }, 'first 512 characters', {}],
  [{ client: { 'dns-resolver': 'tcp://192.0.2.1:53' } }, 'over UDP', { dns_server: '192.0.2.1:53' }],
  [{ ui: { 'dont-resolve-failed-conditions': true } }, 'ui.dont-resolve', {}],
  [{ ui: { badge: { 'response-time': {} } } }, 'no badges', {}],
  [{ conditions: ['[BODY].replicas == $V'] }, 'only a JSON string', {}],
  [{ conditions: ['[BODY] != pat(*a/b*)'] }, 'ignores each /', {}],
  [{ url: 'udp://log:514', conditions: ['[RESPONSE_TIME] < 50'] }, 'no limit', {}],
  [{ group: '$V' }, 'group cannot', {}],
  [{ 'extra-labels': { a: '$V', b: 'c' } }, 'extra-labels.a cannot', { labels: { b: 'c' } }],
  [{ alerts: [{ type: 'slack', description: '$V' }] }, 'description is omitted', {}],
  [{ alerts: [{ type: '$V' }] }, 'type is "unknown"', {}],
  ...['url', 'hostname', 'port', 'errors', 'conditions'].map((part): [object, string, object] => [
    { ui: { [`hide-${part}`]: true } },
    `ui.hide-${part}`,
    { http: url },
  ]),
])('%j is kept with a warning', (endpoint, note, check) => {
  expect(translate(endpoint)).toMatchObject({
    outcome: 'partial',
    checks: [check],
    notes: [expect.stringContaining(note)],
  });
});

test.each([
  ['$V', 'cannot have a variable'],
  ['500ms', 'at least 1s'],
])('a heartbeat of %s is left out', (interval, reason) => {
  expect(translateExternalEndpoint({ name: 'a', heartbeat: { interval } }, new Map())).toMatchObject({
    keys: null,
    notes: [{ text: expect.stringContaining(reason) }],
  });
});

test('an external endpoint keeps its group, alerts and description, and names the thresholds that it loses', () => {
  const alerts = [{ type: 'slack', description: 'Call Ann' }];
  const endpoint = { name: 'worker', group: 'shop', heartbeat: { interval: '1m' }, alerts };
  expect(translateExternalEndpoint(endpoint, new Map())).toMatchObject({
    outcome: 'partial',
    keys: { every: '1m', grace: '1m', meta: { group: 'shop', alerts: 'slack' }, notes: 'Call Ann' },
    notes: [{}, { text: expect.stringContaining('failure-threshold 3') }],
  });
  const atOnce = new Map([['slack', { 'failure-threshold': 1, 'success-threshold': 1 }]]);
  expect(translateExternalEndpoint(endpoint, atOnce).outcome).toBe('complete');
});

test('an unknown key is named at any depth', () => {
  const endpoint = { alerts: [{ type: 'slack', treshold: 1 }], client: { tls: { ca: 'a' } } };
  expect(translate(endpoint).notes).toEqual([
    expect.stringContaining('"treshold"'),
    expect.stringContaining('"ca"'),
  ]);
});

test.each([
  ['[STATUS] >= 200 && [STATUS] < 400', '200-399'],
  ['[STATUS] == 200 || [STATUS] == 401', [200, 401]],
])('%s, which Gatus does not understand, is translated with a note', (condition, status) => {
  expect(translate({ conditions: [condition] })).toMatchObject({
    checks: [{ assert: { status } }],
    notes: [expect.stringContaining('Gatus has no && and ||')],
  });
});

test.each<[string, object?]>([
  ['[DOMAIN_EXPIRATION] > 720h'],
  ['[CERTIFICATE_EXPIRATION] > 10d'],
  ['[RESPONSE_TIME] > 5'],
  ['[BODY] == pat(a?c)'],
  ['[BODY] != pat(*a*b*)'],
  ['[BODY].a == [BODY].b'],
  ['[BODY].a != null'],
  ['[BODY].a != []'],
  ['[BODY].a < 0.5'],
  ['[BODY].a == 1 || [BODY].b == 1'],
  ['len([BODY]) > 100'],
  ['len([BODY]) > 0'],
  ['len([BODY]) == 0'],
  ['[BODY].length == 1'],
  ['has([BODY].a.length) == true'],
  ['[IP] == 127.0.0.1', { url: 'http://localhost' }],
  ['[IP] == 192.0.2.7', { client: { 'dns-resolver': 'udp://192.0.2.1:53' } }],
  ['[BODY]==OK'],
  ['[STATUS] == 200', { url: 'tcp://db:1', conditions: ['[CONNECTED] == true', '[STATUS] == 200'] }],
])('%s is listed as not translated', (condition, endpoint = {}) => {
  expect(translate({ conditions: ['[STATUS] == 200', condition], ...endpoint })).toMatchObject({
    outcome: 'partial',
    notes: [expect.stringContaining(`not translated: "${condition}"`)],
  });
});

test.each([{ url: 'udp://host:1', body: 'ping' }, { 'maintenance-windows': [{}] }])(
  '%j is translated in part',
  (endpoint) => expect(translate(endpoint).outcome).toBe('partial'),
);

test.each<[object, string]>([
  [{ conditions: ['[CONNECTED] == false'] }, 'cannot require a failure'],
  [{ conditions: ['[STATUS] == 200', '[STATUS] == 204'] }, 'no status'],
  [{ conditions: ['[STATUS] == $CODE'] }, 'variable'],
  [{ conditions: ['[DOMAIN_EXPIRATION] > 720h'] }, 'registration of a domain'],
  [{ conditions: ['[BODY] == pat(*ready?*)', '[CONNECTED] == true'] }, 'no condition on the status'],
  [{ conditions: ['[RESPONSE_TIME] < 500', '[BODY].a != null'] }, 'no condition on the status'],
  [{ conditions: ['[STATUS] > 0', '[BODY].a != null'] }, 'no condition on the status'],
  [
    { url: 'tcp://db:1', conditions: ['[CONNECTED] == true', '[BODY] == +PONG'] },
    'no condition on the status',
  ],
  [
    {
      url: 'a',
      dns: { 'query-name': 'a', 'query-type': 'A' },
      conditions: ['[DNS_RCODE] == NOERROR', 'len([BODY]) == 0'],
    },
    'no condition on the status',
  ],
  [{ headers: { $NAME: 'a' } }, 'name of a header'],
  [{ conditions: [] }, 'no conditions'],
  [{ conditions: 'a' }, 'conditions must be a list'],
  [
    { url: 'a', dns: { 'query-name': 'a', 'query-type': 'A' }, conditions: ['[DNS_RCODE] == NXDOMAIN'] },
    'failure',
  ],
  [{ url: 'wss://chat.test' }, 'no check for wss://'],
  [{ url: 'tcp://db' }, 'tcp needs a port'],
  [{ client: { oauth2: {} } }, 'client.oauth2'],
  [{ client: { 'proxy-url': 'socks5://proxy:1080' } }, 'SOCKS'],
  [{ body: `$\${env:HOME}` }, 'a $ in it'],
  [{ enabled: false }, 'not enabled'],
])('%j is left out', (endpoint, reason) => {
  expect(translate(endpoint)).toMatchObject({ checks: [], notes: [expect.stringContaining(reason)] });
});
