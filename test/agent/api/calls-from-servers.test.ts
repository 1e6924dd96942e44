import { expect, test } from 'vitest';
import { makeAgentRpcHandlers } from '../../../agent/api/calls-from-servers.ts';
import type { LocalCheck } from '../../../agent/local/types.ts';
import { localHost } from '../local/harness.ts';

const server = { nodeId: 's', node: 's1', kind: 'server', clusterId: 'c' } as const;

const neverAsked = { answer: () => ({ holder: null }) };

function ask(checks: Array<Partial<LocalCheck>>, ids: string[], node = 'web-1', peer: object = server) {
  const { local } = localHost();
  local.checks = () => checks as LocalCheck[];
  const callbacks = makeAgentRpcHandlers('web-1', local, neverAsked, {
    gossip: () => null,
    token: () => undefined,
    testChecks: async () => [],
    targetCheck: () => undefined,
    recheckForOthers: () => null,
    runHistory: () => null,
  });
  return callbacks.calls!['agent.output']!({ node, checks: ids }, peer as typeof server);
}

const door = { id: 'door', output: 'open', resultAtWallMs: 5 };

test('agent.output returns the newest outputs of the requested checks', async () => {
  const checks = [
    door,
    { id: 'lamp', output: 'on', resultAtWallMs: 6 },
    { id: 'new', output: '', resultAtWallMs: 0 },
  ];
  expect(await ask(checks, ['door', 'new', 'nope'])).toEqual({
    outputs: { door: { output: 'open', atWallMs: 5 } },
  });
});

test('a response has a size limit, and further outputs are left out', async () => {
  const long = 'x'.repeat(600_000);
  const checks = ['a', 'b', 'c'].map((id) => ({ id, output: long, resultAtWallMs: 1 }));
  const { outputs } = await ask(checks, ['a', 'b', 'c']);
  expect(Object.keys(outputs)).toEqual(['a']);
});

test('only servers may request outputs, and only for this node', async () => {
  await expect(ask([door], ['door'], 'web-2')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(ask([door], ['door'], 'web-1', { ...server, kind: 'agent' })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
});
