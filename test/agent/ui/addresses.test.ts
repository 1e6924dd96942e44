import { expect, test } from 'vitest';
import { isLocalUrl, splitAtAddresses } from '../../../agent/ui/text/addresses.ts';

test('only a loopback address is local', () => {
  const local = ['http://127.0.0.1:8500', 'http://localhost:9000/mon', 'http://[::1]:8500'];
  const others = ['https://rollcall.example.com', 'http://10.8.0.1:8500', 'http://127.example.com', ''];
  expect([...local, ...others].filter(isLocalUrl)).toEqual(local);
});

test.each([
  ['See https://www.example.com/contact.', ['https://www.example.com/contact']],
  [
    '(http://a.example/b_(c)), or https://ada@a.example?x=1!',
    ['http://a.example/b_(c)', 'https://ada@a.example?x=1'],
  ],
  [
    'Ask support@example.com, or mailto:a@example.com.',
    ['mailto:support@example.com', 'mailto:a@example.com'],
  ],
  ['ftp://a.example, tel:123, root@host, jürgen@example.com and https://', []],
])('the links in "%s"', (text, links) => {
  const parts = splitAtAddresses(text);
  expect(parts.flatMap(({ href }) => href ?? [])).toEqual(links);
  expect(parts.map((part) => part.text).join('')).toBe(text);
});
