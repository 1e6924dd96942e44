import { expect, test } from 'vitest';
import { Api, unreachable } from '../../../agent/cli/http-api.ts';
import { ask, fakeAgent } from './harness.ts';

test('a response that is not JSON is an error', async () => {
  const { code, error } = await ask({ 'GET /v1/agent/members': { body: '<html>\u001b[31m' } }, ['members']);
  expect(code).toBe(1);
  expect(error).toMatch(/did not return JSON \("<html>\ufffd\[31m"\): is it an agent\?\n$/);
});

test.each([
  ['10.0.0.1', 'http://10.0.0.1:8500'],
  ['http://web-1:80/', 'http://web-1:80'],
  ['[::1]:9000', 'http://[::1]:9000'],
  ['https://example.com:443/ops/rollcall/ui/nodes', 'https://example.com:443/ops/rollcall'],
  ['::1', 'http://[::1]:8500'],
])('the address %s has the URL %s', (address, base) => {
  expect(new Api(address).base).toBe(base);
});

test.each(['10.0.0.0/8', 'http://web-1/v1/kv', 'http://web-1/a?b'])(
  'the address %s is refused',
  (address) => {
    expect(() => new Api(address)).toThrow('--http-addr');
  },
);

test('a refused connection to the default port of HTTPS mentions the port of a proxy', () => {
  const messageFor = (address: string) =>
    unreachable(new Api(address).base, { code: 'ECONNREFUSED' }).message;
  expect(messageFor('https://example.com')).toContain('such as :443');
  expect(messageFor('https://example.com:443')).not.toContain('proxy');
});

test('an incomplete response is an error', async () => {
  const agent = await fakeAgent(() => ({
    headers: { 'content-length': '100' },
    stream: (response) => void response.write('[{', () => response.destroy()),
  }));
  await expect(new Api(agent.address).json('/v1/agent/members')).rejects.toThrow(/was cut off/);
});

test('an error response without a body has its HTTP status', async () => {
  const agent = await fakeAgent(() => ({ status: 405, body: '' }));
  await expect(new Api(agent.address).put('/v1/x')).rejects.toMatchObject({ status: 405, code: 1 });
});

test('query parameters are encoded; one without a value has only its name', async () => {
  const agent = await fakeAgent(() => ({ body: [] }));
  await new Api(agent.address).get('/v1/x', { stale: '', tag: ['a&b', 'c'], none: undefined });
  expect([...agent.requests[0]!.query]).toEqual([
    ['stale', ''],
    ['tag', 'a&b'],
    ['tag', 'c'],
  ]);
});
