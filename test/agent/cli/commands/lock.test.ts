import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

test.each([
  ['--lock-delay 0s', 'It must be a duration'],
  ['--lock-delay 7s', '--lock-delay must be at least 3s longer than --stop-timeout (5s)'],
  ['--stop-timeout 18s', '--lock-delay must be at least 3s longer than --stop-timeout (18s)'],
  ['--lock-delay 5m --stop-timeout 2m', '--lock-delay must be at most 60s'],
  ['--ttl 5s', '--ttl must be between 10s and 24h'],
])('lock refuses %s', async (options, message) => {
  const result = await ask({}, ['lock', 'job', ...options.split(' '), '--', 'true']);
  expect(result).toMatchObject({ code: 2, error: expect.stringContaining(message), requests: [] });
});

test('lock does not wait if the token may not write the key', async () => {
  const answers = {
    'PUT /v1/session/create': { body: { ID: 'id' } },
    'PUT /v1/session/destroy/id': { body: true },
    'PUT /v1/txn': { status: 409, body: { Results: null, Errors: [{ What: 'Permission denied' }] } },
  };
  const { code, error, requests } = await ask(answers, ['lock', 'job', '--', 'true']);
  expect([code, error]).toEqual([1, 'rollcall: Permission denied\n']);
  expect(requests.at(-1)!.path).toBe('/v1/session/destroy/id');
});
