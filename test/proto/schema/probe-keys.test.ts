/** The keys with which network checks read an answer or choose an address. */
import { expect, test } from 'vitest';
import { levelOfDefinition, parseAppliedDefinition } from '../../../proto/schema/definitions/applied.ts';
import { looksLikeExpression } from '../../../proto/schema/definitions/expressions.ts';
import { parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { hideInCheck } from '../../../proto/secrets/shown.ts';

const named = (keys: object) => ({ id: 'c', interval: '1m', ...keys });
const [http, tcp, udp] = [{ http: 'http://shop/' }, { tcp: 'mail:25' }, { udp: 'log:514' }];

function findings(keys: object): string[] {
  const parsed = parseCheckDefinition(named(keys));
  return (parsed.ok ? parsed.warnings : parsed.errors).map(({ path, message, isRefused }) => {
    const level = parsed.ok ? (isRefused ? 'refused' : 'warning') : 'error';
    return `${level}: ${path.join('.')} ${message}`;
  });
}

test.each<[object, RegExp | null]>([
  [{ ...tcp, expect: '^SSH-2.0-' }, null],
  [{ ...tcp, send: 'PING\r\n', expect: '^\\+PONG' }, null],
  [{ ...tcp, expect: '' }, /^error: expect must not be empty/],
  [{ ...tcp, expect: '(?!421)' }, /^error: expect .*RE2/],
  [{ ...tcp, send: 'PING\\r\\n', expect: 'PONG' }, /^warning: send .*double quotes/],
  [{ ...tcp, send: 'PING\r\n' }, /^warning: send .*add expect/],
  [{ ...tcp, assert: { body: 'SSH' } }, /^error: assert .*write expect/],
  [{ ...tcp, allow_silence: true }, /^error: allow_silence has no meaning/],
  [{ ...http, expect: 'ok' }, /^error: expect .*write assert/],
  [udp, /^refused: udp .*allow_silence: true/],
  [{ ...udp, send: 'ping' }, /^refused: udp/],
  [{ ...udp, allow_silence: false }, /^refused: udp/],
  [{ ...udp, allow_silence: true }, null],
  [{ ...udp, send: 'ping', expect: 'pong' }, null],
  [{ ...udp, expect: 'pong', allow_silence: true }, /^warning: allow_silence has no effect/],
  [{ ...http, assert: { body_not: 'orders=(NaN|null)' } }, /^warning: assert.body_not .*body_not_regex/],
  [{ ...http, assert: { body_not_regex: ['orders=(NaN|null)'], body_regex: '(?i)ok' } }, null],
  [{ ...http, assert: { body_regex: '(a)\\1' } }, /^error: assert.body_regex .*RE2/],
  [{ ...http, assert: { body_not_regex: '/OK/i' } }, /^warning: assert.body_not_regex has slashes/],
  [{ ...http, assert: { body_not_regex: '/error/' } }, /^warning: assert.body_not_regex has slashes/],
  [{ ...http, assert: { body_regex: '/OK/i' } }, /^warning: assert.body_regex has slashes/],
  [{ ...http, assert: { body_regex: '/cart/', body_not_regex: ['/api/v1/', '\\/error\\/'] } }, null],
  [{ ...http, assert: { status: ['401', '299-200'] } }, /^refused: assert.status .*write 200-299/],
  [{ ...http, assert: { status: ['200-200', '200-299'] } }, null],
  [{ ...http, method: 'HEAD', assert: { body_not: 'error' } }, /^refused: method is HEAD/],
  [{ ...http, method: 'HEAD', assert: { body_not_regex: 'error' } }, /^refused: method is HEAD/],
  [{ ...http, method: 'HEAD', assert: { status: 200, header: { etag: '*' } } }, null],
  [{ ...http, assert: { url: 'https://shop.*/cart?id=*' } }, null],
  [{ ...http, assert: { url: '^https://shop\\.example/' } }, null],
  [{ ...http, assert: { url: 'https://shop\\.example/.*' } }, null],
  [{ ...http, assert: { url: 'https://shop\\.example/(en' } }, /^error: assert.url .*RE2/],
  [{ ...http, ip_version: 5 }, /^error: ip_version must be one of 4, 6/],
  [{ ...http, ip_version: 4, proxy: 'http://proxy:3128' }, /^error: ip_version .*proxy/],
  [{ http: 'http://[::1]/', ip_version: 4 }, /^error: ip_version .*IPv6 address/],
  [{ icmp: '192.0.2.1', ip_version: 6 }, /^error: ip_version .*IPv4 address/],
  [{ disk: '/', ip_version: 4 }, /^error: ip_version has no meaning/],
])('%j: %s', (keys, finding) => {
  expect(findings(keys)).toEqual(finding === null ? [] : [expect.stringMatching(finding)]);
});

test.each([
  ...[
    'a|b',
    'error.*database',
    'orders=\\d+',
    '^Error',
    'failed$',
    '(?i)error',
    '5[0-9]{2}',
    '[Ee]rror',
    'a\\.b',
  ].map((text) => [text, true] as const),
  ...[
    'Home | Shop',
    '(failed)',
    '[error]',
    'C:\\data',
    '5$',
    'Error?',
    'C++',
    '***',
    'Wait...',
    '{"ok":false}',
    'a || b',
  ].map((text) => [text, false] as const),
])('%s looks like a regular expression: %s', (text, is) => {
  expect(looksLikeExpression(text)).toBe(is);
});

test.each<[object, number]>([
  [{ ...udp, allow_silence: true }, 0],
  [{ ...http, assert: { body: 'ok' } }, 0],
  [{ ...tcp, send: 'x' }, 9],
  [{ ...tcp, Expect: 'x' }, 9],
  [{ ...tcp, IPVersion: 4 }, 9],
  ...['body_regex', 'body_not_regex', 'url'].map((key): [object, number] => [
    { ...http, assert: { [key]: 'x' } },
    9,
  ]),
])('%j needs level %i of servers and agents', (keys, level) => {
  expect(levelOfDefinition('targets', { name: 't', checks: [named(keys)] })).toBe(level);
  const parsed = parseAppliedDefinition('fleet_checks', named(keys));
  expect(parsed.ok && (parsed.definition.level ?? 0)).toBe(level);
});

test('send is a secret, whatever it says', () => {
  const check = named({ ...tcp, send: 'PING\r\n', expect: 'PONG' });
  expect(hideInCheck(check)).toEqual({ ...check, send: '(hidden)' });
  expect(parseAppliedDefinition('fleet_checks', check)).toMatchObject({ definition: { hasSecret: true } });
});
