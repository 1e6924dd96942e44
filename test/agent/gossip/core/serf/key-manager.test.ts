import { expect, test } from 'vitest';
import type { KeyReport } from '../../../../../proto/gossip/keyring-operations.ts';
import { GossipCluster } from '../../../../sim/gossip/cluster.ts';

const key = new Uint8Array(16).fill(1);
const other = new Uint8Array(16).fill(2);

function cluster() {
  const sim = new GossipCluster({ seed: 'keys', keys: [key] });
  sim.grow(5);
  sim.runFor(2_000);
  const ask = (operation: 'install' | 'list', raw: Uint8Array) => {
    const callbacks: KeyReport[] = [];
    sim.nodes[0]!.gossip.keys(operation, raw, (report) => callbacks.push(report));
    return { callbacks, started: sim.clock.nowMs() };
  };
  return { sim, ask };
}

test('a key operation ends as soon as all members have responded', () => {
  const { sim, ask } = cluster();
  const { callbacks } = ask('install', other);
  sim.runFor(1_000);
  expect(callbacks).toMatchObject([{ members: 5, succeeded: 5, failures: {}, silent: [] }]);
});

test('members without a response are listed', () => {
  const { sim, ask } = cluster();
  sim.network.power(sim.nodes[3]!.endpoint.host, false);
  const { callbacks } = ask('install', other);
  sim.runFor(5_000);
  expect(callbacks).toMatchObject([{ members: 5, succeeded: 4, silent: ['n3'] }]);
});

test('a key list counts the members per key and per primary key', () => {
  const { sim, ask } = cluster();
  ask('install', other);
  sim.runFor(1_000);
  const { callbacks } = ask('list', new Uint8Array(0));
  sim.runFor(1_000);
  const base64 = (raw: Uint8Array) => Buffer.from(raw).toString('base64');
  expect(callbacks).toMatchObject([
    { keys: { [base64(key)]: 5, [base64(other)]: 5 }, primaryKeys: { [base64(key)]: 5 } },
  ]);
});
