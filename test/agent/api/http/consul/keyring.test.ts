import { expect, test } from 'vitest';
import type { HttpGossip } from '../../../../../agent/api/http/context.ts';
import { ExpectedError } from '../../../../../proto/errors.ts';
import type { KeyReport } from '../../../../../proto/gossip/keyring-operations.ts';
import { recordedExchanges, shapeOf, startApi, type TestApi, type TestResponse } from '../harness.ts';

const recorded = recordedExchanges('keyring');
const key = 'BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwc=';

const success: KeyReport = {
  members: 2,
  succeeded: 2,
  failures: {},
  silent: [],
  keys: { [key]: 2 },
  primaryKeys: { [key]: 2 },
  rings: { a: [key], b: [key] },
};

/** The combined report of all members. */
async function members(report: Partial<KeyReport> = {}): Promise<{ api: TestApi; calls: string[] }> {
  const calls: string[] = [];
  const api = await startApi({
    gossip: {
      keys: async (operation, asks) => {
        calls.push(`${operation} ${asks}`);
        return { ...success, ...report };
      },
    },
  });
  return { api, calls };
}

function again(api: TestApi, name: string): Promise<TestResponse> {
  const { method, path, query, body } = recorded.get(name)!.request;
  return api.request(`${path}${query ? `?${query}` : ''}`, {
    method,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
}

test('the key list has the recorded form, with one pool', async () => {
  const { api } = await members();
  const response = await again(api, 'keyring list, local-only');
  expect(shapeOf(response.json())).toEqual(shapeOf(recorded.get('keyring list, local-only')!.response.body));
  expect(response.json()).toMatchObject([{ Keys: { [key]: 2 }, PrimaryKeys: { [key]: 2 }, NumNodes: 2 }]);
  expect((await api.request('/v1/operator/keyring?rings')).json()).toMatchObject([{ Rings: { a: [key] } }]);
});

test('POST installs a key, PUT makes it primary, DELETE removes it', async () => {
  const { api, calls } = await members();
  for (const name of ['keyring install', 'keyring use', 'keyring remove']) {
    const response = await again(api, name);
    expect([name, response.status, response.text]).toEqual([name, 200, '']);
  }
  expect(calls.map((line) => line.split(' ')[0])).toEqual(['install', 'use', 'remove']);
});

test('members that reject a key are named with the reason, as recorded', async () => {
  const failures = { a: 'Requested key is not in the keyring', b: 'Requested key is not in the keyring' };
  const { api } = await members({ failures, succeeded: 0 });
  const response = await again(api, 'keyring use an unknown key');
  expect([response.status, response.text]).toEqual([
    500,
    '3 errors occurred:\n\t* dc1 (LAN) error: 2/2 nodes reported failure\n\t* a: Requested key is not in the keyring\n\t* b: Requested key is not in the keyring\n\n',
  ]);
  const plain = await members({ failures: { dev: 'this agent has no gossip encryption' }, members: 1 });
  const without = await again(plain.api, 'keyring without encryption');
  expect(without.status).toBe(recorded.get('keyring without encryption')!.response.status);
  expect(without.text).toMatch(/^2 errors occurred:\n\t\* dc1 \(LAN\) error: 1\/1 nodes reported failure/);
});

test('members without a response are named: a change fails, a list succeeds', async () => {
  const { api } = await members({ silent: ['b'], succeeded: 1 });
  const response = await again(api, 'keyring install');
  expect([response.status, response.text]).toEqual([
    500,
    '2 errors occurred:\n\t* dc1 (LAN) error: 1/2 nodes reported success\n\t* b: no answer\n\n',
  ]);
  expect((await api.request('/v1/operator/keyring')).json()).toMatchObject([
    { Messages: { b: 'no answer' }, Keys: { [key]: 2 } },
  ]);
});

test('wrong keyring requests are rejected', async () => {
  const api = await startApi({
    gossip: {
      keys: async () => {
        throw new ExpectedError(
          'BAD_REQUEST',
          'a gossip key is base64 of 16, 24 or 32 bytes; this one has 2',
        );
      },
    },
  });
  const relay = await again(api, 'keyring list, bad relay-factor');
  expect([relay.status, relay.text]).toEqual([
    400,
    recorded.get('keyring list, bad relay-factor')!.response.bodyText,
  ]);
  const response = await again(api, 'keyring install, no body');
  expect([response.status, response.text]).toEqual([
    400,
    recorded.get('keyring install, no body')!.response.bodyText,
  ]);
  const bad = await again(api, 'keyring install, bad key');
  expect([bad.status, bad.text]).toEqual([
    500,
    '1 error occurred:\n\t* dc1 (LAN) error: a gossip key is base64 of 16, 24 or 32 bytes; this one has 2\n\n',
  ]);
});

test('a key rotation can be started, watched, resumed and aborted', async () => {
  const said: string[] = [];
  const running = {
    state: 'running',
    step: 'use',
    reason: 'no answer from b',
    to: 'new',
    from: 'old',
  } as const;
  const keyRotation: HttpGossip['keyRotation'] = {
    status: () => running,
    start: async (to) => {
      said.push(`start ${to}`);
      return { ...running, step: null };
    },
    resume: () => {
      said.push('resume');
      return running;
    },
    abort: async () => {
      throw new ExpectedError('BAD_REQUEST', 'there is no key rotation to abort');
    },
  };
  const api = await startApi({ gossip: { keyRotation } });
  const path = '/v1/agent/key-rotation';
  expect((await api.request(path)).json()).toEqual({
    State: 'running',
    Step: 'use',
    Reason: 'no answer from b',
    To: 'new',
    From: 'old',
  });
  expect((await api.request(path, { method: 'PUT' })).json()).toMatchObject({ State: 'running', Step: '' });
  await api.request(path, { json: { Key: key } });
  await api.request(`${path}?resume`, { method: 'PUT' });
  expect(said).toEqual(['start null', `start ${key}`, 'resume']);
  const response = await api.request(path, { method: 'DELETE' });
  expect([response.status, response.text]).toEqual([400, 'there is no key rotation to abort']);
  expect((await api.request(path, { json: { Key: 7 } })).status).toBe(400);
});
