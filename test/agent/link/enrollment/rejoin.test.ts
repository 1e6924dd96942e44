import { expect, onTestFinished, test } from 'vitest';
import { ringOf } from '../../../../agent/gossip/runtime/keyring-file.ts';
import type { Lockout } from '../../../../agent/link/enrollment/ask-to-rejoin.ts';
import { Rejoin } from '../../../../agent/link/enrollment/rejoin.ts';
import type { Admission } from '../../../../proto/enrollment/exchange.ts';
import { keyToBase64 } from '../../../../proto/gossip/encryption.ts';
import { startTask } from '../../../../proto/runtime/tasks/tasks.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const [a, b] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64')) as [string, string];
const noServer: Lockout = {
  outcome: 'lockedOut',
  cause: 'unreachable',
  message: 'No server.',
  advice: 'Start one.',
};

function admission(gossipKeys: string[], keyringVersion: number, hasLeader: boolean): Admission {
  const servers = [{ gossip: 's2:8301', rpc: 's2:8300' }];
  return {
    outcome: 'admitted',
    server: 's2',
    hasLeader,
    gossipKeys,
    keyringVersion,
    servers,
    member: null,
  };
}

function start(keys: string[], version: number, reply: Admission | Lockout) {
  const clock = new VirtualClock();
  const host = {
    ring: ringOf(keys, version),
    isCutOff: true,
    list: ['s1:8300'] as readonly string[],
    asked: 0,
    reply,
    serversInGossip: [] as string[],
    whileAsking() {},
    lines: [] as string[],
  };
  const log = (text: string) => void host.lines.push(text);
  const rejoin = new Rejoin({
    clock,
    random: new SeededRandom('rejoin'),
    logger: { debug: log, info: log, warn: log, error: log },
    gossip: {
      ring: () => host.ring,
      members: () => [],
      join: async () => ({ joined: 1, failures: [] }),
      replaceKeyring: async (keys, version) => {
        host.ring = ringOf(keys, version);
      },
    },
    isCutOff: () => host.isCutOff,
    isOnlyServer: () => false,
    serversInGossip: () => host.serversInGossip,
    confirmedServers: () => host.serversInGossip,
    readServers: async () => host.list,
    writeServers: async (list) => {
      host.list = list;
    },
    ask: async () => {
      host.asked += 1;
      host.whileAsking();
      return host.reply;
    },
  });
  const stop = startTask((signal) => rejoin.run(signal));
  onTestFinished(() => void stop());
  return { clock, host, keys: () => host.ring.keys.map(keyToBase64) };
}

test.each([
  ['the host has missed a rotation', [a], 3, admission([b], 9, false), [b]],
  ['the host has missed only the removal of the old key', [b, a], 8, admission([b], 9, true), [b]],
  ['the server has missed a rotation and has no leader', [b], 9, admission([a], 3, false), [b]],
  ['the servers were restored from a backup', [b], 9, admission([a], 3, true), [a]],
  [
    'the new key of a running rotation has reached the host first',
    [a, b],
    7,
    admission([a], 3, true),
    [a, b],
  ],
])('the right keys win when %s', async (_, own, version, reply, expected) => {
  const { clock, keys } = start(own, version, reply);
  await clock.settleFor(2_000);
  expect(keys()).toEqual(expected);
});

test('a host that is connected does not take older keys from a server that has missed a rotation', async () => {
  const { clock, host, keys } = start([b], 9, admission([a], 3, true));
  host.isCutOff = false;
  await clock.settleFor(10_000);
  expect(keys()).toEqual([b]);
});

test('a host that has missed the removal of a key asks until a server with a leader has answered', async () => {
  const { clock, host, keys } = start([b, a], 8, noServer);
  Object.assign(host, { isCutOff: false, serversInGossip: ['s2:8300'] });
  await clock.settleFor(30_000);
  host.reply = admission([b], 9, true);
  await clock.settleFor(10_000);
  const { asked } = host;
  await clock.settleFor(600_000);
  expect([keys(), host.asked]).toEqual([[b], asked]);
});

test('a key operation that arrives during the question is not undone', async () => {
  const { clock, host, keys } = start([a], 0, admission([a], 3, true));
  host.isCutOff = false;
  host.whileAsking = () => {
    host.ring = ringOf([a, b], 7);
  };
  await clock.settleFor(2_000);
  expect(keys()).toEqual([a, b]);
});

test('only a server with a leader removes addresses from the list', async () => {
  for (const [hasLeader, list] of [
    [true, ['s2:8300']],
    [false, ['s2:8300', 's1:8300']],
  ] as const) {
    const { clock, host } = start([a], 0, admission([a], 0, hasLeader));
    await clock.settleFor(2_000);
    expect(host.list).toEqual(list);
  }
});

test('the only server asks once after its start, and again only when it stays cut off', async () => {
  const { clock, host } = start([a], 0, noServer);
  host.isCutOff = false;
  await clock.settleFor(600_000);
  host.isCutOff = true;
  await clock.settleFor(400);
  host.isCutOff = false;
  await clock.settleFor(10_000);
  expect([host.asked, host.lines]).toEqual([1, []]);
  host.isCutOff = true;
  await clock.settleFor(2_000);
  expect([host.asked, host.lines]).toEqual([2, ['No server. Start one.']]);
});

test('a host that is cut off for ten minutes asks every 5 to 10 s, and logs once a minute', async () => {
  const { clock, host } = start([a], 0, noServer);
  await clock.settleFor(600_000);
  expect(host.asked).toBeGreaterThan(60);
  expect(host.asked).toBeLessThan(120);
  expect(host.lines).toHaveLength(10);
});
