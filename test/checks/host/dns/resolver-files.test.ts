import { expect, test } from 'vitest';
import {
  cachedFile,
  parseHosts,
  parseNsswitch,
  parseResolvConf,
} from '../../../../checks/host/dns/resolver-files.ts';

test('the hosts file may contain aliases, comments and both address families', () => {
  const hosts = parseHosts(
    '127.0.0.1 localhost # me\n\n192.0.2.1  Web web.test\n2001:db8::1 web\n# 1.1.1.1 no\nweb 1\n',
  );
  expect(hosts.get('web')).toEqual([
    { address: '192.0.2.1', family: 4 },
    { address: '2001:db8::1', family: 6 },
  ]);
  expect(hosts.get('web.test')).toHaveLength(1);
  expect(hosts.has('no')).toBe(false);
});

test('resolv.conf contains name servers, search list and options', () => {
  const text =
    'nameserver 192.0.2.53\nnameserver ::1\nsearch a.test b.test.\noptions edns0 ndots:2 timeout:3\n; x\n';
  expect(parseResolvConf(text)).toEqual({
    servers: [
      { host: '192.0.2.53', port: 53 },
      { host: '::1', port: 53 },
    ],
    search: ['a.test', 'b.test'],
    ndots: 2,
    timeoutMs: 3_000,
  });
});

test('without resolv.conf, the name server is 127.0.0.1 and the search list is the domain of the host', () => {
  expect(parseResolvConf('', 'db1.prod.test')).toEqual({
    servers: [{ host: '127.0.0.1', port: 53 }],
    search: ['prod.test'],
    ndots: 1,
    timeoutMs: 5_000,
  });
});

test.each([
  ['passwd: files\n', ['files: SUCCESS', 'dns: SUCCESS']],
  ['hosts:\tfiles dns # x\n', ['files: SUCCESS', 'dns: SUCCESS']],
  [
    'hosts: files mdns4_minimal [NOTFOUND=return] dns\n',
    ['files: SUCCESS', 'mdns4_minimal: SUCCESS NOTFOUND', 'dns: SUCCESS'],
  ],
  ['hosts: resolve [!UNAVAIL=return] dns', ['resolve: SUCCESS NOTFOUND TRYAGAIN', 'dns: SUCCESS']],
])('nsswitch.conf with %j', (text, wanted) => {
  const sources = parseNsswitch(text).map(({ name, final }) => `${name}: ${[...final].join(' ')}`);
  expect(sources).toEqual(wanted);
});

test('a hosts file that could not be read without free file descriptors is not cached as empty', async () => {
  const reads = [
    () => Promise.reject(Object.assign(new Error('too many open files'), { code: 'EMFILE' })),
    () => Promise.resolve('192.0.2.1 web'),
  ];
  const hosts = cachedFile('/etc/hosts', String, () => reads.shift()!());
  await expect(hosts()).rejects.toMatchObject({ code: 'EMFILE' });
  expect(await hosts()).toBe('192.0.2.1 web');
  expect(await hosts()).toBe('192.0.2.1 web');
});
