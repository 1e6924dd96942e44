/** A server that joins a cluster which began below the oldest supported command level. */
import { expect, onTestFinished, test } from 'vitest';
import { commandLevels } from '../../../../proto/version.ts';
import { refuseOldData } from '../../../../server/raft/consensus/old-data.ts';
import { TestCluster, until } from '../../cluster.ts';

const { oldest } = commandLevels;
const tooOld = {
  code: 'VERSION_TOO_OLD',
  message: expect.stringMatching(/is too old .* rollcall 1\.4, .*finalize-upgrade.* restore that backup/),
};

/** Returns a cluster whose only server has a Raft log that begins one level too low. It is then finalized. */
async function finalized(seed: string) {
  Object.assign(commandLevels, { oldest: oldest - 1 });
  onTestFinished(() => void Object.assign(commandLevels, { oldest }));
  const cluster = new TestCluster(seed);
  const first = await cluster.grow(1, { commandLevel: oldest - 1 });
  await until(cluster, first.consensus.raftNode.propose({ kind: 'level.raise', v: 1, level: oldest }));
  Object.assign(commandLevels, { oldest });
  Object.assign(first.config, { commandLevel: oldest });
  const join = async () => {
    const added = cluster.add({ expect: 0 });
    await added.start();
    cluster.updateGossip();
    await cluster.settle(5_000);
    return added;
  };
  return { cluster, first, join };
}

test('a new server that is sent old entries stops before it applies one', async () => {
  const { cluster, first, join } = await finalized('old entries');
  const added = await join();
  expect(added.halted).toMatchObject(tooOld);
  expect(added.consensus.fsm.state.index).toBe(0);
  await expect(until(cluster, refuseOldData(first.disk, '/data'))).rejects.toMatchObject(tooOld);
});

test('a leader that has started from a snapshot sends that snapshot, although it has all entries', async () => {
  const { cluster, first, join } = await finalized('snapshot');
  first.consensus.snapshotter.take();
  await cluster.settle(1_000);
  await first.stop();
  await first.withFolder(({ path }) => refuseOldData(first.disk, path));
  await first.start();
  await cluster.leader();
  const added = await join();
  expect(added.halted).toBeNull();
  expect(added.consensus.fsm.state).toMatchObject({ level: oldest, index: first.consensus.fsm.state.index });
});
