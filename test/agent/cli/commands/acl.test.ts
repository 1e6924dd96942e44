import { expect, test } from 'vitest';
import { until } from '../../../e2e/agents.ts';
import { AgentHarness } from '../../agent-harness.ts';
import { rollcall } from '../harness.ts';

/** A real server after `rollcall acl bootstrap`, and commands with the management token. */
async function start() {
  const agent = new AgentHarness();
  agent.write('acl: {enabled: true, default_policy: deny}');
  await agent.start();
  const run = (args: readonly string[]) =>
    rollcall(['acl', ...args, '--http-addr', agent.url, '--format', 'json']);
  const { SecretID } = JSON.parse(
    await until('the bootstrap succeeds', async () => (await run(['bootstrap'])).out || undefined),
  );
  const acl = (...args: string[]) => run([...args, '--token', SecretID]);
  await acl('policy', 'create', '--name', 'nodes', '--rules', 'node_prefix "" { policy = "read" }');
  return { agent, acl };
}

test('a policy of the anonymous token applies to requests without a token', async () => {
  const { agent, acl } = await start();
  expect((await agent.request('GET', '/v1/agent/members')).json()).toEqual([]);
  expect((await acl('token', 'update', '--id', 'anonymous', '--policy-name', 'nodes')).error).toBe('');
  expect((await agent.request('GET', '/v1/agent/members')).json()).toMatchObject([{ Name: 'web-1' }]);
});

test('a token keeps its rights when its description changes', async () => {
  const { acl } = await start();
  const created = await acl('token', 'create', '--policy-name', 'nodes', '--service-identity', 'shop');
  const updated = await acl(
    'token',
    'update',
    '--id',
    JSON.parse(created.out).AccessorID,
    '--description',
    'new',
  );
  expect(JSON.parse(updated.out)).toMatchObject({
    Description: 'new',
    Policies: [{ Name: 'nodes' }],
    ServiceIdentities: [{ ServiceName: 'shop' }],
  });
});

test('an unknown policy is not reported as an unknown token', async () => {
  const { acl } = await start();
  expect((await acl('policy', 'read', '--name', 'other')).error).toBe(
    'rollcall: no policy has the name "other"\n',
  );
});
