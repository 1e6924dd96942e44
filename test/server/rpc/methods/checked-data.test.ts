/** What a permitted caller sends must not make the state machine throw: the entry would end every server, again at each start. */
import { expect, test } from 'vitest';
import { localRpc } from '../../../../server/rpc/in-process.ts';
import { TestCluster, until } from '../../cluster.ts';
import { identityOf } from '../../fsm-harness.ts';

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
  return { call, deliver, halted: () => cluster.servers.flatMap(({ halted }) => halted ?? []) };
}

test.each([
  ['a label that is a number', { Labels: { team: 7 } }],
  ['an unknown key with a deeply nested value', { Mine: nested(1_500) }],
  ['a known key with a nested value', { Header: { a: nested(1_500) } }],
])('a definition with %s is refused by every way into the catalog', async (_, definition) => {
  const { call, deliver, halted } = await setUp('team');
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
  for (const attempt of [
    () =>
      call('catalog.write', {
        body: { kind: 'catalog.register', v: 1, node, service: null, checks },
        idempotencyKey: null,
      }),
    () => call('journal.compare', { identity, journalId: 'j', revision: 0, services: [], checks: [row] }),
    () => deliver({ kind: 'check.put', check: row }),
    () =>
      deliver({
        kind: 'check.status',
        check: 'door',
        status: 'critical',
        output: '',
        cause: 'check',
        definition,
      }),
  ])
    await expect(attempt()).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringContaining('definition'),
    });
  expect(halted()).toEqual([]);
});

test.each(['constructor', 'toString', 'valueOf'])(
  'a failure is recorded while a silence names the label %s',
  async (name) => {
    const { deliver, halted } = await setUp(name);
    expect(await deliver({ kind: 'check.put', check: check({}, 'critical') })).toEqual({ revision: 1 });
    expect(halted()).toEqual([]);
  },
);

test('the evidence of an event has a limit for its depth and its size', async () => {
  const { deliver } = await setUp('team');
  const event = (evidence: unknown) => ({ kind: 'event', event: 'agent.stalled', output: '', evidence });
  expect(await deliver(event(nested(16)))).toEqual({ revision: 1 });
  for (const evidence of [nested(17), 'x'.repeat(70_000)])
    await expect(deliver(event(evidence))).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});
