import { expect, test } from 'vitest';
import { checkOf, identityOf, put, serviceOf, startMs, turned } from '../../../fsm-harness.ts';
import { operationOf } from './fixtures.ts';
import { KvHarness } from './harness.ts';

/** Three holders on `db-1`: bound to `serfHealth`, also to `disk`, and to nothing. */
function started() {
  const harness = new KvHarness();
  harness.hold('serf');
  harness.hold('disk', { serviceChecks: ['disk'] });
  harness.hold('none', { nodeChecks: [] });
  return harness;
}

function leave(harness: KvHarness, cause: 'leave' | 'operator' = 'leave') {
  const { life } = harness.fsm.state.catalog.node('db-1')!;
  harness.commit({ kind: 'node.left', node: 'db-1', life, cause });
}

function deregister(harness: KvHarness, fields: { serviceId?: string; checkId?: string } = {}) {
  harness.commit({ kind: 'catalog.deregister', node: 'db-1', serviceId: '', checkId: '', ...fields });
}

const all = (end: string) => ['serf', 'disk', 'none'].map((id) => `${id} ${end}`);

test.each<[string, (harness: KvHarness) => unknown, string[]]>([
  ['a failed node', (h) => h.failed('db-1'), ['serf probe (node.failed)', 'disk probe (node.failed)']],
  ['another failed node', (h) => h.failed('db-2'), []],
  [
    'a critical check',
    (h) => h.journal('db-1', [turned(2, 'disk', 'critical')]),
    ['disk check (check.changed)'],
  ],
  [
    'a stale check',
    (h) => h.journal('db-1', [put(2, checkOf('disk', { status: 'stale' }))]),
    ['disk check (check.changed)'],
  ],
  [
    'a check that fails and passes within one delivery',
    (h) => h.journal('db-1', [turned(2, 'disk', 'critical'), turned(3, 'disk', 'passing')]),
    ['disk check (check.changed)'],
  ],
  ['a warning', (h) => h.journal('db-1', [turned(2, 'disk', 'warning')]), []],
  [
    'a check that is registered again',
    (h) => h.journal('db-1', [put(2, checkOf('disk', { status: 'pending' }))]),
    [],
  ],
  [
    'maintenance',
    (h) =>
      h.journal('db-1', [put(2, checkOf('_node_maintenance', { status: 'critical', type: 'maintenance' }))]),
    [],
  ],
  ['a removed check', (h) => deregister(h, { checkId: 'disk' }), ['disk check (check.removed)']],
  [
    'a removed serfHealth',
    (h) => deregister(h, { checkId: 'serfHealth' }),
    ['serf check ()', 'disk check ()'],
  ],
  ['a removed node', (h) => deregister(h), all('operator (node.reaped)')],
  ['force-leave', (h) => leave(h, 'operator'), all('leave (node.left)')],
  [
    '`rollcall leave`',
    (h) => [h.commit({ kind: 'node.retire', node: 'db-1', isLeaving: true }), leave(h)],
    all('leave (node.left)'),
  ],
  ['a shutdown of 14 s', (h) => [leave(h), h.wait(14)], []],
  ['a shutdown of 15 s', (h) => [leave(h), h.wait(15)], all('leave (node.left)')],
  [
    'force-leave after a shutdown',
    (h) => [leave(h), h.commit({ kind: 'node.retire', node: 'db-1', isLeaving: false })],
    all('leave (node.retired)'),
  ],
  [
    'a restart',
    (h) => [
      leave(h),
      h.wait(13),
      h.alive('db-1'),
      h.wait(5),
      h.journal('db-1', [put(2, checkOf('disk'))]),
      h.wait(60),
    ],
    [],
  ],
  ['a restart without a check', (h) => [leave(h), h.alive('db-1'), h.wait(60)], ['disk check ()']],
  [
    'a restart with a critical check',
    (h) => [leave(h), h.alive('db-1'), h.journal('db-1', [put(2, checkOf('disk', { status: 'critical' }))])],
    ['disk check (check.added)'],
  ],
  ['another agent with the name', (h) => [leave(h), h.alive('db-1', 'id-other')], all('leave (node.left)')],
  ['a destroyed session', (h) => h.commit({ kind: 'session.destroy', id: 'serf' }), ['serf operator ()']],
  [
    'an expired TTL after a failure',
    (h) => [h.failed('db-1'), h.expire(['serf', 'none'])],
    ['serf probe (node.failed)', 'disk probe (node.failed)', 'none ttl (node.failed)'],
  ],
])('%s ends the right sessions, with the cause and the event behind it', (_, act, ends) => {
  const harness = started();
  act(harness);
  expect(harness.ends()).toEqual(ends);
  const staying = ['serf', 'disk', 'none'].filter((id) => !ends.some((end) => end.startsWith(id)));
  expect([harness.sessions(), [...harness.keys.holders()]]).toEqual([staying, staying]);
});

test('a shutdown does not end a session with only a TTL before that, but `force-leave` does', () => {
  const harness = new KvHarness();
  harness.hold('patroni', { nodeChecks: [], ttlMs: 15_000 });
  harness.hold('vault', { ttlMs: 15_000 });
  leave(harness);
  harness.wait(20);
  expect(harness.sessions()).toEqual(['patroni']);
  harness.commit({ kind: 'node.retire', node: 'db-1', isLeaving: false });
  expect(harness.sessions()).toEqual([]);
});

