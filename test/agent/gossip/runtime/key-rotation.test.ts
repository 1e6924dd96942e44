import { expect, test } from 'vitest';
import { KeyRotation, nextStep, type SavedRotation } from '../../../../agent/gossip/runtime/key-rotation.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { KeyReport, KeyringOperation } from '../../../../proto/gossip/keyring-operations.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const old = Buffer.alloc(32, 1).toString('base64');
const target = Buffer.alloc(32, 2).toString('base64');

/** Members with their keyrings. */
class Cluster {
  readonly rings = new Map<string, string[]>();
  readonly away = new Set<string>();
  readonly failed = new Set<string>();
  readonly left = new Set<string>();
  readonly operations: string[] = [];
  readonly clock = new VirtualClock();
  readonly stored: { value: SavedRotation | null | undefined } = { value: undefined };
  rotation: KeyRotation;

  constructor(names: readonly string[], ring: readonly string[] = [old]) {
    for (const name of names) this.rings.set(name, [...ring]);
    this.rotation = this.agent();
  }

  /** The `KeyRotation` of a new agent. */
  agent(isEnrolled = false, allowsGossipMembers = false): KeyRotation {
    return new KeyRotation({
      clock: this.clock,
      random: new SeededRandom('keys'),
      keys: async (operation, key) => this.ask(operation, key),
      members: () =>
        [...new Set([...this.rings.keys(), ...this.failed, ...this.left])].map((name) => ({
          name,
          state: this.failed.has(name) ? 'failed' : this.left.has(name) ? 'left' : 'alive',
        })),
      isEnrolled,
      allowsGossipMembers,
      saved: {
        read: () => this.stored.value,
        write: (value) => {
          this.stored.value = value;
        },
        saved: async () => {},
      },
    });
  }

  ask(operation: KeyringOperation, key: string): KeyReport {
    if (operation !== 'list') this.operations.push(`${operation} ${key === old ? 'old' : 'new'}`);
    const present = [...this.rings].filter(([name]) => !this.failed.has(name));
    const answering = present.filter(([name]) => !this.away.has(name));
    for (const [name, ring] of answering) this.rings.set(name, this.changed(ring, operation, key));
    return {
      members: present.length,
      succeeded: answering.length,
      failures: {},
      silent: present.map(([name]) => name).filter((name) => this.away.has(name)),
      keys: {},
      primaryKeys: {},
      rings: Object.fromEntries(answering.map(([name]) => [name, [...this.rings.get(name)!]])),
    };
  }

  changed(ring: string[], operation: KeyringOperation, key: string): string[] {
    const others = ring.filter((known) => known !== key);
    if (operation === 'install') return ring.includes(key) ? ring : [...ring, key];
    if (operation === 'use') return [key, ...others];
    return operation === 'remove' ? others : ring;
  }

  get allRings(): string[][] {
    return [...this.rings.values()];
  }
}

test('the next step follows from the keyrings', () => {
  expect(nextStep([[old], [old]], target)).toEqual({ operation: 'install', key: target });
  expect(nextStep([[old, target], [old]], target)).toEqual({ operation: 'install', key: target });
  expect(
    nextStep(
      [
        [old, target],
        [target, old],
      ],
      target,
    ),
  ).toEqual({ operation: 'use', key: target });
  expect(nextStep([[target, old], [target]], target)).toEqual({ operation: 'remove', key: old });
  expect(nextStep([[target], [target]], target)).toBeNull();
});

test('all members install the new key, then use it, then remove the old one', async () => {
  const cluster = new Cluster(['a', 'b', 'c']);
  const { to } = await cluster.rotation.start(null);
  await cluster.clock.settleFor(0);
  expect(cluster.operations).toEqual(['install new', 'use new', 'remove old']);
  expect(cluster.allRings).toEqual([[to], [to], [to]]);
  expect(Buffer.from(to, 'base64')).toHaveLength(32);
  expect(cluster.rotation.status()).toMatchObject({
    state: 'done',
    to,
    reason: 'Set it as "encrypt" in the configuration of new agents.',
  });
  expect(cluster.stored.value).toBeNull();
});

