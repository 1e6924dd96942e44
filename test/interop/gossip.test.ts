/**
 * Rollcall agents and stock Serf agents in one cluster: both must see the same members, events and queries.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import {
  type GossipMembership,
  type GossipStart,
  type GossipThreadMessage,
  startGossip,
} from '../../agent/gossip/runtime/gossip-client.ts';
import { formatAddress } from '../../proto/parse/address.ts';
import { describeWithPeers } from '../peers.ts';
import { freePort } from '../ports.ts';
import { type SerfOptions, type SerfProcess, startSerf, until } from './serf-process.ts';

const keys = ['AAECAwQFBgcICQoLDA0ODw==', 'EBESExQVFhcYGRobHB0eHyAhIiMkJSYnKCkqKywtLi8='] as const;
const memberProgram = fileURLToPath(new URL('../../test/bench/support/gossip-member.ts', import.meta.url));
/** Minimum time between SIGSTOP and SIGCONT. */
const stoppedMs = 20_000;
const running: { stop(): Promise<void> }[] = [];

afterEach(async () => {
  await Promise.all(running.splice(0).map((agent) => agent.stop()));
});

async function ours(name: string, options: Partial<GossipStart> = {}): Promise<GossipMembership> {
  const gossip = await startGossip({
    name,
    bind: { host: '127.0.0.1', port: 0 },
    tags: { role: 'node', id: `id-of-${name}`, rc_gossip: '1' },
    ...options,
  });
  running.push(gossip);
  return gossip;
}

async function stock(name: string, options: Partial<SerfOptions> = {}): Promise<SerfProcess> {
  const serf = await startSerf({ name, ...options });
  running.push(serf);
  return serf;
}

const hostPort = ({ local }: GossipMembership) => `${local.host}:${local.port}`;
const stateAt = (gossip: GossipMembership, name: string) =>
  gossip.members().find((member) => member.name === name)?.state;

const addressAt = (gossip: GossipMembership, name: string) => {
  const member = gossip.members().find((each) => each.name === name);
  return member?.state === 'alive' ? formatAddress(member.address) : undefined;
};
const addressIn = async (serf: SerfProcess, name: string) =>
  (await serf.members()).find((each) => each.name === name && each.status === 'alive')?.addr;

const hasRing = (gossip: GossipMembership, expected: readonly string[]) =>
  until(`the ring ${expected}`, () => {
    const ring = gossip.ring().keys.map((key) => Buffer.from(key).toString('base64'));
    return ring.join() === expected.join();
  });

interface Mode {
  readonly sealed: Partial<GossipStart>;
  readonly encrypted: Partial<SerfOptions>;
  readonly key: readonly string[];
  /** Third byte of the address of an agent that needs the standard port. */
  readonly net: number;
}

const modes: readonly Mode[] = [
  { sealed: {}, encrypted: {}, key: [], net: 45 },
  { sealed: { keys: [keys[0]] }, encrypted: { encryptKey: keys[0] }, key: [keys[0]], net: 46 },
];