test('a deregistered service ends the sessions of its checks', () => {
  const harness = started();
  harness.journal('db-1', [
    { kind: 'service.put', revision: 2, observedAtWallMs: startMs, service: serviceOf('shop') },
    put(3, checkOf('http', { serviceId: 'shop' })),
  ]);
  harness.hold('shop', { serviceChecks: ['http'] });
  deregister(harness, { serviceId: 'shop' });
  expect(harness.ends()).toEqual(['shop check (service.deregistered)']);
});

test('a failure that is written late ends only the sessions from before it', () => {
  const harness = new KvHarness();
  harness.hold('before');
  const goneWallMs = harness.wallMs + 100;
  harness.hold('after');
  const { node, nodeId } = identityOf('db-1');
  harness.commit({
    kind: 'node.absence',
    node,
    nodeId,
    state: 'failed',
    goneWallMs,
    returnedWallMs: goneWallMs + 500,
    evidence: null,
  });
  expect(harness.ends()).toEqual(['before probe (node.failed)']);
});

test('the event says which locks were lost and why; a session without a lock has none', () => {
  const harness = new KvHarness();
  harness.create('idle');
  harness.create('A', { name: 'Vault Lock' });
  harness.acquire('vault/core/lock', 'A');
  harness.failed('db-1');
  expect(harness.events.slice(1)).toMatchObject([
    {
      Node: 'db-1',
      Output: 'The session "Vault Lock" has ended because its node has failed. It held vault/core/lock.',
      Evidence: { Session: 'A', Name: 'Vault Lock', Keys: ['vault/core/lock'], KeyCount: 1 },
    },
  ]);
});

test.each([
  [{ node: 'db-3' }, 'Missing node registration'],
  [{ nodeChecks: ['w'] }, "Missing check 'w' registration"],
  [{ node: 'db-2' }, "Check 'serfHealth' is in critical state"],
  [{ serviceChecks: ['new'] }, "Check 'new' is in critical state"],
])('a session with %j is refused: %s', (fields, message) => {
  const harness = new KvHarness();
  harness.failed('db-2');
  harness.journal('db-1', [put(2, checkOf('new', { status: 'pending' }))]);
  expect([harness.create('A', fields).error?.message, harness.sessions()]).toEqual([message, []]);
});

test.each([
  ['release', 15e9, 15, { lockIndex: 1, session: '' }],
  ['delete', 15e9, 15, undefined],
  ['delete', 300e9, 60, undefined],
] as const)(
  'after the end of a session with %s and a lock delay of %d ns, the key is free after %d s',
  (behavior, lockDelayNs, seconds, row) => {
    const harness = new KvHarness();
    harness.hold('A', { behavior, lockDelayNs });
    harness.create('B');
    const { index } = harness.commit({ kind: 'session.destroy', id: 'A' });
    expect(harness.keys.rows.get('A')).toEqual(row && expect.objectContaining(row));
    expect(harness.keys.indexOfKey('A')).toBe(index);
    harness.wait(1);
    // The delay belongs to the name.
    harness.write(operationOf('delete', 'A'));
    harness.wait(seconds - 3);
    expect([harness.acquire('A', 'B'), harness.acquire('A', 'B')]).toEqual([false, true]);
  },
);

test('a lock delay is not shortened by the time that the end of its session took to commit', () => {
  const harness = new KvHarness();
  harness.hold('A', { lockDelayNs: 5e9 });
  harness.create('B');
  const { index } = harness.commit({ kind: 'session.destroy', id: 'A' });
  // The leader proposed this one before it had applied the end.
  harness.expire([], index - 1);
  harness.wait(60);
  expect(harness.acquire('A', 'B')).toBe(false);
  harness.wait(3);
  expect(harness.acquire('A', 'B')).toBe(true);
});

test('a new leader does not repeat a lock delay after which the key was acquired', () => {
  const harness = new KvHarness();
  harness.hold('A', { lockDelayNs: 1e9 });
  harness.create('B');
  harness.commit({ kind: 'session.destroy', id: 'A' });
  harness.wait(1);
  expect(harness.acquire('A', 'B')).toBe(true);
  harness.beginTerm();
  expect(harness.acquire('A', 'B')).toBe(true);
});

test('a release has no lock delay', () => {
  const harness = new KvHarness();
  harness.hold('A');
  harness.create('B');
  harness.write(operationOf('unlock', 'A', { session: 'A' }));
  harness.commit({ kind: 'session.destroy', id: 'A' });
  expect([harness.acquire('A', 'B'), harness.ends()]).toEqual([true, []]);
});

test('a new leader whose time of the cluster is ahead shortens neither a lock delay nor the wait for a restart', () => {
  const harness = started();
  harness.create('B', { node: 'db-2' });
  harness.commit({ kind: 'session.destroy', id: 'serf' });
  leave(harness);
  harness.beginTerm();
  harness.clusterMs += 3_600_000;
  expect(harness.acquire('serf', 'B')).toBe(false);
  harness.wait(1);
  harness.wait(13);
  expect([harness.sessions(), harness.acquire('serf', 'B')]).toEqual([['disk', 'none', 'B'], false]);
  harness.wait(2);
  expect([harness.sessions(), harness.acquire('serf', 'B')]).toEqual([['B'], true]);
});
