import { expect, test } from 'vitest';
import { addressOfPointer, parseLookup } from '../../../../agent/api/dns/lookup.ts';

const service = (name: string, tag = '') => ({ of: 'service', service: name, tag });

test.each([
  ['', { of: 'domain' }],
  ['web-1.node', { of: 'node', node: 'web-1' }],
  ['web-1.example.node.dc1', { of: 'node', node: 'web-1.example' }],
  ['web.service', service('web')],
  ['web.service.dc1', service('web')],
  ['web.service.dc1.dc', service('web')],
  ['v1.2.web.service', service('web', 'v1.2')],
  ['node.service', service('node')],
  ['_web._tcp.service', service('web')],
  ['_web._v1.service.dc1', service('web', 'v1')],
  ['_web._tcp', service('web')],
  ['_web._tcp.dc1', service('web')],
  ['cb00715c.addr.dc1', { of: 'address', hex: 'cb00715c' }],
])('%s is the lookup %j', (name, lookup) => {
  expect(parseLookup(name === '' ? [] : name.split('.'), 'dc1')).toEqual(lookup);
});

test.each(['service', 'node.dc1', 'dc1', '_tcp.service', 'service.dc1'])(
  '%s exists without records',
  (name) => {
    expect(parseLookup(name.split('.'), 'dc1')).toEqual({ of: 'nothing' });
  },
);

test.each(['web', 'web.service.dc2', 'x.query', 'xyz.addr', 'web.service.dc1.x', 'a.b.c'])(
  '%s does not exist',
  (name) => {
    expect(parseLookup(name.split('.'), 'dc1')).toEqual({ of: 'unknown' });
  },
);

test('addresses of PTR queries are read, other names are not', () => {
  const read = (name: string) => addressOfPointer(name.split('.'));
  expect(read('4.0.0.127.in-addr.arpa')).toBe('127.0.0.4');
  expect(read(`6.0.0.0.${'0.'.repeat(20)}8.b.d.0.1.0.0.2.ip6.arpa`)).toBe(
    '2001:0db8:0000:0000:0000:0000:0000:0006',
  );
  for (const name of ['0.0.127.in-addr.arpa', 'x.0.0.127.in-addr.arpa', '1.ip6.arpa', 'example.test', 'arpa'])
    expect(read(name)).toBeNull();
});
