import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

test('force-leave --prune removes a member whose name has a slash', async () => {
  const answers = {
    'PUT /v1/agent/force-leave/web%2F3': {},
    'GET /v1/agent/members': { body: [{ Name: 'web/4', Status: 1 }] },
  };
  const { code, out, requests } = await ask(answers, ['force-leave', 'web/3', '--prune']);
  expect({ code, out }).toEqual({ code: 0, out: 'web/3 was removed.\n' });
  expect(requests.find(({ method }) => method === 'PUT')!.query.has('prune')).toBe(true);
});

test('force-leave fails for an alive member, and names the command that removes it', async () => {
  const answers = {
    'PUT /v1/agent/force-leave/web': {},
    'GET /v1/agent/members': { body: [{ Name: 'web', Status: 2 }] },
  };
  for (const format of ['table', 'json'])
    expect(await ask(answers, ['force-leave', 'web', '--format', format])).toMatchObject({
      code: 1,
      out: '',
      error: expect.stringContaining('web is alive and was not removed. Run `sudo rollcall leave`'),
    });
});

test('force-leave does not remove a running host that gossip cannot reach, and names the remote agent', async () => {
  const answers = {
    'GET /v1/status/cluster': { body: { Leader: 's1' } },
    'GET /v1/lists/checks': { body: { Rows: [{ Node: 'home', NodeState: 'alive' }] } },
  };
  const { code, error, requests } = await ask(answers, ['force-leave', 'home']);
  expect([code, error]).toEqual([1, expect.stringMatching(/home is alive .* --role remote/)]);
  expect(requests.map(({ method }) => method)).not.toContain('PUT');
});
