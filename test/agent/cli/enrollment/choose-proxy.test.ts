import { expect, test } from 'vitest';
import { chooseProxy } from '../../../../agent/cli/enrollment/choose-proxy.ts';

test.each([
  ['localhost,*.example.com', 'https://rollcall.example.com:8443', null],
  ['10.0.0.0/8', 'https://10.1.2.3:8443', null],
  ['2001:db8::1', 'https://[2001:db8::1]:8443', null],
  ['example.com:8443', 'https://example.com:8443', null],
  ['example.com:443', 'https://example.com:8443', 'proxy:3128'],
  ['', 'http://example.com', 'proxy:3128'],
])('with no_proxy=%s, the proxy for %s is %s', (noProxy, url, proxy) => {
  const env = { https_proxy: 'proxy:3128', no_proxy: noProxy };
  expect(chooseProxy({ option: undefined, configured: null, env, saved: null }, [url])).toBe(proxy);
});
