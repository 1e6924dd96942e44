import { expect, test } from 'vitest';
import { SigningKeys } from '../../../../server/api/acl/signing-keys.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { methodOf, portsOf } from './fixtures.ts';

/** An auth method whose URL has the key `a`. */
function start() {
  const clock = new VirtualClock();
  const url = { keyIds: ['a'], status: 200, hangs: false, requests: 0 };
  const warnings: string[] = [];
  const request = async () => {
    url.requests++;
    if (url.hangs) await new Promise(() => {});
    const body = JSON.stringify({ keys: url.keyIds.map((kid) => ({ kty: 'RSA', kid })) });
    return { status: url.status, headers: {}, body };
  };
  const ports = portsOf(clock, request, (line) => void warnings.push(line));
  const keys = new SigningKeys(methodOf({ JWKSURL: 'http://nomad' }), ports);
  const find = async (keyId: string) => (await keys.find(keyId)).map(({ kid }) => kid);
  return { clock, url, warnings, find };
}

test('logins share one request, and later ones use its keys', async () => {
  const { url, find } = start();
  expect([...(await Promise.all([find('a'), find('a')])), await find('a')]).toEqual([['a'], ['a'], ['a']]);
  expect(url.requests).toBe(1);
});

test('a new key works for the first login that uses it', async () => {
  const { clock, url, find } = start();
  await find('a');
  url.keyIds.push('b');
  const found = find('b');
  await clock.settleFor(1_000);
  expect(await found).toEqual(['b']);
});

test('unknown key ids cause one request in a second', async () => {
  const { clock, url, find } = start();
  for (let n = 0; n < 100; n++) {
    void find(`unknown-${n}`);
    await clock.settleFor(25);
  }
  expect(url.requests).toBe(3);
});

test('a key that was removed stops working after 5 minutes', async () => {
  const { clock, url, find } = start();
  await find('a');
  url.keyIds = ['b'];
  clock.runFor(301_000);
  expect(await find('a')).toEqual([]);
});

test('while the URL fails or hangs, the last keys work and one warning is logged', async () => {
  const { clock, url, warnings, find } = start();
  await find('a');
  url.status = 502;
  for (const hangs of [false, false, true]) {
    url.hangs = hangs;
    await clock.settleFor(301_000);
    expect(await find('a')).toEqual(['a']);
  }
  expect(warnings).toEqual(['auth method ci: error checking JWKSURL: HTTP 502']);
});

test('a login does not learn why the URL fails', async () => {
  const { url, find } = start();
  url.status = 502;
  await expect(find('a')).rejects.toThrow(
    /^the keys of the auth method cannot be loaded: see the log of the leader$/,
  );
});

test('when 256 logins wait for the URL, further ones are refused unless their key is known', async () => {
  const { url, find } = start();
  await find('a');
  url.hangs = true;
  for (let n = 0; n < 256; n++) void find('unknown');
  await expect(find('unknown')).rejects.toMatchObject({ code: 'BUSY' });
  expect(await find('a')).toEqual(['a']);
});