test('no member uses the new key before all have responded', async () => {
  const cluster = new Cluster(['a', 'b', 'c']);
  await cluster.rotation.start(target);
  cluster.away.add('b');
  await cluster.clock.settleFor(60_000);
  expect(cluster.operations).not.toContain('use new');
  expect(cluster.rotation.status()).toMatchObject({ state: 'running', reason: 'no response from b' });
  cluster.away.clear();
  await cluster.clock.settleFor(2_000);
  expect(cluster.allRings).toEqual([[target], [target], [target]]);
});

test('the rotation waits for a failed member until it returns or is forced to leave', async () => {
  const cluster = new Cluster(['a', 'b', 'c']);
  cluster.failed.add('c');
  await cluster.rotation.start(target);
  await cluster.clock.settleFor(60_000);
  expect(cluster.operations).toEqual(['install new']);
  expect(cluster.rotation.status().reason).toMatch(/^waiting for failed members, .*: c /);
  cluster.failed.clear();
  await cluster.clock.settleFor(2_000);
  expect(cluster.operations).toEqual(['install new', 'install new', 'use new', 'remove old']);
  expect(cluster.allRings).toEqual([[target], [target], [target]]);
});

test('a member that was shut down is named, because it will be locked out', async () => {
  const cluster = new Cluster(['a', 'b']);
  cluster.left.add('c');
  await cluster.rotation.start(target);
  await cluster.clock.settleFor(0);
  expect(cluster.rotation.status()).toMatchObject({
    state: 'done',
    reason: expect.stringContaining('Locked out: c. Do not give the key to a stolen or unknown host.'),
  });
});

test('an enrolled cluster waits for a leader, but not for failed hosts, and names those that miss the key', async () => {
  const cluster = new Cluster(['s1', 's2', 's3']);
  cluster.rotation = cluster.agent(true);
  cluster.failed.add('s3').add('web').add('consul');
  const { ask } = cluster;
  cluster.ask = (operation, key) => {
    if (operation === 'use') throw new ExpectedError('NO_LEADER');
    return ask.call(cluster, operation, key);
  };
  await cluster.rotation.start(target);
  await cluster.clock.settleFor(10_000);
  expect(cluster.rotation.status().reason).toContain('waiting for a majority');
  cluster.ask = ask;
  await cluster.clock.settleFor(2_000);
  expect(cluster.rotation.status()).toMatchObject({
    state: 'done',
    reason: expect.stringMatching(/^Without the new key: s3, web, consul\..* do not give them the key\.$/),
  });
});

test('a member that joins during the rotation gets the new key', async () => {
  const cluster = new Cluster(['a', 'b']);
  const { ask } = cluster;
  cluster.ask = (operation, key) => {
    const report = ask.call(cluster, operation, key);
    if (operation === 'use' && !cluster.rings.has('late')) cluster.rings.set('late', [old]);
    return report;
  };
  await cluster.rotation.start(target);
  await cluster.clock.settleFor(0);
  expect(cluster.operations).toEqual(['install new', 'use new', 'install new', 'use new', 'remove old']);
  expect(cluster.allRings).toEqual([[target], [target], [target]]);
});

test('an interrupted rotation can be resumed or aborted', async () => {
  for (const wish of ['resume', 'abort'] as const) {
    const cluster = new Cluster(['a', 'b', 'c']);
    cluster.failed.add('c');
    await cluster.rotation.start(target);
    await cluster.clock.settleFor(1_000);
    await cluster.rotation.stop();
    expect(cluster.rotation.status().state).toBe('interrupted');
    cluster.failed.clear();
    cluster.rotation = cluster.agent();
    expect(cluster.rotation.status()).toMatchObject({ state: 'interrupted', to: target, from: old });
    await expect(cluster.rotation.start(null)).rejects.toThrow('resume or abort it first');
    await cluster.rotation[wish]();
    await cluster.clock.settleFor(0);
    const end = wish === 'resume' ? target : old;
    expect(cluster.allRings).toEqual([[end], [end], [end]]);
    expect(cluster.stored.value).toBeNull();
  }
});

