import { expect, test } from 'vitest';
import { proxyProblem, remoteUrlProblem } from '../../../proto/remote/url.ts';

test('a URL may have a port and a path, but no secret and nothing that breaks a join token', () => {
  const valid = ['https://a.example', 'http://[::1]:8443/agents/'];
  const invalid = [
    'a.example',
    'wss://a.example',
    'https://me:pw@a.example',
    'https://a.example/?x',
    'https://a/b,c',
    'http://a:0',
  ];
  expect([...valid, ...invalid].filter((url) => remoteUrlProblem(url) === null)).toEqual(valid);
});

test('a proxy needs no scheme, and a password with a bare slash is refused', () => {
  const valid = ['proxy:3128', 'http://me:a%2Fb@proxy:3128/', 'https://proxy'];
  const invalid = [
    '',
    'socks5://proxy:1080',
    'http://me:a/b@proxy:3128',
    'http://me:12/b@proxy:3128',
    'http://me:12#b@proxy:3128',
  ];
  expect([...valid, ...invalid].filter((url) => proxyProblem(url) === null)).toEqual(valid);
});
