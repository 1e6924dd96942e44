import { expect, test } from 'vitest';
import { readAll, startAclCluster } from '../../state/reads/acl-cluster.ts';

test('under steady load, a follower without readers learns of a deleted token before the next heartbeat', async () => {
  const { cluster, leader, createToken } = await startAclCluster();
  const { raftNode, fsm } = leader.consensus;
  const before = new Set(fsm.state.acl.tokens.keys());
  // Two tokens are deleted at different times between two heartbeats, so that heartbeats cannot announce both
  // in time.
  for (const secret of ['first', 'second']) await createToken(secret, readAll);
  const created = [...fsm.state.acl.tokens.keys()].filter((id) => !before.has(id));
  expect(created).toHaveLength(2);
  for (const accessorId of created) {
    for (let write = 0; write < 23; write++) {
      void raftNode.propose({ kind: 'catalog.deregister', node: 'db-2', serviceId: '', checkId: '' });
      await cluster.settle(50);
    }
    void raftNode.propose({ kind: 'acl.token.delete', accessorId });
    await cluster.settle(30);
    const isKnown = cluster.servers.map(({ consensus }) => consensus.fsm.state.acl.tokens.has(accessorId));
    expect(isKnown).toEqual([false, false, false]);
    await cluster.settle(70);
  }
});
