import { expect, test } from 'vitest';
import type { Metric } from '../../../checks/perfdata.ts';
import { assertResponse } from '../../../checks/types/http-assertion.ts';
import type { HttpResponse } from '../../../proto/runtime/check-host.ts';
import type { HttpAssertion, SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';

function assertion(assert: object): HttpAssertion | null {
  return (define({ http: 'http://x/', interval: '10s', assert }).spec as SpecOf<'http'>).assertion;
}

const day = 86_400_000;
const response: HttpResponse = {
  status: 200,
  statusText: 'OK',
  headers: { 'content-type': 'application/json; charset=utf-8' },
  body: Buffer.from('{"status":"green","queue":[{"depth":7}],"ready":true,"none":null}'),
  certificate: { subject: 'x', validFromWallMs: 0, validToWallMs: 10 * day },
};

/** Failures as `status: text`. */
function failures(assert: object, changes: Partial<HttpResponse> = {}, latencyMs = 30): string[] {
  const timed = { response: { ...response, ...changes }, latencyMs, wallMs: 0 };
  return assertResponse(assertion(assert), timed).map(({ status, text }) => `${status}: ${text}`);
}

test.each([
  [{ status: 200 }],
  [{ status: ['2xx', 404] }],
  [{ header: { 'Content-Type': 'application/json*' } }],
  [{ header: { 'content-type': '*JSON*utf-8' } }],
  [{ body: 'green', body_not: ['red', 'amber'] }],
  [{ json: { '$.status': 'green', ready: true, none: null, 'queue[0].depth': { min: 1, max: 7 } } }],
  [{ latency: { warning: '31ms', critical: '1s' } }],
  [{ certificate_days: { warning: 9, critical: 3 } }],
])('%j matches the response', (assert) => {
  expect(failures(assert)).toEqual([]);
});

test.each([
  [{ status: [204, '3xx'] }, 'critical: status is 200, expected 204, 300-399'],
  [{ header: { 'X-Missing': '*' } }, 'critical: header x-missing is missing'],
  [
    { header: { 'Content-Type': 'text/*' } },
    'critical: header content-type is "application/json; charset=utf-8", expected "text/*"',
  ],
  [{ body: ['green', 'ready!'] }, 'critical: body lacks "ready!"'],
  [{ body_not: 'green' }, 'critical: body contains "green"'],
  [{ json: { '$.status': 'red' } }, 'critical: $.status is "green", expected "red"'],
  [{ json: { '$.nope.deep': 1 } }, 'critical: $.nope.deep is missing'],
  [{ json: { 'queue[0].depth': { max: 5 } } }, 'critical: queue[0].depth is 7, expected at most 5'],
  [{ json: { 'queue[0].depth': { min: 8 } } }, 'critical: queue[0].depth is 7, expected at least 8'],
  [{ json: { status: { max: 5 } } }, 'critical: status is "green", expected a number'],
  [{ json: { status: { not: 'green' } } }, 'critical: status is "green", expected another value'],
  [{ json: { 'queue[0].depth': { above: 7 } } }, 'critical: queue[0].depth is 7, expected more than 7'],
  [{ json: { 'queue[0].depth': { below: 7 } } }, 'critical: queue[0].depth is 7, expected less than 7'],
  [{ json: { status: { one_of: ['a', 1] } } }, 'critical: status is "green", expected "a" or 1'],
  [{ json: { nope: { none_of: [1], min: 0 } } }, 'critical: nope is missing'],
  [{ json: { none: { exists: true } } }, 'critical: none is null, expected a value'],
  [{ json: { '$.length': 3 } }, 'critical: $.length is 4, expected 3'],
  [{ json: { constructor: 1 } }, 'critical: constructor is missing'],
  [{ latency: { warning: '30ms', critical: '1s' } }, 'warning: the response took 30 ms'],
  [{ latency: { critical: '20ms' } }, 'critical: the response took 30 ms'],
  [{ certificate_days: { warning: 14, critical: 7 } }, 'warning: the certificate is valid for 10 more days'],
  [{ certificate_days: { critical: 10 } }, 'critical: the certificate is valid for 10 more days'],
])('%j does not match the response', (assert, text) => {
  expect(failures(assert)).toEqual([text]);
});

test('an assertion that cannot be checked in a body of more than 1 MiB says so', () => {
  const body = Buffer.from(`{"status":"green"}${' '.repeat(1_048_576)}`);
  const length = 'the body is longer than 1 MiB, and only its first MiB is checked';
  expect(failures({ json: { status: 'green' } }, { body })).toEqual([`critical: ${length}`]);
  expect(failures({ body: ['green', 'ready'] }, { body })).toEqual([
    `critical: body lacks "ready"; ${length}`,
  ]);
  expect(failures({ body_not: 'red' }, { body })).toEqual([`warning: ${length}`]);
  expect(failures({ body: 'green' }, { body })).toEqual([]);
});

test('a body that is not JSON, and a response without a certificate, fail their assertions', () => {
  expect(failures({ json: { a: 1 } }, { body: Buffer.from('<html>') })).toEqual([
    'critical: body is not JSON',
  ]);
  expect(failures({ certificate_days: { warning: 1 } }, { certificate: null })).toEqual([
    'critical: there is no certificate',
  ]);
});

test.each([
  ['{"city": "K\\u00f6ln"}', 'Köln'],
  ['{"path":"a\\/b"}', 'a/b'],
  ['{\n  "status": "UP"\n}', '"status":"UP"'],
  ['{\n  "status": "UP"\n}', '"status": "UP"'],
])('the JSON body %j contains %j', (json, text) => {
  const body = Buffer.from(json);
  expect(failures({ body: text }, { body })).toEqual([]);
  expect(failures({ body_not: text }, { body })).toEqual([`critical: body contains "${text}"`]);
});

test('a page that is not JSON keeps its spaces and escapes', () => {
  const body = Buffer.from('<script>show({"city": "K\\u00f6ln"})</script>');
  expect(failures({ body_not: ['Köln', '"city":"'] }, { body })).toEqual([]);
});

test.each([
  [[{ state: 'up' }], 'up', []],
  [[{ state: 'up' }, { name: 'spare' }, { state: 'up' }], 'up', []],
  [[{ state: 'up' }, { state: 'down' }, { state: 'gone' }], 'up', ['is "down", expected "up"']],
  [[{ state: 'up' }, { state: 'down' }], { not: 'down' }, ['is "down", expected another value']],
  [[{ name: 'spare' }, 'state', null], 'up', ['is missing']],
  [[], 'up', ['is missing']],
])('a path without an index is compared in each item of %j with %j', (items, expected, texts) => {
  const body = Buffer.from(JSON.stringify({ items }));
  expect(failures({ json: { 'items.state': expected } }, { body })).toEqual(
    texts.map((text) => `critical: items.state ${text}`),
  );
});

test('exists: false forbids a key of the response, and not of the items in a list', () => {
  const withBody = (json: string) =>
    failures({ json: { message: { exists: false } } }, { body: Buffer.from(json) });
  expect(withBody('[{"message":"hello"}]')).toEqual([]);
  expect(withBody('{"message":"no database"}')).toHaveLength(1);
});

test('all failed assertions are listed', () => {
  expect(failures({ status: 201, body: 'x', latency: { warning: '1ms' } })).toHaveLength(3);
});

test('body_equals compares the whole body, without the white space at its ends', () => {
  const withBody = (body: string) => failures({ body_equals: 'OK' }, { body: Buffer.from(body) });
  expect(withBody(' OK\r\n')).toEqual([]);
  expect(withBody('NOT OK')).toEqual(['critical: body is "NOT OK", expected "OK"']);
});

test.each([{ body_equals: 'OK' }, { body_pattern: '*K' }])(
  '%j fails for a body whose end is not read',
  (assert) => {
    expect(failures(assert, { body: Buffer.from('OK'.padEnd(1_048_577)) })).toEqual([
      expect.stringMatching(/^critical: .* longer than 1 MiB/),
    ]);
  },
);

const latin1 = (text: string) => Buffer.from(text, 'latin1');

test.each([
  ['the header', 'text/html; charset=ISO-8859-1', latin1('Übersicht'), 'Übersicht'],
  ['a quoted name in the header', 'text/plain;Charset="windows-1252"', latin1('5 \x80'), '5 €'],
  [
    'the header, with two bytes for a character',
    'text/html; charset=Shift_JIS',
    latin1('\x93\xfa\x96\x7b'),
    '日本',
  ],
  ['a meta element', 'text/html', latin1('<meta charset="iso-8859-15">5 \xa4'), '5 €'],
  [
    'http-equiv',
    'text/html',
    latin1('<META http-equiv=Content-Type content="text/html; charset=latin1">Ü'),
    'Ü',
  ],
  [
    'an XML declaration',
    'application/xml',
    latin1('<?xml version="1.0" encoding="ISO-8859-1"?><a>Ü</a>'),
    'Ü',
  ],
  ['a byte order mark', 'text/plain; charset=latin1', Buffer.from('\ufeffÜbersicht', 'utf16le'), 'Übersicht'],
  ['the header and not the page', 'text/html; charset=utf-8', Buffer.from('<meta charset=latin1>Ü'), 'Ü'],
  ['UTF-8 for an unknown name', 'text/html; charset=none', Buffer.from('Übersicht'), 'Übersicht'],
  ['a name that Node.js lacks', 'text/html; charset=iso-8859-16', latin1('\xaa'), 'Ș'],
  ['a name that browsers refuse', 'text/html; charset=iso-2022-kr', latin1('a'), '\ufffd'],
  ['UTF-8 for JSON with a wrong header', 'application/json; charset=latin1', Buffer.from('"Ü"'), 'Ü'],
])('the charset of the body is taken from %s', (_, type, body, text) => {
  const page = { headers: { 'content-type': type }, body };
  expect(failures({ body: text, body_pattern: `*${text}*` }, page)).toEqual([]);
  expect(failures({ body_not: text }, page)).toEqual([`critical: body contains "${text}"`]);
});

test('JSON in another charset and headers in UTF-8 are compared as text', () => {
  const headers = {
    'content-type': 'application/json; charset=ISO-8859-1',
    'x-site': Buffer.from('Köln').toString('latin1'),
  };
  const assert = { json: { state: 'grün' }, header: { 'X-Site': 'Köln' } };
  expect(failures(assert, { headers, body: latin1('{"state":"grün"}') })).toEqual([]);
});

test('every named entity of HTML is decoded', () => {
  const page = { body: Buffer.from('<p>Der Dienst ist nicht verf&uuml;gbar &#x1F6A7;</p>') };
  expect(failures({ body: 'verfügbar 🚧', body_not: 'nicht verfügbar' }, page)).toEqual([
    'critical: body contains "nicht verfügbar"',
  ]);
});

test.each(['nicht&nbsp;verf&#252;gbar', 'nicht\n   verf&uuml;gbar'])(
  'only in HTML, %j has one space',
  (text) => {
    const found = (type: string) =>
      failures(
        { body_not: 'nicht verfügbar' },
        { headers: { 'content-type': type }, body: Buffer.from(text) },
      );
    expect([found('text/html').length, found('text/plain').length]).toEqual([1, 0]);
  },
);

test('a text matches as the browser shows it, and a failure mentions upper and lower case', () => {
  const page = { body: Buffer.from('<h1>Welcome to Fish &amp; Chips</h1>') };
  expect(failures({ body: ['Fish & Chips', 'Fish &amp; Chips'] }, page)).toEqual([]);
  expect(failures({ body_not: 'Fish & Chips' }, page)).toEqual(['critical: body contains "Fish & Chips"']);
  expect(failures({ body: 'welcome' }, page)).toEqual([
    'critical: body lacks "welcome" (upper and lower case differ)',
  ]);
});

test('after a *, each part must have the key', () => {
  const body = Buffer.from(JSON.stringify({ parts: { db: { error: 'down' }, cache: { status: 'UP' } } }));
  expect(failures({ json: { '$.parts.*.status': 'UP' } }, { body })).toEqual([
    'critical: $.parts.db.status is missing',
  ]);
  expect(failures({ json: { '$.parts.*.fatal': { exists: false } } }, { body })).toEqual([]);
});

test('an asserted number is measured and can warn, and * stands for every key', () => {
  const body = Buffer.from('{"parts":{"db":{"up":true,"depth":150},"mail":{"up":false,"depth":"3"}}}');
  const depth = (max: number) => ({ json: { '$.parts.*.depth': { max, warning: { max: 100 } } } });
  expect(failures(depth(1_000), { body })).toEqual([
    'warning: $.parts.db.depth is 150, expected at most 100',
  ]);
  expect(failures(depth(120), { body })).toEqual(['critical: $.parts.db.depth is 150, expected at most 120']);
  expect(failures({ json: { '$.parts.*.up': true } }, { body })).toEqual([
    'critical: $.parts.mail.up is false, expected true',
  ]);
  expect(() => assertion(depth(100))).toThrow('before the critical one');
  const metrics: Metric[] = [];
  assertResponse(
    assertion(depth(1_000)),
    { response: { ...response, body }, latencyMs: 1, wallMs: 0 },
    metrics,
  );
  expect(metrics).toMatchObject([
    { name: '$.parts.db.depth', value: 150, warning: '~:100', critical: '~:1000' },
    { name: '$.parts.mail.depth', value: 3 },
  ]);
});
