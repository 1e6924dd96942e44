import { expect, test } from 'vitest';
import { AgentHarness } from '../../agent-harness.ts';

test.each(['/v1/catalog/service/db?stale', '/v1/lists/nodes'])(
  '%s does not go through the past while a restarted server applies its log again',
  async (path) => {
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
    const answer = await agent.request('GET', path);
    expect(answer.text).toContain('192.0.2.2');
  },
);
