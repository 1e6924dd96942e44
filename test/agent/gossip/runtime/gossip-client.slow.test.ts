import { afterEach, expect, test } from 'vitest';
import type { MembershipChange } from '../../../../agent/gossip/core/membership.ts';
import {
  type GossipMembership,
  type GossipStart,
  startGossip,
} from '../../../../agent/gossip/runtime/gossip-client.ts';

const started: GossipMembership[] = [];

afterEach(async () => {
  await Promise.all(started.splice(0).map((gossip) => gossip.stop()));
});

async function start(name: string, options: Partial<GossipStart> = {}): Promise<GossipMembership> {
  const gossip = await startGossip({
    name,
    bind: { host: '127.0.0.1', port: 0 },
    tags: { id: `id-of-${name}`, rc_gossip: '1' },
    config: { leavePropagateMs: 50 },
    ...options,
  });
  started.push(gossip);
  return gossip;
}

const addressOf = ({ local }: GossipMembership) => `${local.host}:${local.port}`;

/** Resolves with the first matching change. */
function change(
  gossip: GossipMembership,
  kind: MembershipChange['kind'],
  name: string,
): Promise<MembershipChange> {
  return new Promise((resolve) => {
    const end = gossip.onChange((seen) => {
      if (seen.kind !== kind || seen.member.name !== name) return;
      end();
      resolve(seen);
    });
  });
}

test('two agents join over real sockets, and a leave is not a failure', async () => {
  const one = await start('one');
  const two = await start('two');
  const seen = change(one, 'joined', 'two');
  expect(await two.join([addressOf(one)])).toEqual({ joined: 1, failures: [] });
  expect((await seen).member).toMatchObject({
    name: 'two',
    state: 'alive',
    tags: { id: 'id-of-two' },
    address: two.local,
  });
  expect(
    two
      .members()
      .map(({ name }) => name)
      .sort(),
  ).toEqual(['one', 'two']);

  const left = change(one, 'left', 'two');
  await two.leave({ forGood: true });
  await two.stop();
  expect((await left).evidence).toBeNull();
  expect(one.members().find(({ name }) => name === 'two')?.state).toBe('left');
});

test('an agent has the coordinates of the members that it has probed', async () => {
  const one = await start('one', { config: { probeIntervalMs: 20 } });
  const two = await start('two');
  expect([...(await one.coordinates()).keys()]).toEqual(['one']);
  await two.join([addressOf(one)]);
  await expect.poll(async () => [...(await one.coordinates()).keys()]).toEqual(['one', 'two']);
  expect((await one.coordinates()).get('two')).toMatchObject({ height: expect.any(Number) });
});

test('members receive tags, user events and queries', async () => {
  const one = await start('one');
  const two = await start('two');
  await two.join([addressOf(one)]);
  const updated = change(one, 'updated', 'two');
  await two.setTags({ id: 'id-of-two', role: 'web' });
  expect((await updated).member.tags).toEqual({ id: 'id-of-two', role: 'web' });
  expect(two.self().tags.role).toBe('web');

  const received = new Promise((resolve) => one.onUserEvent(resolve));
  await two.fireEvent({ name: 'deploy', payload: Buffer.from('v1'), coalesce: false });
  expect(await received).toMatchObject({ name: 'deploy', ltime: 1, coalesce: false });

  one.onQuery(({ name }) => (name === 'uptime' ? Buffer.from('long') : null));
  const request = {
    name: 'uptime',
    payload: new Uint8Array(0),
    nodes: [],
    tags: {},
    ack: true,
    relayFactor: 0,
    timeoutMs: 400,
  };
  const { acks, answers } = await two.query(request);
  expect([...acks].sort()).toEqual(['one', 'two']);
  expect(answers.map(({ from, payload }) => [from, Buffer.from(payload).toString()])).toEqual([
    ['one', 'long'],
  ]);
});

test('a join reports each address that is unreachable, invalid or that of the agent itself', async () => {
  const one = await start('one');
  const gone = await start('gone');
  await gone.stop();
  const result = await one.join([addressOf(one), addressOf(gone), 'host:port:port']);
  expect(result.joined).toBe(0);
  expect(result.failures).toMatchObject([
    { address: addressOf(one), message: 'this is the address of this agent itself' },
    { address: addressOf(gone), message: 'connection refused' },
    { address: 'host:port:port' },
  ]);
});

test('an address without a port uses the port of this agent', async () => {
  const one = await start('one');
  const two = await start('two', { bind: { host: '127.0.0.2', port: one.local.port } });
  expect(await two.join(['127.0.0.1'])).toEqual({ joined: 1, failures: [] });
});

test('`ring` follows a key rotation, and a list has the keys of each member', async () => {
  const [old, young] = [Buffer.alloc(32, 1), Buffer.alloc(16, 2)].map((key) => key.toString('base64'));
  const one = await start('one', { keys: [old!] });
  const two = await start('two', { keys: [old!] });
  await two.join([addressOf(one)]);
  const ring = (gossip: GossipMembership) =>
    gossip.ring().keys.map((key) => Buffer.from(key).toString('base64'));
  expect(ring(two)).toEqual([old]);
  expect(await one.keys('install', young!)).toMatchObject({ members: 2, succeeded: 2, silent: [] });
  await one.keys('use', young!);
  expect([ring(one), ring(two)]).toEqual([
    [young, old],
    [young, old],
  ]);
  expect(await two.keys('list', '')).toMatchObject({
    primaryKeys: { [young!]: 2 },
    rings: { one: [young, old], two: [young, old] },
  });
});

test('an agent cannot join with the name of a running agent', async () => {
  const one = await start('one');
  const other = await start('one', { tags: { id: 'another id' } });
  const message = new Promise((resolve) => other.onMessage(resolve));
  const { joined, failures } = await other.join([addressOf(one)]);
  expect(joined).toBe(0);
  expect(failures[0]?.message).toBe(`the node name "one" is used by a live member at ${addressOf(one)}`);
  expect(await message).toMatchObject({ kind: 'name-taken', other: { name: 'one', id: 'id-of-one' } });
});

test('a port in use rejects with a clear error', async () => {
  const one = await start('one');
  await expect(start('two', { bind: one.local })).rejects.toMatchObject({
    code: 'EADDRINUSE',
    name: 'ListenError',
  });
});

test('tags over the limit are rejected at the start and later', async () => {
  const big = { notes: 'x'.repeat(600) };
  await expect(start('one', { tags: big })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  const one = await start('one');
  await expect(one.setTags(big)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('calls after `stop` reject with STOPPING', async () => {
  const one = await start('one');
  await one.stop();
  await one.stop();
  await expect(one.stats()).rejects.toMatchObject({ code: 'STOPPING' });
});

test('invalid packets are counted and dropped', async () => {
  const one = await start('one');
  const { createSocket } = await import('node:dgram');
  const socket = createSocket('udp4');
  const garbage = Buffer.from('00112233445566', 'hex');
  await new Promise((resolve) => socket.send(garbage, one.local.port, one.local.host, resolve));
  socket.close();
  await expect.poll(async () => (await one.stats()).packets_received).toBe(1);
  const stats = await one.stats();
  expect(Object.keys(stats).filter((name) => name.startsWith('rejected_'))).toHaveLength(1);
});