/** A rollcall agent in its own process, so that it can be stopped: `NAME ADDRESS JOIN [KEY]`. */
function startMember(args: readonly string[]) {
  const child = spawn(process.execPath, [memberProgram, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  let output = '';
  child.stdout.on('data', (text) => {
    output += text;
  });
  const kill = (signal: NodeJS.Signals) => child.kill(signal);
  const stop = async () => {
    kill('SIGKILL');
    await ended;
  };
  running.push({ stop });
  return { kill, output: () => output };
}

/** Waits until both sides see the member in this state. */
async function bothSee(
  gossip: GossipMembership,
  serf: SerfProcess,
  name: string,
  state: string,
): Promise<void> {
  await until(`${name} ${state} here`, () => stateAt(gossip, name) === state, 30_000);
  await until(`${name} ${state} there`, async () => (await serf.statusOf(name)) === state, 30_000);
}

describeWithPeers('in one cluster with stock Serf', ['serf'], () => {
  test('Serf accepts an event over TCP that does not fit into a packet', async () => {
    const serf = await stock('stock', {
      encryptKey: keys[0],
      eventHandlers: ['user:large=wc -c > size.txt'],
    });
    // Without push/pull from this side. That of Serf comes after up to 30 s, and is why the counter is
    // checked too.
    const agent = await ours('agent', {
      keys: [keys[0]],
      config: { userEventBytesMax: 1_400, pushPullIntervalMs: 0 },
    });
    await agent.join([`${serf.addr}:${serf.port}`]);
    await agent.fireEvent({ name: 'large', payload: Buffer.alloc(1_300, '\n'), coalesce: false });
    expect(await until('the event', () => serf.handlerOutput('size.txt')?.trim() || undefined)).toBe('1300');
    expect((await agent.stats()).messages_sent_over_tcp).toBeGreaterThan(0);
  });

  test.each([
    ['plain', undefined],
    ['encrypted', keys[0]],
  ])('%s: join, tags, events, queries and leaving in both directions', async (_, key) => {
    const encrypted: Partial<SerfOptions> = key === undefined ? {} : { encryptKey: key };
    const sealed: Partial<GossipStart> = key === undefined ? {} : { keys: [key] };
    const handlers = ['user:deploy=cat > deploy.txt', 'query:uptime=echo long'];
    const serf = await stock('stock', { ...encrypted, tags: { dc: 'east' }, eventHandlers: handlers });
    const agent = await ours('agent', sealed);
    const second = await ours('second', sealed);
    expect(await agent.join([serf.hostPort])).toEqual({ joined: 1, failures: [] });
    // The other direction; the two rollcall agents find each other through Serf.
    await serf.join(hostPort(second));
    await bothSee(agent, serf, 'second', 'alive');
    await bothSee(second, serf, 'agent', 'alive');
    expect(agent.members().find(({ name }) => name === 'stock')?.tags).toEqual({ dc: 'east' });

    await agent.setTags({ id: 'id-of-agent', role: 'web' });
    await serf.setTags({ dc: 'west' });
    await until('our new tags there', async () =>
      (await serf.members()).some(({ name, tags }) => name === 'agent' && tags.role === 'web'),
    );
    await until('its new tags here', () =>
      second.members().some(({ name, tags }) => name === 'stock' && tags.dc === 'west'),
    );

    const receivedved: string[] = [];
    second.onUserEvent(({ name, payload }) => receivedved.push(`${name} ${Buffer.from(payload).toString()}`));
    await serf.event('restart', 'now');
    await agent.fireEvent({ name: 'deploy', payload: Buffer.from('v2'), coalesce: false });
    await until('both events', () => receivedved.length === 2);
    expect(receivedved.sort()).toEqual(['deploy v2', 'restart now']);
    expect(
      await until('the event at its handler', () => serf.handlerOutput('deploy.txt')?.trim() || undefined),
    ).toBe('v2');

    agent.onQuery(({ name }) => (name === 'uptime' ? Buffer.from('short') : null));
    const theirs = await serf.query('uptime', '', ['-timeout=1s', '-relay-factor=1', '-tag=role=^w.b$']);
    expect(theirs).toEqual({ acks: ['agent'], responses: { agent: 'short' } });
    const request = {
      name: 'uptime',
      payload: new Uint8Array(0),
      tags: {},
      ack: true,
      relayFactor: 2,
      timeoutMs: 1_000,
    };
    const mine = await agent.query({ ...request, nodes: ['stock', 'second'] });
    expect([...mine.acks].sort()).toEqual(['second', 'stock']);
    expect(mine.answers.map(({ from, payload }) => [from, Buffer.from(payload).toString()])).toEqual([
      ['stock', 'long\n'],
    ]);

    await second.leave({ forGood: true });
    await second.stop();
    await bothSee(agent, serf, 'second', 'left');
    await serf.leave();
    await until('its goodbye here', () => stateAt(agent, 'stock') === 'left');
  });

  test('a key rotation works from Serf and from rollcall', async () => {
    const serf = await stock('stock', { encryptKey: keys[0] });
    const agent = await ours('agent', { keys: [keys[0]] });
    await agent.join([serf.hostPort]);
    await bothSee(agent, serf, 'agent', 'alive');
    expect(await serf.keys(`-install=${keys[1]}`)).toContain('Successfully installed key');
    await hasRing(agent, [keys[0], keys[1]]);
    expect(await serf.keys(`-use=${keys[1]}`)).toContain('Successfully changed primary key');
    await hasRing(agent, [keys[1], keys[0]]);
    expect((await agent.keys('list', '')).primaryKeys).toEqual({ [keys[1]]: 2 });
    expect(await agent.keys('remove', keys[0])).toMatchObject({ members: 2, succeeded: 2, failures: {} });
    expect(await serf.keys('-list')).toMatch(/EBESExQVFhcYGRobHB0eHyAhIiMkJSYnKCkqKywtLi8=\s+\[2\/2\]/);
    expect(await serf.keys(`-remove=${keys[1]}`)).toContain('Error');
    const refused = await agent.keys('remove', keys[1]);
    expect(Object.keys(refused.failures).sort()).toEqual(['agent', 'stock']);
    // The other direction: rollcall uses the old key again, and Serf removes the new one.
    expect(await agent.keys('install', keys[0])).toMatchObject({ members: 2, succeeded: 2 });
    expect(await agent.keys('use', keys[0])).toMatchObject({ members: 2, succeeded: 2 });
    expect(await serf.keys(`-remove=${keys[1]}`)).toContain('Successfully removed key');
    await hasRing(agent, [keys[0]]);
    await bothSee(agent, serf, 'stock', 'alive');
  });

  test('a killed agent can return with the same or another address, and one that was stopped for 20 s recovers', {
    timeout: 300_000,
  }, async () => {
    // In parallel, because each part mostly waits.
    await Promise.all(modes.flatMap((mode) => [killAndReturn(mode), stopTheirs(mode), stopOurs(mode)]));
  });

  async function killAndReturn({ sealed, encrypted }: Mode): Promise<void> {
    const serf = await stock('stock', encrypted);
    const port = await freePort('127.0.0.1');
    const agent = await ours('agent', sealed);
    const victim = await ours('victim', { ...sealed, bind: { host: '127.0.0.1', port } });
    const stockPort = await freePort('127.0.0.1');
    const stockVictim = await stock('stock-victim', {
      ...encrypted,
      port: stockPort,
      join: [serf.hostPort],
    });
    await agent.join([serf.hostPort]);
    await victim.join([serf.hostPort]);
    await bothSee(agent, serf, 'victim', 'alive');
    await bothSee(agent, serf, 'stock-victim', 'alive');

    await Promise.all([victim.stop(), stockVictim.stop()]);
    await bothSee(agent, serf, 'victim', 'failed');
    await bothSee(agent, serf, 'stock-victim', 'failed');

    const again = await ours('victim', { ...sealed, bind: { host: '127.0.0.1', port } });
    await again.join([serf.hostPort]);
    const stockAgain = await stock('stock-victim', {
      ...encrypted,
      port: stockPort,
      join: [hostPort(agent)],
    });
    await bothSee(agent, serf, 'victim', 'alive');
    await bothSee(agent, serf, 'stock-victim', 'alive');

    // Rollcall accepts the new address at once, because the id is the same. Serf accepts it only after it has
    // reaped the old member, which takes minutes.
    await again.stop();
    const moved = await ours('victim', sealed);
    await moved.join([hostPort(agent)]);
    await until('the move here', () => addressAt(agent, 'victim') === hostPort(moved), 30_000);

    // After a leave both accept the new address at once.
    await moved.leave({ forGood: false });
    await moved.stop();
    await stockAgain.leave();
    await bothSee(agent, serf, 'stock-victim', 'left');
    const third = await ours('victim', sealed);
    await third.join([serf.hostPort]);
    const stockThird = await stock('stock-victim', { ...encrypted, join: [hostPort(agent)] });
    await bothSee(agent, serf, 'stock-victim', 'alive');
    await until('its move here', () => addressAt(agent, 'stock-victim') === stockThird.hostPort, 30_000);
    const itsMove = async () => (await addressIn(serf, 'stock-victim')) === stockThird.hostPort;
    await until('its move there', itsMove, 30_000);
    await until('our move there', async () => (await addressIn(serf, 'victim')) === hostPort(third), 30_000);
  }

  async function stopTheirs({ encrypted, sealed }: Mode): Promise<void> {
    const serf = await stock('stock', encrypted);
    const sleeper = await stock('sleeper', { ...encrypted, join: [serf.hostPort] });
    const agent = await ours('agent', sealed);
    await agent.join([serf.hostPort]);
    await bothSee(agent, serf, 'sleeper', 'alive');
    sleeper.pause();
    await Promise.all([bothSee(agent, serf, 'sleeper', 'failed'), pause(stoppedMs)]);
    sleeper.resume();
    await bothSee(agent, serf, 'sleeper', 'alive');
    await until('the sleeper sees us', async () => (await sleeper.statusOf('agent')) === 'alive');
  }

  /** After SIGCONT it must not declare other members failed. */
  async function stopOurs({ encrypted, sealed, key, net }: Mode): Promise<void> {
    const serf = await stock('stock', encrypted);
    const agent = await ours('agent', sealed);
    await agent.join([serf.hostPort]);
    const sleeper = startMember(['sleeper', `127.0.${net}.1`, serf.hostPort, ...key]);
    await bothSee(agent, serf, 'sleeper', 'alive');
    sleeper.kill('SIGSTOP');
    await Promise.all([bothSee(agent, serf, 'sleeper', 'failed'), pause(stoppedMs)]);
    sleeper.kill('SIGCONT');
    await bothSee(agent, serf, 'sleeper', 'alive');
    expect(serf.log).not.toMatch(/EventMemberFailed: (stock|agent)/);
    expect(sleeper.output()).not.toMatch(/^failed/m);
  }

  test('a new Serf agent with our name loses the vote and stops, and so does a new rollcall agent', async () => {
    const serf = await stock('stock');
    const agent = await ours('agent');
    const notifications: GossipThreadMessage[] = [];
    agent.onMessage((notification) => notifications.push(notification));
    await agent.join([serf.hostPort]);
    const observer = await ours('witness');
    await observer.join([serf.hostPort]);
    await bothSee(agent, serf, 'witness', 'alive');
    const duplicate = await stock('agent');
    await duplicate.join(serf.hostPort, hostPort(agent)).catch(() => {});
    await until('it has gone', () => duplicate.hasEnded, 30_000);
    await until('we say so', () => notifications.find(({ kind }) => kind === 'name-conflict'), 30_000);
    expect(stateAt(observer, 'agent')).toBe('alive');
    expect(addressAt(observer, 'agent')).toBe(hostPort(agent));

    const second = await ours('stock', { tags: { role: 'node', id: 'another', rc_gossip: '1' } });
    const { joined, failures } = await second.join([serf.hostPort]);
    expect([joined, failures[0]?.message]).toEqual([0, expect.stringContaining('is used by a live member')]);
  });

  test('an agent with a label cannot join a cluster without one', async () => {
    const serf = await stock('stock');
    const agent = await ours('agent', { label: 'blue' });
    expect(await agent.join([serf.hostPort])).toMatchObject({ joined: 0 });
    await serf.join(hostPort(agent)).catch(() => {});
    await until('its packets are counted', async () => (await agent.stats())['rejected_bad-label']);
    expect(agent.members().map(({ name }) => name)).toEqual(['agent']);
    expect((await serf.members()).map(({ name }) => name)).toEqual(['stock']);
  });

  test('force-leave works from Serf and from rollcall', async () => {
    await Promise.all(modes.map((mode) => forceLeave(mode)));
  });

  async function forceLeave({ encrypted, sealed }: Mode): Promise<void> {
    const serf = await stock('stock', encrypted);
    const agent = await ours('agent', sealed);
    await agent.join([serf.hostPort]);
    const victims = [await ours('one', sealed), await ours('two', sealed)] as const;
    for (const victim of victims) await victim.join([serf.hostPort]);
    for (const name of ['one', 'two']) await bothSee(agent, serf, name, 'alive');
    await Promise.all(victims.map((victim) => victim.stop()));
    await bothSee(agent, serf, 'one', 'failed');
    await bothSee(agent, serf, 'two', 'failed');
    await serf.forceLeave('one');
    expect(await agent.forceLeave('two', { prune: true })).toBe(true);
    expect(await agent.forceLeave('nobody', { prune: false })).toBe(false);
    await bothSee(agent, serf, 'one', 'left');
    await until('two is forgotten', async () => {
      return stateAt(agent, 'two') === undefined && (await serf.statusOf('two')) === undefined;
    });
  }
});
