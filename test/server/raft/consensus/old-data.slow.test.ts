/** A server that joins a cluster which began below the oldest supported command level. */
import { expect, test } from 'vitest';
import { commandLevels } from '../../../../proto/version.ts';
import { refuseOldData } from '../../../../server/raft/consensus/old-data.ts';
import { TestCluster } from '../../cluster.ts';

const tooOld = {
  code: 'VERSION_TOO_OLD',
  message: expect.stringMatching(/is too old .* rollcall 1\.4, .*finalize-upgrade.* restore that backup/),
};

/** This version cannot write a log of level 4, so only the identity of the cluster says that it began there. */
async function finalized(seed: string) {
  const cluster = new TestCluster(seed);
  const first = await cluster.grow(1);
  const clusterIdentity = Object.assign(first.consensus.identity, { level: 4 });
  const join = async () => {
    const added = cluster.add({ expect: 0 });
    await added.start();
    cluster.updateGossip();
    await cluster.settle(5_000);
    return added;
  };
  return { cluster, first, clusterIdentity, join };
}

test('a new server that is sent old entries stops before it applies one', async () => {
  const { first, clusterIdentity, join } = await finalized('old entries');
  const added = await join();
  expect(added.halted).toMatchObject(tooOld);
  expect(added.consensus.fsm.state.index).toBe(0);
  first.crash(false);
  await first.withFolder((folder) => folder.update({ clusterIdentity }));
  await expect(first.withFolder(() => refuseOldData(first.disk, '/data'))).rejects.toMatchObject(tooOld);
});

test('a leader that has started from a snapshot sends that snapshot, although it has all entries', async () => {
  const { cluster, first, clusterIdentity, join } = await finalized('snapshot');
  await first.stop();
  await first.withFolder((folder) => folder.update({ clusterIdentity }));
  await first.withFolder(({ path }) => refuseOldData(first.disk, path));
  await first.start();
  await cluster.leader();
  const added = await join();
  expect(added.halted).toBeNull();
  expect(added.consensus.fsm.state).toMatchObject({
    level: commandLevels.supported,
    index: first.consensus.fsm.state.index,
  });
});
