import { expect, test } from 'vitest';
import { AgentHarness } from '../../agent-harness.ts';

test('a stale read does not go through the past while a restarted server applies its log again', async () => {
  const agent = new AgentHarness();
  await agent.startForSessions();
  const register = (Address: string) =>
    agent.request('PUT', '/v1/catalog/register', { Node: 'db-1', Address, Service: { Service: 'db' } });
  await register('192.0.2.1');
  for (let round = 0; round < 30; round++)
    await Promise.all(Array.from({ length: 50 }, (_, key) => agent.request('PUT', `/v1/kv/${key}`, round)));
  await register('192.0.2.2');
  await agent.stop();
  await agent.start();
  const answer = await agent.request('GET', '/v1/catalog/service/db?stale');
  expect(answer.json()).toMatchObject([{ Address: '192.0.2.2' }]);
});
