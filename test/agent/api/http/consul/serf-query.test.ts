import { expect, test } from 'vitest';
import type { QueryRequest } from '../../../../../agent/gossip/core/membership.ts';
import { startApi, type TestApi } from '../harness.ts';

/** Members that respond to every query, and the queries that they got. */
async function asking(): Promise<{ api: TestApi; calls: QueryRequest[] }> {
  const calls: QueryRequest[] = [];
  const api = await startApi({}, (request) => {
    calls.push(request);
    return {
      acks: ['web-1', 'web-2'],
      answers: [
        { from: 'web-1', payload: Buffer.from('up\n') },
        { from: 'web-2', payload: new Uint8Array(0) },
      ],
    };
  });
  return { api, calls };
}

test('the parameters of a query reach Serf, and its responses reach the client', async () => {
  const { api, calls } = await asking();
  const path =
    '/v1/agent/query-members/uptime?node=web-1&node=web-2&tag=role=web.*&tag=dc==1&ack&relay-factor=2&timeout=3s';
  const response = await api.request(path, { method: 'PUT', body: 'since when?' });
  expect(response.json()).toEqual({
    Acks: ['web-1', 'web-2'],
    Answers: [
      { From: 'web-1', Payload: Buffer.from('up\n').toString('base64') },
      { From: 'web-2', Payload: null },
    ],
  });
  expect(calls).toEqual([
    {
      name: 'uptime',
      payload: new Uint8Array(Buffer.from('since when?')),
      nodes: ['web-1', 'web-2'],
      tags: { role: 'web.*', dc: '=1' },
      ack: true,
      relayFactor: 2,
      timeoutMs: 3_000,
    },
  ]);
});

test("a query without parameters goes to all members with Serf's timeout and no acks", async () => {
  const { api, calls } = await asking();
  await api.request('/v1/agent/query-members/uptime', { method: 'POST' });
  expect(calls).toMatchObject([{ nodes: [], tags: {}, ack: false, relayFactor: 0, timeoutMs: 0 }]);
});

test.each([
  ['', 'Missing name'],
  ['_serf_list-keys', 'query names that begin with "_serf_" are reserved'],
  ['x?tag=role', 'Invalid tag: "role" is not KEY=REGEX'],
  ['x?tag=role=(', 'error parsing regexp: missing closing ): `(`'],
  ['x?relay-factor=9', 'Bad request: Invalid relay-factor: Relay factor must be in range: [0, 5]'],
  ['x?timeout=1h', 'Invalid timeout: it must be a duration of at most 120s'],
  ['x?timeout=soon', 'Invalid timeout: it must be a duration of at most 120s'],
])('rejected: %s', async (path, text) => {
  const { api, calls } = await asking();
  const response = await api.request(`/v1/agent/query-members/${path}`, { method: 'PUT' });
  expect([response.status, response.text, calls]).toEqual([400, text, []]);
});
