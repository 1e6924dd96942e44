import { expect, test } from 'vitest';
import { defaultTls } from '../../../../checks/host/network/http-connect.ts';
import { withSettingsForServer } from '../../../../checks/host/network/redirect-settings.ts';
import type { HttpRequest } from '../../../../proto/runtime/check-host.ts';

/** `chain` has the URL of the definition and those of the redirects, with spaces between them. */
function follow(chain: string, more: Partial<HttpRequest> = {}) {
  const urls = chain.split(' ');
  const headers = ['Authorization', 'X-Api-Key', 'User-Agent'].map((name) => [name, 'x'] as const);
  const limits = { timeoutMs: 1, bodyBytesMax: 1, redirectsMax: 10 };
  const isSecretHeader = (name: string) => name !== 'User-Agent';
  const request = { method: 'GET', url: urls.at(-1)!, headers, body: '', isSecretHeader, ...limits, ...more };
  return withSettingsForServer(request, urls.slice(0, -1));
}

const [all, notSensitive, onlyPublic] = [
  'Authorization X-Api-Key User-Agent',
  'X-Api-Key User-Agent',
  'User-Agent',
];

test.each([
  ['https://shop.test/a https://shop.test/b', all, all],
  ['https://shop.test https://www.shop.test', all, all],
  ['https://www.shop.test https://shop.test', all, all],
  ['http://shop.test https://www.shop.test', all, all],
  ['http://shop.test:8080 https://WWW.shop.test:8080', all, all],
  ['https://shop.test https://www.shop.test:8443', onlyPublic, all],
  ['http://shop.test:8080 https://shop.test', onlyPublic, all],
  ['https://shop.test https://login.shop.test', onlyPublic, all],
  ['https://shop.test https://wwwshop.test', onlyPublic, notSensitive],
  ['https://shop.test https://www.shop.test.example', onlyPublic, notSensitive],
  ['https://www.shop.test https://login.shop.test', onlyPublic, notSensitive],
  ['https://shop.test https://sso.example https://api.shop.test', onlyPublic, notSensitive],
  ['https://shop.test https://sso.example https://shop.test', all, all],
  ['https://shop.test http://shop.test', onlyPublic, onlyPublic],
  ['https://shop.test:8443 http://www.shop.test:8443', onlyPublic, onlyPublic],
  ['http://shop.test https://shop.test http://shop.test', onlyPublic, onlyPublic],
])('after %s, the headers are %s, and with trust_redirects %s', (chain, byDefault, trusted) => {
  for (const [trustsRedirects, expected] of [
    [false, byDefault],
    [true, trusted],
  ] as const) {
    const { request, withheld } = follow(chain, { trustsRedirects });
    const missing = all.split(' ').filter((name) => !expected.includes(name));
    expect(request.headers.map(([name]) => name).join(' ')).toBe(expected);
    expect(withheld).toEqual(missing.map((name) => `the header ${name}`));
  }
});

test('the password, the body and the client certificate follow as secret headers do', () => {
  const tls = { ...defaultTls, serverName: 'shop.test', certFile: '/cert', keyFile: '/key' };
  const more = { headers: [['Host', 'shop.test']] as const, body: 'x', tls };
  expect(follow('https://ann:pw@shop.test https://www.shop.test', more)).toMatchObject({
    request: {
      url: 'https://ann:pw@www.shop.test/',
      headers: [],
      tls: { serverName: '', certFile: '/cert' },
    },
    withheld: [],
  });
  expect(follow('https://ann:pw@shop.test https://other.test', more)).toMatchObject({
    request: { url: 'https://other.test/', headers: [], tls: { certFile: '', keyFile: '' } },
    withheld: ['the password of the URL', 'the body', 'the client certificate'],
  });
  expect(
    follow('https://shop.test https://other.test', { body: 'x', trustsRedirects: true }).withheld,
  ).not.toContain('the body');
});
