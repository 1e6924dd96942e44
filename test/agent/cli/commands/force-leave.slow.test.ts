import { expect, test } from 'vitest';
import { ask, fakeAgent, rollcall } from '../harness.ts';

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

test.for([
  ['refuses a host that the servers keep hearing', Infinity, 1],
  ['waits for the servers to record a failure', 1, 0],
] as const)('if gossip lists a host as failed, force-leave %s', async ([, aliveAnswers, exitCode]) => {
  let asked = 0;
  const agent = await fakeAgent(({ path }) => {
    if (path === '/v1/agent/members') return { body: [{ Name: 'home', Status: 4 }] };
    if (path === '/v1/status/cluster') return { body: { Leader: 's1' } };
    if (path !== '/v1/lists/nodes') return {};
    const State = asked++ < aliveAnswers ? 'alive' : 'failed';
    return { body: { Rows: [{ Name: 'home', State, Since: '2027-01-01T10:00:00Z' }] } };
  });
  const { code, error } = await rollcall(['force-leave', 'home', '--http-addr', agent.address]);
  expect(code).toBe(exitCode);
  expect(/home is alive .* --role remote/.test(error)).toBe(exitCode === 1);
  expect(agent.requests.some(({ method }) => method === 'PUT')).toBe(exitCode === 0);
});

test('force-leave names the silences that it has ended and kept', async () => {
  const plan = { Node: 'web', Maintenance: true, ActiveUntil: '', Next: '2027-01-10T03:00:00Z' };
  const kept = { ...plan, ID: 'a', Cron: '', Reason: 'new disk' };
  let silences = [kept, { ...plan, ID: 'b', Cron: '0 3 * * 0', Reason: 'updates' }];
  const agent = await fakeAgent(({ method, path }) => {
    if (method === 'PUT') silences = [kept];
    return { body: path === '/v1/silences' ? silences : [] };
  });
  expect(await rollcall(['force-leave', 'web', '--http-addr', agent.address])).toMatchObject({
    code: 0,
    error:
      'Ended the repeating maintenance b (updates).\nKept the maintenance a (new disk), which also applies to a new host named web.\n',
  });
});
