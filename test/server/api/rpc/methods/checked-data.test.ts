/**
 * What a permitted caller sends must not make the state machine throw: the entry would end every server,
 * again at each start.
 */
import { expect, test } from 'vitest';
import { localRpc } from '../../../../../server/api/rpc/in-process.ts';
import { TestCluster, until } from '../../../cluster.ts';
import { identityOf } from '../../../fsm-harness.ts';

const identity = identityOf('web-1', 'id-web-1');
const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);
const check = (definition: unknown, status = 'passing') => ({
  ...{ id: 'door', name: 'door', notes: '', status, output: '', serviceId: '', type: 'tcp' },
  definition,
});

async function setUp(silencedLabel: string) {
  const cluster = new TestCluster('checked-data');
  const leader = await cluster.grow(3);
  for (const { gossip } of cluster.servers)
    gossip.setMember('web-1', { id: identity.nodeId, host: identity.address });
  const peer = { nodeId: identity.nodeId, node: 'web-1', kind: 'agent' as const, clusterId: '' };
  const rpc = localRpc(leader.handlers!, peer, cluster.clock);
  const call = (method: string, params: object) => until(cluster, rpc.call(method as never, params as never));
  const match = { node: '', service: '', check: '', tag: '', labels: { [silencedLabel]: 'sh*p' } };
  const silence = {
    id: 's',
    by: '',
    reason: '',
    match,
    startWallMs: null,
    durationMs: 3_600_000,
    recurring: null,
  };
  await call('silence.put', { silence });
  let revision = 0;
  const deliver = (record: object) =>
    call('journal.deliver', {
      identity,
      journalId: 'j',
      records: [{ ...record, revision: ++revision, observedAtWallMs: 0 }],
    });
  const halted = () => cluster.servers.flatMap((server) => server.halted ?? []);
  const storedCheck = (node: string) => leader.consensus.fsm.state.catalog.check(node, 'door');
  return { call, deliver, halted, storedCheck, silence };
}

type Calls = Awaited<ReturnType<typeof setUp>>;

/** The requests that store a check with this definition. */
function waysIntoCatalog({ call, deliver }: Calls, definition: unknown) {
  const row = check(definition, 'critical');
  const node = {
    name: 'ext',
    id: '',
    address: '192.0.2.1',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    skipUpdate: false,
  };
  const checks = [{ ...row, node: 'ext', serviceName: '', serviceTags: [] }];
  return {
    register: () =>
      call('catalog.write', {
        body: { kind: 'catalog.register', node, service: null, checks },
        idempotencyKey: null,
      }),
    compare: () =>
      call('journal.compare', { identity, journalId: 'j', revision: 0, services: [], checks: [row] }),
    put: () => deliver({ kind: 'check.put', check: row }),
    status: () =>
      deliver({
        kind: 'check.status',
        check: 'door',
        status: 'critical',
        output: '',
        cause: 'check',
        definition,
      }),
  };
}

test.each([
  ['a label that is a number', { Labels: { team: 7 } }],
  ['a known key with a nested value', { Header: { a: nested(1_500) } }],
])('a definition with %s is refused by every way into the catalog', async (_, definition) => {
  const calls = await setUp('team');
  for (const attempt of Object.values(waysIntoCatalog(calls, definition)))
    await expect(attempt()).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringContaining('definition'),
    });
  expect(calls.halted()).toEqual([]);
});

// A newer agent may send such a key. If the servers refused its check, nobody would learn of a failure.
test.each([
  ['register', 'ext'],
  ['compare', 'web-1'],
  ['put', 'web-1'],
  ['status', 'web-1'],
] as const)('%s stores a failing check without the unknown keys of its definition', async (way, node) => {
  const calls = await setUp('team');
  const Mine = nested(1_500);
  await waysIntoCatalog(calls, { TCP: 'door:22', Mine, DependsOn: [{ Node: 'router', Mine }] })[way]();
  const stored = calls.storedCheck(node);
  expect(stored?.status).toBe('critical');
  expect(stored?.definition).toEqual({ TCP: 'door:22', DependsOn: [{ Node: 'router' }] });
  expect(calls.halted()).toEqual([]);
});

test.each(['constructor', 'toString', 'valueOf'])(
  'a failure is recorded while a silence names the label %s',
  async (name) => {
    const { deliver, halted } = await setUp(name);
    expect(await deliver({ kind: 'check.put', check: check({}, 'critical') })).toMatchObject({ revision: 1 });
    expect(halted()).toEqual([]);
  },
);

test('the evidence of an event has a limit for its depth and its size', async () => {
  const { deliver } = await setUp('team');
  const event = (evidence: unknown) => ({ kind: 'event', event: 'agent.stalled', output: '', evidence });
  expect(await deliver(event(nested(16)))).toMatchObject({ revision: 1 });
  for (const evidence of [nested(17), 'x'.repeat(70_000)])
    await expect(deliver(event(evidence))).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('a host cannot store a silence with a line break in its id', async () => {
  const { call, silence } = await setUp('team');
  await expect(call('silence.put', { silence: { ...silence, id: 'one\ntwo' } })).rejects.toThrow(
    'Invalid id',
  );
});
