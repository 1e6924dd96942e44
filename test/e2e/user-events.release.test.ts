/** User events, queries, check events and key rotation by gossip, with and without a server. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import type { LocalEvent } from '../../proto/schema/local-event.ts';
import { program } from '../launcher/command.ts';
import { run, type TestAgent, TestFleet, until } from './agents.ts';

const oldKey = Buffer.alloc(32, 7).toString('base64');

let fleet: TestFleet;
let server: TestAgent;
let web: TestAgent;
let shop: TestAgent;

beforeAll(async () => {
  fleet = await TestFleet.create();
  const file = join(fleet.folder, 'cluster.json');
  await writeFile(file, JSON.stringify({ encrypt: oldKey, gossip_profile: 'local' }));
  const config = ['--config', file];
  server = await fleet.start('server', ['--server', '--bootstrap-expect', '1', ...config]);
  const joining = ['--join', server.gossip, ...config];
  web = await fleet.start('web', joining);
  shop = await fleet.start('shop', joining);
  await allAreAlive();
});

afterAll(() => fleet.stop());

/** A key operation counts the members that its agent knows, and each agent has its own member list. */
async function allAreAlive(): Promise<void> {
  for (const agent of [server, web, shop]) {
    await fleet.until(`${agent.name} knows all three`, async () => {
      const members = await agent.get<Array<{ Status: number }>>('/v1/agent/members');
      return members?.filter(({ Status }) => Status === 1).length === 3;
    });
  }
}

interface ListedEvent {
  readonly Name: string;
  readonly Payload: string | null;
}

const command = (agent: TestAgent, ...args: string[]) => run(...args, '--http-addr', agent.url);
const text = (payload: string | null) => Buffer.from(payload ?? '', 'base64').toString();

test('user events of Serf and Consul reach all agents and blocking queries', async () => {
  const held = shop.get<ListedEvent[]>('/v1/event/list?name=deploy&index=1&wait=20s');
  expect((await command(web, 'event', 'deploy', 'v1.2')).exitCode).toBe(0);
  expect((await held)?.map(({ Name, Payload }) => [Name, text(Payload)])).toEqual([['deploy', 'v1.2']]);
  await web.fetch('PUT', '/v1/event/fire/only-shop?node=^shop$', 'now');
  await until('the event is at the shop', async () => {
    const events = await shop.get<ListedEvent[]>('/v1/event/list?name=only-shop');
    return events?.length === 1;
  });
  await until('the first event is at the server', async () => {
    const events = await server.get<ListedEvent[]>('/v1/event/list?name=deploy');
    return events?.length === 1;
  });
  const elsewhere = await server.get<ListedEvent[]>('/v1/event/list');
  expect(elsewhere?.map(({ Name }) => Name)).toEqual(['deploy']);
});

test('all agents respond to a query, or only the selected one', async () => {
  const all = await command(web, 'query', 'rollcall:health', '--ack', '--timeout', '1s');
  expect(all.lines.at(-1)).toBe('3 members received the query, 3 responses.');
  const one = await command(web, 'query', 'rollcall:health', '--node', 'shop', '--timeout', '500ms');
  expect(one.lines[0]).toMatch(/^shop: \{"Node":"shop",/);
  expect(one.lines.at(-1)).toBe('1 response.');
});

test('without a server, other agents see the failed check of an agent', async () => {
  await web.fetch('PUT', '/v1/agent/check/register', { Name: 'job', TTL: '10m', Status: 'passing' });
  await server.process.kill();
  // Until then, the few transmissions of an event may be spent on the dead server.
  for (const agent of [web, shop]) {
    await until('the failure of the server arrived', async () => {
      const failed = await agent.get<LocalEvent[]>('/v1/events/local?kind=node.failed');
      return failed?.some(({ Node }) => Node === 'server');
    });
  }
  const following = new ManagedProcess('follow', [
    ...[program, 'events', '--local', '--follow', '--kind', 'check.changed'],
    ...['--http-addr', shop.url],
  ]);
  const local = async () =>
    (await shop.get<LocalEvent[]>('/v1/events/local?node=web&check=job&kind=check.changed')) ?? [];
  let flips = 0;
  // Events before the follower has connected are not sent to it.
  await until('the follower saw one', async () => {
    flips += 1;
    await web.fetch('PUT', `/v1/agent/check/${flips % 2 === 1 ? 'fail' : 'pass'}/job`);
    return following.lines.some((line) => line.includes('web/job'));
  });
  await following.kill();
  await web.fetch('PUT', '/v1/agent/check/warn/job?note=slow');
  // Gossip does not keep the order, so an earlier change may arrive after the last one.
  const last = await until('the last change', async () => (await local()).find(({ To }) => To === 'warning'));
  expect(last).toMatchObject({ Output: 'slow', Cause: 'ttl' });
  expect(last).not.toHaveProperty('Offset');
  const reported = async () => (await local()).reduce((sum, { Omitted }) => sum + 1 + Omitted, 0);
  await expect.poll(reported, { timeout: 30_000 }).toBe(flips + 1);
  server.restart();
  await until('the server is back', () => web.get<string>('/v1/status/leader').then(Boolean));
});

interface Pool {
  readonly Keys: Readonly<Record<string, number>>;
  readonly PrimaryKeys: Readonly<Record<string, number>>;
}

test('a key rotation waits for a failed member, and then all members have only the new key', async () => {
  await allAreAlive();
  shop.process.signal('SIGSTOP');
  await until('the shop has failed', async () => {
    const { lines } = await command(web, 'members', '--status', 'failed');
    return lines.some((line) => line.startsWith('shop'));
  });
  const rotating = command(web, 'keyring', 'rotate');
  await until('it waits for the shop', async () => {
    const { lines } = await command(web, 'keyring', 'rotate', '--status');
    return lines.some((line) => /waiting for failed members.*: shop/.test(line));
  });
  shop.process.signal('SIGCONT');
  expect((await rotating).exitCode).toBe(0);
  await allAreAlive();
  const [pool] = (await shop.get<Pool[]>('/v1/operator/keyring'))!;
  const [key] = Object.keys(pool!.Keys);
  expect(key).not.toBe(oldKey);
  expect(pool).toMatchObject({ Keys: { [key!]: 3 }, PrimaryKeys: { [key!]: 3 } });
  expect(Object.keys(pool!.Keys)).toHaveLength(1);
});

test('after a key rotation, a restarted agent uses the stored key for gossip and RPC', async () => {
  await web.process.kill();
  web.restart();
  await until('web is connected to a server', async () => {
    const info = await web.get<{ Servers: { Current: string } }>('/v1/agent/info');
    return info?.Servers.Current === 'server';
  });
  // The agent connects to the servers of its last run without waiting for gossip.
  await allAreAlive();
  const refused = await command(web, 'keyring', 'remove', oldKey);
  expect(refused.exitCode).toBe(0);
  const bad = await command(web, 'keyring', 'use', oldKey);
  expect(bad.exitCode).toBe(1);
  expect(bad.lines.join('\n')).toContain('3/3 nodes reported failure');
});
