import { expect, test } from 'vitest';
import { recordedExchanges, shapeOf, startApi, type TestApi, type TestResponse } from '../harness.ts';

const recorded = recordedExchanges('event');

const fire = (api: TestApi, path: string, body?: string) =>
  api.request(`/v1/event/fire/${path}`, { method: 'PUT', ...(body === undefined ? {} : { body }) });

/** Repeats a recorded request. */
function again(api: TestApi, name: string): Promise<TestResponse> {
  const { method, path, query, body } = recorded.get(name)!.request;
  return api.request(`${path}${query ? `?${query}` : ''}`, {
    method,
    ...(typeof body === 'string' ? { body } : {}),
  });
}

test.each(['fire with payload', 'fire without payload', 'fire with filters'])(
  'an answer as the recorded one: %s',
  async (name) => {
    const api = await startApi();
    const response = await again(api, name);
    const { ID: _, ...expected } = recorded.get(name)!.response.body as Record<string, unknown>;
    expect(response.json()).toEqual({ ...expected, ID: expect.stringMatching(/^[0-9a-f-]{36}$/) });
    expect(Object.keys(response.json() as object)).toEqual(Object.keys({ ID: '', ...expected }));
  },
);

test.each(['fire with tag but no service', 'fire without name', 'fire with GET'])(
  'a refusal as the recorded one: %s',
  async (name) => {
    const response = await again(await startApi(), name);
    const { status, bodyText } = recorded.get(name)!.response;
    expect([response.status, response.text]).toEqual([status, bodyText]);
  },
);

test('a wrong regular expression and a large event get the recorded errors', async () => {
  const api = await startApi();
  const bad = await again(api, 'fire with a bad regexp');
  expect(bad.status).toBe(500);
  expect(bad.text).toMatch(/^Invalid node filter: error parsing regexp: /);
  const large = await fire(api, 'big', 'z'.repeat(1_000));
  const name = 'fire with 1000 bytes (over the serf user event limit)';
  expect(large.status).toBe(recorded.get(name)!.response.status);
  expect(large.text).toContain('user event exceeds configured limit of 512 bytes before encoding');
  const foreign = await fire(api, 'deploy?dc=dc9');
  expect([foreign.status, foreign.text]).toEqual([500, 'No path to datacenter']);
});

test('the list has the fired events, and its index is that of the last one', async () => {
  const api = await startApi();
  await fire(api, 'ping');
  const { ID } = (await fire(api, 'deploy', 'v1')).json() as { ID: string };
  const list = await api.request('/v1/event/list');
  const events = list.json() as Array<Record<string, unknown>>;
  expect(events.map(({ Name, LTime }) => [Name, LTime])).toEqual([
    ['ping', 1],
    ['deploy', 2],
  ]);
  expect(shapeOf(events[1])).toEqual(shapeOf((recorded.get('list by name')!.response.body as unknown[])[0]));
  const digits = ID.replaceAll('-', '');
  const folded = BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
  expect(list.header('x-consul-index')).toBe(String(folded));
  const none = await api.request('/v1/event/list?name=nope');
  expect([none.text, none.header('x-consul-index')]).toEqual(['[]', '1']);
});

test('a blocking list returns at the next event with its name, not at others', async () => {
  const api = await startApi();
  await fire(api, 'deploy', '1');
  const index = (await api.request('/v1/event/list?name=deploy')).header('x-consul-index');
  let answered = false;
  const blocked = api.request(`/v1/event/list?name=deploy&index=${index}&wait=60s`).then((response) => {
    answered = true;
    return response;
  });
  await fire(api, 'other');
  await api.request('/v1/event/list');
  expect(answered).toBe(false);
  await fire(api, 'deploy', '2');
  const response = await blocked;
  expect(response.json()).toHaveLength(2);
  expect(response.header('x-consul-index')).not.toBe(index);
});

test('a blocking list returns after its wait, or at once if the index differs', async () => {
  const api = await startApi();
  expect((await api.request('/v1/event/list?index=1&wait=20ms')).text).toBe('[]');
  const far = await api.request('/v1/event/list?index=11794801034626731737&wait=60s');
  expect(far.text).toBe('[]');
  expect((await api.request('/v1/event/list?index=abc')).status).toBe(400);
});

test('Serf events are listed, and reserved names are rejected', async () => {
  const api = await startApi();
  const put = (name: string, body = 'v1') =>
    api.request(`/v1/agent/user-event/${encodeURIComponent(name)}`, { method: 'PUT', body });
  expect((await put('deploy/web 1?coalesce')).json()).toEqual({
    Name: 'deploy/web 1?coalesce',
    Payload: 'djE=',
    Coalesce: false,
  });
  expect((await api.request('/v1/event/list')).json()).toMatchObject([
    { Name: 'deploy/web 1?coalesce', Payload: 'djE=', Version: 0, LTime: 1 },
  ]);
  for (const name of ['rollcall:check', 'consul:event:x']) {
    expect([(await put(name)).status, (await put(name)).text]).toEqual([
      400,
      `event names that begin with "${name.split(':')[0]}:" are reserved`,
    ]);
  }
  expect((await put('big', 'z'.repeat(600))).status).toBe(500);
  expect((await api.request('/v1/agent/user-event/', { method: 'PUT' })).text).toBe('Missing name');
});