test('a running rotation can be aborted, also after the new key is in use', async () => {
  const cluster = new Cluster(['a', 'b', 'c']);
  const { ask } = cluster;
  cluster.ask = (operation, key) => {
    const report = ask.call(cluster, operation, key);
    if (operation === 'use' && key === target) cluster.away.add('b');
    return report;
  };
  await cluster.rotation.start(target);
  await cluster.clock.settleFor(10_000);
  expect(cluster.allRings[0]).toEqual([target, old]);
  await expect(cluster.rotation.start(null)).rejects.toThrow('already running');
  await cluster.rotation.abort();
  cluster.away.clear();
  await cluster.clock.settleFor(4_000);
  expect(cluster.allRings).toEqual([[old], [old], [old]]);
});

test('an abort does not wait for failed members that have the old key', async () => {
  const cluster = new Cluster(['a', 'b', 'c']);
  cluster.failed.add('c');
  await cluster.rotation.start(target);
  await cluster.clock.settleFor(10_000);
  const ended = cluster.rotation.abort();
  await cluster.clock.settleFor(10_000);
  await ended;
  await cluster.clock.settleFor(10_000);
  expect(cluster.rotation.status()).toMatchObject({ state: 'done', to: old });
  expect(cluster.allRings).toEqual([[old], [old], [old]]);
});

test('two rotations at the same time stop each other', async () => {
  const cluster = new Cluster(['a', 'b']);
  cluster.failed.add('c');
  cluster.rings.set('c', [old]);
  await cluster.rotation.start(target);
  await cluster.clock.settleFor(1_000);
  cluster.ask('install', 'another key');
  await cluster.clock.settleFor(2_000);
  expect(cluster.rotation.status()).toMatchObject({ state: 'interrupted' });
  expect(cluster.rotation.status().reason).toMatch(/another key operation is running/);
});

test('a key may have any base64 form, and an invalid key is rejected', async () => {
  const cluster = new Cluster(['a', 'b']);
  await expect(cluster.rotation.start('abc')).rejects.toThrow('a gossip key is base64 of 16, 24 or 32 bytes');
  expect(cluster.rotation.status().state).toBe('none');
  await cluster.rotation.start(target.replaceAll('=', ''));
  await cluster.clock.settleFor(0);
  expect(cluster.allRings).toEqual([[target], [target]]);
});

test('a rotation needs responses from all members and a common primary key', async () => {
  const two = new Cluster(['a', 'b'], [old, target]);
  await expect(two.rotation.start(null)).rejects.toThrow('the keyrings have 2 keys');
  const uneven = new Cluster(['a', 'b']);
  uneven.rings.set('b', [target, old]);
  await expect(uneven.rotation.start(target)).rejects.toThrow('different primary keys');
  const silent = new Cluster(['a', 'b']);
  silent.away.add('b');
  await expect(silent.rotation.start(null)).rejects.toThrow('no response from b');
  await expect(silent.rotation.abort()).rejects.toThrow('no key rotation to abort');
  expect(() => silent.rotation.resume()).toThrow('no key rotation to resume');
});

test.each([true, false])(
  'an enrolled cluster explains how to set the key by hand only with allow_gossip_members (%s)',
  async (isAllowed) => {
    const cluster = new Cluster(['s1']);
    cluster.failed.add('consul');
    const rotation = cluster.agent(true, isAllowed);
    await rotation.start(target);
    await cluster.clock.settleFor(2_000);
    expect(rotation.status().reason.includes('set the key')).toBe(isAllowed);
  },
);
