import { expect, test } from 'vitest';
import { isExpected } from '../../../../../proto/errors.ts';
import type { RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { TestCluster, until } from '../../../cluster.ts';

const agent: RpcPeer = { nodeId: 'a', node: 'web-1', kind: 'agent', clusterId: '' };
const garbage = [
  null,
  7,
  'x',
  [],
  {},
  { identity: null },
  { messages: 3 },
  { messages: [null] },
  { body: {} },
  { query: 1 },
];

test('invalid parameters of any method give an expected error', async () => {
  const cluster = new TestCluster('invalid');
  const server = await cluster.grow(1);
  const { calls, messages, streams } = server.handlers!;
  // These methods need no parameters.
  const careless = [
    'status',
    'status.full',
    'bootstrap.status',
    'fleet.list',
    'cron.secrets',
    'cursor.list',
    'customerNotice.list',
    'server.health',
    'autopilot.config',
    'leader.time',
    'server.clock',
    'server.load',
    'cluster.directory',
    'server.list',
    'silence.list',
    'outage.list',
    'maintenance.turns',
    'notify.settings',
    'problems.list',
    'sso.status',
    'statusPage.read',
    'upgrade.finalize',
  ];
  for (const [method, call] of Object.entries(calls)) {
    for (const params of careless.includes(method) ? [] : garbage) {
      const answer = (async (): Promise<unknown> => call(params as never, agent))();
      const outcome = await until(cluster, answer).then(
        () => 'answered',
        (error: unknown) => (isExpected(error) ? 'refused' : error),
      );
      expect([method, params, outcome]).toEqual([method, params, 'refused']);
    }
  }
  for (const params of garbage) {
    for (const message of Object.values(messages)) {
      for (const kind of ['agent', 'server'] as const) message(params as never, { ...agent, kind });
    }
    for (const method of ['events.read', 'catalog.indexes'] as const) {
      const stream = streams[method](params as never, agent, new AbortController().signal);
      await expect(stream[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: 'BAD_REQUEST' });
    }
  }
  await cluster.settle(1_000);
  expect(server.halted).toBeNull();
  expect(server.raft!.role).toBe('leader');
});
