// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the tests need this syntax in plain strings
import { expect, test } from 'vitest';
import { hideInCheck, hideInUrl } from '../../../proto/secrets/shown.ts';

const same = 'same';

test.each([
  ['https://shop.example', same, same],
  ['http://[::1]:8080/api/v1/health-check/?full=true&page=2', same, same],
  ['https://shop/blog/winter-sale', 'https://shop/blog/(hidden)', same],
  ['https://t.example/bot123456:TOKEN/status', 'https://t.example/(hidden)/status', 'as for anyone'],
  ['https://shop/hooks/swordfish', 'https://shop/hooks/(hidden)', 'as for anyone'],
  ['https://shop/0b5e8f1c-1d2e-4f3a-9b8c-7d6e5f4a3b2c', 'https://shop/(hidden)', 'as for anyone'],
  ['https://shop/qwertzuiopasdf/xkqzvw/s3cr3t', 'https://shop/(hidden)/(hidden)/(hidden)', 'as for anyone'],
  [
    'https://shop/?k=swordfish&swordfish&key=1#id=a/swordfish',
    'https://shop/?k=(hidden)&(hidden)&key=(hidden)#id=a/(hidden)',
    'as for anyone',
  ],
  ['https://shop/?c3dvcmRmaXNoMQ==', 'https://shop/?(hidden)', 'as for anyone'],
  ['https://shop/status;jsessionid=A1', 'https://shop/(hidden)', 'as for anyone'],
  ['https://sk_live_1:@shop/', 'https://(hidden)@shop/', 'as for anyone'],
  ['https://ann:p@ss/w0rd@shop/', 'https://(hidden)@shop/', 'as for anyone'],
  ['https://ann:p/ss@shop/', '(hidden)', 'as for anyone'],
  ['https://ann:${file:/etc/a}@${env:HOST}/bot${file:/etc/b}/?key=${env:KEY}', same, same],
  ['${env:BASE}/A1b2C3', '${env:BASE}/(hidden)', 'as for anyone'],
])('%s', (url, forAnyone, forAuthor) => {
  const shown = forAnyone === same ? url : forAnyone;
  expect(hideInUrl(url, 'anyone')).toBe(shown);
  expect(hideInUrl(url, 'author')).toBe(forAuthor === same ? url : shown);
  expect(hideInUrl(shown, 'anyone')).toBe(shown);
});

test('a check keeps its references, options, thresholds and paths', () => {
  const check = {
    disk: '/var',
    proxy: 'none',
    Header: { Accept: ['text/html'], Authorization: ['Bearer ${file:/etc/a}'] },
    args: ['check_db', '-w', '80%', '--password', '${env:PW}', '/var/lib/db'],
  };
  expect(hideInCheck(check, 'author')).toEqual(check);
});

test('a check hides what no name marks as a secret', () => {
  const check = {
    proxy: 'http://ann:swordfish@proxy:3128',
    header: { 'X-Tenant': ['swordfish'] },
    body: 'swordfish',
    SNMPCommunity: 'swordfish',
    env: { DSN: 'mysql://ann:swordfish@db', PGPASSWORD: '/swordfish' },
    args: ['db', '-p', 'swordfish', '-pswordfish', '--pw=swordfish', 'https://shop/hook/swordfish'],
  };
  expect(JSON.stringify(hideInCheck(check, 'author'))).not.toContain('swordfish');
});

test('a common word after a short option may be a password', () => {
  const { args } = hideInCheck(
    { args: ['db', '-p', 'admin', '-C', 'public', '-w', '80', 'status'] },
    'author',
  );
  expect(args).toEqual(['db', '-p', '(hidden)', '-C', '(hidden)', '-w', '80', 'status']);
});
