/** An agent without status changes causes no Raft entries. */
import { expect, test } from 'vitest';
import type { AgentConfig } from '../../agent/config/agent-config.ts';
import { AntiEntropy } from '../../agent/link/journal/anti-entropy.ts';
import { LocalRuntime } from '../../agent/local/local-runtime.ts';
import type { DataFolder } from '../../proto/runtime/store/data-dir.ts';
import type { AgentIdentity } from '../../proto/schema/journal.ts';
import { localRpc } from '../../server/api/rpc/in-process.ts';
import { define, FakeCheckTypes } from '../checks/fakes.ts';
import { TestCluster } from '../server/cluster.ts';
import { silent } from '../server/fakes.ts';
import { SimDisk } from '../sim/machine/disk.ts';
import { SeededRandom } from '../sim/machine/random.ts';

const checkCount = 5_000;
const tenMinutesMs = 600_000;

const identity: AgentIdentity = {
  ...{ node: 'web-1', nodeId: 'id-web-1', address: '10.0.0.9', datacenter: 'dc1' },
  ...{ taggedAddresses: { lan: '10.0.0.9' }, meta: { rack: '4' } },
};

function configOf(count: number): AgentConfig {
  const checks = Array.from({ length: count }, (_, n) =>
    define({ id: `check-${n}`, name: 'c', tcp: '127.0.0.1:1', interval: '2m' }),
  );
  return {
    ...{ nodeName: 'web-1', services: [], checks },
    ...{ enableScriptChecks: false, enableLocalScriptChecks: false },
    ...{ checkOutputBytesMax: 4_096, discardCheckOutput: false },
    ...{ journalRecordsMax: 100_000, journalBytesMax: 64 * 1024 * 1024 },
  } as unknown as AgentConfig;
}

test('5,000 passing checks with changing outputs cause no Raft entry in ten minutes', async () => {
  const cluster = new TestCluster('quiet');
  const { clock } = cluster;
  const leader = await cluster.grow(3);
  for (const server of cluster.servers) {
    server.gossip.setMember('web-1', { id: identity.nodeId, host: identity.address, state: 'alive' });
  }
  const follower = cluster.servers.find((server) => server !== leader)!;
  const peer = { nodeId: identity.nodeId, node: 'web-1', kind: 'agent' as const, clusterId: '' };
  const kinds = new FakeCheckTypes(clock);
  const config = configOf(checkCount);
  const opening = LocalRuntime.open({
    config,
    clock,
    checkTypes: kinds,
    disk: new SimDisk({ random: new SeededRandom('disk'), clock }),
    folder: { part: (name: string) => name } as DataFolder,
    random: new SeededRandom('agent'),
    logger: silent,
  });
  await clock.settleFor(1_000);
  const parts = await opening;
  const sync = new AntiEntropy({
    clock,
    random: new SeededRandom('sync'),
    rpc: localRpc(follower.handlers!, peer, clock),
    journal: parts.journal,
    state: parts.state,
    identity,
    onConnected: () => () => {},
    logger: silent,
  });
  parts.start(config);
  sync.start();
  await clock.settleFor(150_000);
  expect(parts.journal.length).toBe(0);
  expect(leader.consensus.fsm.state.catalog.checksOf('web-1')).toHaveLength(checkCount + 1);

  const lastIndex = leader.raft!.lastIndex;
  const comparedAtMs = sync.status().comparedAtWallMs ?? 0;
  const runs = kinds.starts.length;
  for (let minute = 0; minute < 10; minute++) {
    kinds.output = `output of minute ${minute}`;
    await clock.settleFor(tenMinutesMs / 10);
  }
  expect(kinds.starts.length - runs).toBeGreaterThanOrEqual(5 * checkCount);
  expect(parts.services.checks()[0]!.output).toContain('output of minute');
  expect(sync.status().comparedAtWallMs).toBeGreaterThan(comparedAtMs);
  expect(leader.raft!.lastIndex - lastIndex).toBe(0);

  kinds.status = 'critical';
  await clock.settleFor(10_000);
  expect(leader.raft!.lastIndex).toBeGreaterThan(lastIndex);
});
