import { expect, test } from 'vitest';
import { ResponseCache } from '../../../../../agent/api/http/consul/response-cache.ts';
import type { EncodedJson } from '../../../../../agent/api/http/json/json-body.ts';
import { VirtualClock } from '../../../../sim/machine/clock.ts';
import { startApi } from '../harness.ts';

function startCache() {
  const clock = new VirtualClock();
  const cache = new ResponseCache(clock);
  const encoded: string[] = [];
  const get = async (key: string, version: string, value: unknown = key) => {
    const body = cache.get(key, version, () => {
      encoded.push(key);
      return value;
    });
    return JSON.parse(((await body) as EncodedJson).bytes.toString()) as unknown;
  };
  return { clock, cache, encoded, get };
}

test('equal requests share the encoded response while the version is the same', async () => {
  const { clock, encoded, get } = startCache();
  expect(await Promise.all([get('a', '1'), get('a', '1', 'other')])).toEqual(['a', 'a']);
  expect(await get('a', '2', 'new')).toBe('new');
  clock.runFor(10_000);
  expect(await get('a', '2', 'later')).toBe('later');
  expect(encoded).toEqual(['a', 'a', 'a']);
});

test('the oldest responses are dropped beyond the size limit', async () => {
  const { encoded, get } = startCache();
  const large = 'x'.repeat(3 * 1024 * 1024);
  for (const key of ['a', 'b', 'c']) await get(key, '1', large);
  await get('c', '1');
  await get('a', '1');
  expect(encoded).toEqual(['a', 'b', 'c', 'a']);
});

test('many small responses count with the memory of their entries', async () => {
  const { encoded, get } = startCache();
  for (let count = 0; count < 20_000; count++) await get(`${count}`, '1');
  encoded.length = 0;
  await get('0', '1');
  await get('19999', '1');
  expect(encoded).toEqual(['0']);
});

test('a response that cannot be made is not kept', async () => {
  const { cache, get } = startCache();
  const fail = () => {
    throw new Error('no');
  };
  await expect(cache.get('a', '1', fail)).rejects.toThrow('no');
  expect(await get('a', '1')).toBe('a');
});

test('cached responses differ by parameter and follow the catalog', async () => {
  const api = await startApi();
  api.server.join('web-1', '10.0.0.1');
  const count = async (path: string) => ((await api.request(path)).json() as unknown[]).length;
  const path = '/v1/health/state/critical';
  expect(await count(path)).toBe(0);
  api.server.flap('ext', 'critical');
  expect([await count(path), await count(path)]).toEqual([1, 1]);
  expect(await count(`${path}?filter=Node==other`)).toBe(0);
  expect(await count('/v1/health/node/ext')).toBe(1);
  api.server.flap('ext', 'passing');
  expect(await count(path)).toBe(0);
  const pretty = await api.request('/v1/health/node/ext?pretty');
  expect(pretty.text).toContain('\n    {');
});

test('a service whose name looks like a parameter does not share its response', async () => {
  const api = await startApi();
  for (const name of ['web', 'web?tag=a']) {
    const json = { Node: 'ext', Address: '10.0.0.1', Service: { ID: name, Service: name } };
    await api.request('/v1/catalog/register', { method: 'PUT', json });
  }
  // Gives the results of both services the same index.
  api.server.flap('ext', 'critical');
  const count = async (path: string) => ((await api.request(path)).json() as unknown[]).length;
  expect(await count('/v1/health/service/web%3Ftag%3Da')).toBe(1);
  expect(await count('/v1/health/service/web?tag=a')).toBe(0);
});

test('cached responses with a filter, node-meta or near follow changes of the metadata of a node', async () => {
  const api = await startApi();
  const register = (env: string) =>
    api.request('/v1/catalog/register', {
      json: { Node: 'db-1', Address: '10.0.0.1', NodeMeta: { env }, Service: { Service: 'db' } },
    });
  await register('prod');
  const paths = [
    '/v1/catalog/nodes?node-meta=env:prod&near=_agent',
    '/v1/catalog/nodes?filter=Meta.env==prod',
    '/v1/catalog/service/db?node-meta=env:prod',
    '/v1/health/service/db?node-meta=env:prod&filter=Service.Service==db',
    '/v1/catalog/services?node-meta=env:prod',
  ];
  const sizes = async () => {
    const answers = await Promise.all(paths.map((path) => api.request(path)));
    return answers.map((answer) => Object.keys(answer.json() as object).length);
  };
  expect([await sizes(), await sizes()]).toEqual([
    [1, 1, 1, 1, 1],
    [1, 1, 1, 1, 1],
  ]);
  await register('test');
  expect(await sizes()).toEqual([0, 0, 0, 0, 0]);
});

test('with ?cached, the second response says that it comes from the cache', async () => {
  const api = await startApi();
  const path = '/v1/health/service/web?cached&filter=Service.ID==web';
  expect((await api.request(path)).header('x-cache')).toBe('MISS');
  const second = await api.request(path);
  expect([second.header('x-cache'), second.header('age')]).toEqual(['HIT', '0']);
});

test('a body that is too large for the cache is shared while it is in use', async () => {
  const { cache } = startCache();
  const get = () => cache.get('a', '1', () => Array(100).fill('x'.repeat(100_000)));
  const first = await get();
  expect((await get()) === first).toBe(true);
});
