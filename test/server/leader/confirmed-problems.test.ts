import { expect, test } from 'vitest';
import { TestCluster, until } from '../cluster.ts';
import { checkOf, identityOf, put } from '../fsm-harness.ts';

test('after lost history, a full comparison confirms the problems of an agent, and a single change does not', async () => {
  const cluster = new TestCluster('confirmed');
  const leader = await cluster.grow(1);
  await cluster.settle(2_000);
  leader.gossip.setMember('web', { id: 'id-web' });
  const journal = { identity: identityOf('web'), journalId: 'j' };
  const peer = { kind: 'agent', node: 'web', nodeId: 'id-web', clusterId: '', token: '' } as const;
  const checks = [
    checkOf('disk', { status: 'critical', definition: { StartPeriodMs: 0 } }),
    checkOf('other'),
  ];
  const alertsAfter = async (call: Promise<unknown>) => {
    await until(cluster, call);
    await cluster.settle(5_000);
    const { announced, lostHistory } = leader.consensus.fsm.state;
    return [...announced.values()].filter(
      ({ Kind, Offset }) => Kind === 'alert.opened' && Offset > lostHistory.offset,
    ).length;
  };
  const deliver = (at: number) =>
    leader.handlers!.calls['journal.deliver']({ ...journal, records: [put(at + 1, checks[at]!)] }, peer);
  expect(await alertsAfter(deliver(0))).toBe(1);
  await until(
    cluster,
    leader.consensus.raftNode.propose({ kind: 'events.skip', to: 1_000, reason: 'restored' }),
  );
  expect(await alertsAfter(deliver(1))).toBe(0);
  expect(
    await alertsAfter(
      leader.handlers!.calls['journal.compare']({ ...journal, revision: 2, services: [], checks }, peer),
    ),
  ).toBe(1);
});
