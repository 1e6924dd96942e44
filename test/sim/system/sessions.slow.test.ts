/** Sessions and their locks while whole agents restart, stop and fail. */

import { expect, test } from 'vitest';
import { TableReader } from '../../../agent/link/reads/table-reader.ts';
import { fullAccess } from '../../../proto/acl/access.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { followRecords } from '../../event-records.ts';
import { operationOf, sessionOf } from '../../server/state/fsm/kv/fixtures.ts';
import { SeededRandom } from '../machine/random.ts';
import { WholeSystem } from './cluster.ts';

/** Each session holds the key with its name. */
const sessions = {
  node: { nodeChecks: ['serfHealth'] },
  check: { nodeChecks: ['shop'] },
  none: { nodeChecks: [] },
  ttl: { nodeChecks: [], ttl: '20s', ttlMs: 20_000 },
};
const all = Object.keys(sessions);

async function start(seed: string, onServer = false) {
  const system = await WholeSystem.create({ seed, servers: 3, agents: 2 });
  const { clock, referenceLog } = system;
  system.start();
  await clock.settleFor(15_000);
  const host = onServer ? system.leader! : system.clients[0]!;
  const { rpc } = host.api!;
  const acquired = Object.entries(sessions).map(async ([name, fields]) => {
    const { id } = await rpc.call('session.create', sessionOf(host.name, { name, ...fields }));
    await rpc.call('kv.write', { operations: [operationOf('lock', name, { session: id })] });
  });
  await Promise.all([...acquired, clock.settleFor(500)]);
  /**
   * After this time: the keys that are still held, and the ends as
   * `session cause (kind of the event behind it)`.
   */
  const after = async (seconds: number) => {
    await clock.settleFor(seconds * 1_000);
    const query = { of: 'tree', key: '', separator: '' } as const;
    const read = system.clients[1]!.api!.rpc.call('kv.query', { query, mode: 'default', maxStaleMs: null });
    const [{ rows }] = await Promise.all([read, clock.settleFor(200)]);
    expect(system.violations.list).toEqual([]);
    const ends = referenceLog.events
      .filter(({ Kind }) => Kind === 'session.ended')
      .map(({ Evidence, Cause, Ref }) => {
        const behind = referenceLog.events.find(({ Offset, Node }) => Offset === Ref && Node === host.name);
        return `${(Evidence as { Name: string }).Name} ${Cause} (${behind?.Kind})`;
      });
    return { held: all.filter((key) => rows.entries.some((row) => row.key === key && row.session)), ends };
  };
  return { system, clock, host, after };
}

test.each([
  ['an agent', 1],
  ['an agent', 10],
  ['the leader', 10],
])('sessions outlive a graceful restart of %s that takes %i s', async (who, seconds) => {
  const { clock, host, after } = await start(`restart ${seconds}`, who === 'the leader');
  host.stop();
  await clock.settleFor(seconds * 1_000);
  while (host.host.up) await clock.settleFor(100);
  host.start();
  expect(await after(20)).toEqual({ held: all, ends: [] });
});

test('sessions outlive a graceful restart of their agent during which the leader is killed', async () => {
  const { system, clock, host, after } = await start('restart without a leader');
  host.stop();
  await clock.settleFor(9_000);
  system.leader!.end('kill');
  await clock.settleFor(1_000);
  host.start();
  expect(await after(20)).toEqual({ held: all, ends: [] });
});

test('locks, writes, a blocking query and a subscriber go on while their agent moves between servers', async () => {
  const { system, clock, host, after } = await start('moves');
  const { rpc } = host.api!;
  const { signal } = new AbortController();
  const offsets: number[] = [];
  void (async () => {
    const request = { after: 0, logId: '', filter: everyEvent, cursor: 'pager' };
    for await (const record of followRecords(rpc, request, { clock, signal }))
      if ('Offset' in record) offsets.push(record.Offset);
  })();
  const writes: unknown[] = [];
  const write = (key: string) => writes.push(rpc.call('kv.write', { operations: [operationOf('set', key)] }));
  const runUntil = async (isDone: () => boolean) => {
    for (let step = 0; !isDone(); step++) {
      expect(step).toBeLessThan(200);
      expect(host.api!.linkStatus()!.used).not.toBeNull();
      write('other');
      await clock.settleFor(25);
    }
  };
  const reader = new TableReader('kv', { rpc, clock, random: new SeededRandom('reads') });
  const client = { token: undefined, access: fullAccess, renewAccess: async () => {}, signal };
  const query = { of: 'key', key: 'node', separator: '' } as const;
  const options = { mode: 'default', maxStaleMs: null } as const;
  const indexes: number[] = [];
  void (async () => {
    while (indexes.length < 2) {
      const blocking = { index: BigInt(indexes[0] ?? 0), waitMs: 600_000, digestOf: undefined };
      indexes.push((await reader.block(client, query, options, blocking)).index);
    }
  })();
  await runUntil(() => indexes.length === 1);
  for (const server of system.servers) {
    server.stop();
    await runUntil(() => !server.host.up);
    server.start();
    await runUntil(() => server.isReady);
  }
  expect(indexes).toHaveLength(1);
  write('node');
  await runUntil(() => indexes.length === 2);
  expect(await after(10)).toEqual({ held: all, ends: [] });
  await Promise.all(writes);
  expect(offsets).toEqual(system.referenceLog.events.map(({ Offset }) => Offset));
});

test('sessions end when their agent is shut down for longer, one with only a TTL after that, and refer to its node.left', async () => {
  const { host, after } = await start('stop');
  host.stop();
  expect(await after(14)).toEqual({ held: all, ends: [] });
  const ends = ['node', 'check', 'none'].map((name) => `${name} leave (node.left)`);
  expect(await after(3)).toEqual({ held: ['ttl'], ends });
  expect(await after(30)).toEqual({ held: [], ends: [...ends, 'ttl ttl (node.left)'] });
});

test.each(['kill', 'power'] as const)(
  'node.failed (%s) ends the sessions bound to serfHealth, and a later expiry refers to it too',
  async (how) => {
    const { host, after } = await start(how);
    host.end(how);
    const failed = 'node probe (node.failed)';
    expect(await after(15)).toEqual({ held: ['check', 'none', 'ttl'], ends: [failed] });
    expect(await after(30)).toEqual({ held: ['check', 'none'], ends: [failed, 'ttl ttl (node.failed)'] });
  },
);

test('a critical check ends only its sessions, which refer to its event', async () => {
  const { host, after } = await start('check');
  host.programs[0]!.isUp = false;
  expect(await after(15)).toEqual({ held: ['node', 'none', 'ttl'], ends: ['check check (check.changed)'] });
});
