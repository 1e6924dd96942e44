import { expect, test } from 'vitest';
import { redactor } from '../../../proto/secrets/redact.ts';

const redactText = (text: string, secrets: readonly string[]) => redactor(secrets)(text);

test('a secret is hidden everywhere, including its URL encoding', () => {
  expect(redactText('GET http://x/?t=a%2Fb%20c: a/b c a/b c', ['a/b c'])).toBe(
    'GET http://x/?t=(hidden): (hidden) (hidden)',
  );
});

test('a secret that contains another one is hidden as a whole', () => {
  expect(redactText('token-long', ['token', 'token-long'])).toBe('(hidden)');
});

test('values that are too short are not replaced', () => {
  expect(redactText('abc', ['', 'b', 'abc'])).toBe('abc');
});

test('passwords in URLs are hidden in all outputs', () => {
  const output = `Get "https://ann:s3cret,p@ss@shop.example/health?a=b": redirected to http://ann:s3cret@[::1]:80/x
postgres://shop:pw@db/shop http://:pw@shop`;
  expect(
    redactText(output, []),
  ).toBe(`Get "https://ann:***@shop.example/health?a=b": redirected to http://ann:***@[::1]:80/x
postgres://shop:***@db/shop http://:***@shop`);
});

test('a password that is not percent-encoded is hidden up to the last @', () => {
  expect(redactText('Get "https://ann:p@ss/w0rd#1@shop/": ask bob@shop', [])).toBe(
    'Get "https://ann:***@shop/": ask bob@shop',
  );
});

test('a URL without a password is not changed', () => {
  const output = 'http://shop:8080/ann:x@y http://ann@shop/ http://[::1]:80/?to=a:b@c mail:ann@shop';
  expect(redactText(output, [])).toBe(output);
});

const secret = 'Grün/"a b"&<c>';

test.each([
  ['in lower case', secret.toLowerCase()],
  ['in upper case', secret.toUpperCase()],
  ['in a path', encodeURI(secret)],
  ['in a form', new URLSearchParams({ a: secret }).toString().slice(2)],
  ['percent-encoded twice', encodeURIComponent(encodeURIComponent(secret))],
  ['in JSON', String.raw`Gr\u00fcn\/\"a b\"\u0026\u003cc\u003e`],
  ['in JSON in JSON', JSON.stringify(JSON.stringify(secret)).slice(3, -3)],
  ['in HTML', 'Gr&#252;n&#x2F;&quot;a b&#34;&amp;&lt;c&gt;'],
  ['in HTML with named entities', 'Gr&uuml;n&sol;&quot;a b&quot;&amp;&lt;c&gt;'],
  ['as bash prints it without a locale', String.raw`Gr\303\274n/"a b"&<c>`],
  ['in base64', Buffer.from(secret).toString('base64')],
])('a secret is hidden %s, and the text around it is not changed', (_, echo) => {
  expect(redactText(`İ 5%20\\n ${echo} &amp; End`, [secret])).toBe('İ 5%20\\n (hidden) &amp; End');
});

test('a secret that looks like the name of an entity is hidden once', () => {
  expect(redactText('a &hunter22; b', ['hunter22'])).toBe('a &(hidden); b');
});

test('a short secret is not hidden at the start of a longer word', () => {
  expect(redactText('Production -pprod', ['prod'])).toBe('Production -p(hidden)');
});

test('the text next to a cut does not tell whether it is a part of a secret', () => {
  const redact = redactor(['opensesame']);
  expect(redact('a opense|same b', /\|/g)).toBe('a (hidden)|(hidden) b');
  expect(redact('a opensx|xame b', /\|/g)).toBe('a (hidden)|(hidden) b');
});
