/** The keys and commands that decide about problems, from the file of an agent to the servers. */
import { Resolver } from 'node:dns/promises';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { type TestAgent, TestFleet } from './agents.ts';

let fleet: TestFleet;
let server: TestAgent;

beforeAll(async () => {
  fleet = await TestFleet.create();
  server = (await fleet.startServers(1))[0]!;
});
afterAll(() => fleet.stop());

/** Resolves when the servers have its check `backup`. */
async function start(name: string, config: object): Promise<TestAgent> {
  const file = join(fleet.folder, `${name}.json`);
  await writeFile(file, JSON.stringify({ checks: [{ id: 'backup', ttl: '1m' }], ...config }));
  const agent = await fleet.start(name, ['--join', server.gossip, '--config', file]);
  await waitFor(name, 'check.added');
  return agent;
}

async function nodesWith(kind: string): Promise<string[]> {
  const events = (await server.get<HealthEvent[]>('/v1/events?after=0')) ?? [];
  return events.filter(({ Kind }) => Kind === kind).map(({ Node }) => Node);
}

function waitFor(node: string, kind: string) {
  return fleet.until(`${kind} of ${node}`, async () => (await nodesWith(kind)).includes(node), 30_000);
}

test('a host that is shut down is missing until force-leave, and one that leaves is not', async () => {
  const leaving = await start('leaving', { missing_after: '1s' });
  const stopped = await start('stopped', { missing_after: '2s' });
  await leaving.fetch('PUT', '/v1/agent/leave');
  await waitFor('leaving', 'node.left');
  stopped.process.signal('SIGTERM');
  await waitFor('stopped', 'node.missing');
  expect(await nodesWith('node.missing')).toEqual(['stopped']);
  expect((await server.fetch('PUT', '/v1/agent/force-leave/stopped')).status).toBe(200);
  await waitFor('stopped', 'node.retired');
});

test('checks that only notify or wait for their hours leave a service in discovery', async () => {
  const agent = await start('web', {
    missing_after: 'never',
    services: [{ name: 'shop', min_passing: 2 }],
    checks: [
      { id: 'backup', ttl: '25h', status: 'critical', affects_discovery: false },
      { id: 'work', tcp: '127.0.0.1:9', cron: '0 0 29 2 *' },
      { id: 'alias', alias_service: 'shop', status: 'passing' },
    ],
  });
  await waitFor('', 'service.changed');
  await fleet.until(
    'all checks are registered',
    async () => (await server.get<unknown[]>('/v1/health/node/web'))?.length === 4,
  );
  expect(await server.get('/v1/health/service/shop?passing')).toHaveLength(1);
  expect(await server.get('/v1/health/state/critical')).toMatchObject([{ CheckID: 'backup' }]);
  expect((await agent.fetch('GET', '/v1/agent/health/service/id/shop')).status).toBe(200);
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${server.ports.dns}`]);
  expect(await resolver.resolve4('shop.service.consul')).toEqual(['127.0.0.1']);
});
