import { expect, test } from 'vitest';
import { listOf } from '../../../../proto/parse/address-lists.ts';
import {
  isOutside,
  judgeUplink,
  type Sign,
  type UplinkVerdict,
} from '../../../../server/leader/targets/uplink-verdict.ts';

/** Each sign is written as its name, its state and its addresses. */
const examples: Array<[what: string, signs: string[], verdict: UplinkVerdict, before?: UplinkVerdict]> = [
  ['nothing is known', [], 'unclear'],
  ['one website is silent', ['shop silent 192.0.2.1'], 'unclear'],
  [
    'one website has addresses in several networks',
    ['shop silent 192.0.2.1 203.0.113.1 2001:db8::1'],
    'unclear',
  ],
  ['two checks of one target are silent', ['shop silent 192.0.2.1', 'shop silent 203.0.113.1'], 'unclear'],
  ['two networks are silent', ['shop silent 192.0.2.1', 'blog silent 203.0.113.1'], 'lost'],
  ['two IPv6 networks are silent', ['shop silent 2001:db8::1', 'blog silent 3fff:1::1'], 'lost'],
  [
    'a third network answers',
    ['shop silent 192.0.2.1', 'blog silent 203.0.113.1', 'chat answers 198.51.100.1'],
    'works',
  ],
  [
    'a third network may yet answer',
    ['shop silent 192.0.2.1', 'blog silent 203.0.113.1', 'ping awaited 198.51.100.1'],
    'doubted',
  ],
  [
    'one machine has many names',
    ['shop silent 192.0.2.1', 'blog silent 192.0.2.1', 'chat silent 192.0.2.1'],
    'doubted',
  ],
  ['one provider is silent', ['shop silent 198.51.100.1', 'blog silent 198.51.7.200'], 'doubted'],
  [
    'one IPv6 provider is silent',
    ['shop silent 2001:db8:1::1', 'blog silent 2001:0DB8:ffff:2::1'],
    'doubted',
  ],
  [
    'one machine may have an address of each family',
    ['shop silent 192.0.2.1', 'blog silent 2001:db8::1'],
    'doubted',
  ],
  [
    'an IPv4 address is written as IPv6',
    ['shop silent 192.0.2.1', 'blog silent ::ffff:c000:202', 'x silent 3fff::1'],
    'doubted',
  ],
  [
    'the IPv6 addresses show one provider',
    ['shop silent 192.0.2.1 2001:db8::1', 'blog silent 203.0.113.1 2001:db8::2'],
    'doubted',
  ],
  [
    'a CDN has several networks',
    ['shop silent 192.0.2.1', 'blog silent 203.0.113.1', 'docs silent 192.0.2.9 203.0.113.9'],
    'doubted',
  ],
  ['the addresses are not known', ['shop silent', 'blog silent', 'docs silent 192.0.2.1'], 'doubted'],
  [
    'only the name server has failed',
    ['shop silent 192.0.2.1', 'blog silent 203.0.113.1', 'blog unresolved 203.0.113.1'],
    'doubted',
  ],
  ['one name has expired', ['shop silent 192.0.2.1', 'shop unresolved 192.0.2.1'], 'unclear'],
  ['a new leader knows nothing yet', [], 'lost', 'lost'],
  ['a new leader has only a doubt to go on', [], 'doubted', 'doubted'],
  ['the connection is back', ['shop silent 192.0.2.1', 'chat answers 198.51.100.1'], 'works', 'lost'],
];

test.each(examples)('the verdict if %s', (_, written, verdict, before = undefined) => {
  const signs = written.map((text): Sign => {
    const [name, state, ...addresses] = text.split(' ');
    return { name: name!, state: state as Sign['state'], addresses };
  });
  expect([judgeUplink(signs, before), judgeUplink(signs.toReversed(), before)]).toEqual([verdict, verdict]);
});

test.each([
  ['203.0.113.1', [], true],
  ['2001:db8:2::1', [], true],
  ['shop.example.com', ['203.0.113.1'], true],
  ['shop.example.com', [], true],
  ['shop', ['203.0.113.1'], true],
  ['nas.example.com', ['192.168.1.5'], false],
  ['nas.example.com', ['2001:db8:2::1', '10.0.0.5'], false],
  ['printer.example.com', ['2001:db8:1::9'], false],
  ['www.example.com', ['198.51.100.7'], false],
  ['192.168.1.1', [], false],
  ['100.64.0.1', [], false],
  ['fd00::1', [], false],
  ['fe80::1%eth0', [], false],
  ['127.0.0.53', [], false],
  ['printer', [], false],
  ['printer.lan', [], false],
  ['app.localhost', [], false],
])('whether %s with the addresses %j is outside', (host, addresses, expected) => {
  expect(isOutside(host, addresses, listOf(['2001:db8:1::2/64', '198.51.100.7/32']))).toBe(expected);
});
