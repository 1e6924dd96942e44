import { expect, test } from 'vitest';
import { AgentHarness } from '../../agent-harness.ts';
import { ask, rollcall } from '../harness.ts';

test('status counts hosts, targets, jobs and services, and has the summary and the entries of rollcall problems', async () => {
  const harness = new AgentHarness();
  harness.write('services: [{name: shop}]\nchecks: [{id: backup, ttl: 10m, start_period: 0s}]');
  await harness.start();
  const run = (...argv: string[]) => rollcall([...argv, '--http-addr', harness.url]);
  const poll = (...argv: string[]) => expect.poll(async () => (await run(...argv)).out, { timeout: 60_000 });
  await poll('status').toMatch(/^Services +1: /m);
  await harness.request('PUT', '/v1/apply', {
    cron_jobs: [
      { name: 'a', every: '1d' },
      { name: 'b', every: '1d' },
    ],
  });
  await harness.request('PUT', '/v1/agent/check/fail/backup?note=too+old');
  await poll('status').toMatch(/^Problems +1 problem/m);

  const { code, out } = await run('status');
  expect(code).toBe(0);
  expect(out).toMatch(
    /^Servers +1 of 1 alive: web-1 \(leader\)\nHosts +1: 1 critical\nWebsites and devices +none\nCron jobs +2: /m,
  );
  expect(out).toMatch(/^Notifications +Nobody is notified: .*`rollcall apply notify.yaml`/ms);
  expect(out).toMatch(/^critical +backup on web-1 is critical: too old \(web-1\/backup\), began [^,]*$/m);
  expect(out).toContain(`Problems              ${(await run('problems')).out.split('\n')[0]}\n`);
  expect(JSON.parse((await run('status', '--format', 'json')).out)).toMatchObject({
    Leader: 'web-1',
    Jobs: { Total: 2 },
    Services: { Total: 1 },
    ProblemCounts: { Open: 1 },
  });

  await harness.request('PUT', '/v1/agent/check/pass/backup');
  await poll('problems').not.toContain('web-1/backup');
  await harness.request('PUT', '/v1/agent/check/fail/backup');
  await poll('problems').toMatch(/web-1\/backup\), began .*, has since recovered and failed again/);

  await harness.request('PUT', '/v1/agent/check/register', { Name: 'raid', TTL: '10m', Status: 'warning' });
  await poll('problems').toMatch(/^warning +raid on web-1 has a warning/m);
  await harness.request('PUT', '/v1/agent/check/fail/raid');
  await poll('problems').toMatch(/web-1\/raid\), began .* as a warning,\s+became\s+critical/s);
});

const cluster = (Leader: string, ...states: string[]) => ({
  'GET /v1/status/cluster': {
    body: {
      Agent: 's1',
      Datacenter: 'dc1',
      Error: '',
      Leader,
      Servers: states.map((State, at) => ({ Name: `s${at + 1}`, State })),
    },
  },
});

test('without a leader, status shows the servers and no counts, and fails', async () => {
  const { code, out, error } = await ask(cluster('', 'alive', 'failed', 'failed'), ['status']);
  expect(out).toBe(
    'Agent                 s1 in dc1\nServers               1 of 3 alive, no leader: s1, s2 (failed), s3 (failed)\n',
  );
  expect([code, error]).toEqual([1, expect.stringContaining('`sudo rollcall doctor` shows the cause')]);
});

test.each([
  ['was shut down', undefined],
  ['was reported as shut down (unconfirmed)', true],
])('status and problems name a host that %s', async (text, ShutdownUnconfirmed) => {
  const Rows = [{ Name: 'web-2', Status: 'shutdown', Since: '', ExpectedBy: '', ShutdownUnconfirmed }];
  const answers = {
    ...cluster('s1', 'alive'),
    'GET /v1/lists/nodes': {
      body: { Total: 1, Matching: 1, Statuses: [{ Status: 'shutdown', Count: 1 }], Rows },
    },
    'GET /v1/lists/services': { body: { Total: 0, Statuses: [] } },
    'GET /v1/problems': { body: { Problems: [], Services: [], Nodes: { Alive: 0, Expected: 1 } } },
  };
  const { out } = await ask(answers, ['status']);
  expect(out).toMatch(/^Hosts +1: 1 shut down$/m);
  // This agent does not answer the request for the receivers.
  expect(out).not.toContain('Nobody is notified');
  expect(out).toContain(`web-2 ${text} and is expected back`);
  expect((await ask(answers, ['problems'])).out).toContain(`web-2 ${text} and is expected back`);
});
