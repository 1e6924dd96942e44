import { expect, test } from 'vitest';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import { pingNode } from '../../../../server/leader/liveness/ping-node.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { FakeGossip } from '../../fakes.ts';

test.each([
  ['answered', 'timeout', false, 'answered'],
  ['timeout', 'answered', false, 'answered'],
  ['timeout', 'left', false, 'timeout'],
  ['refused', 'left', true, 'connected'],
] as const)(
  'with %s at the address in the catalog, %s at the one in gossip and RPC connection %s, the result is %s',
  async (inCatalog, announced, isConnected, expected) => {
    const address = { host: '10.0.0.1', port: 8301 };
    const ping = async (_: string, { host }: Endpoint) => (host === address.host ? inCatalog : announced);
    const gossip = Object.assign(new FakeGossip(), { ping });
    gossip.setMember('web', { host: '10.0.0.2' });
    const callAgent = () => (isConnected ? [Promise.resolve()] : []);
    const context = { clock: new VirtualClock(), gossip, callAgent };
    expect(await pingNode(context, { node: 'web', nodeId: 'id-web', address, mayHaveMoved: true })).toBe(
      expected,
    );
  },
);

test('an answer from an announced address does not count for a node that reports its address itself', async () => {
  const address = { host: '10.0.0.1', port: 8301 };
  const ping = async (_: string, { host }: Endpoint) => (host === address.host ? 'timeout' : 'answered');
  const gossip = Object.assign(new FakeGossip(), { ping });
  gossip.setMember('web', { host: '10.0.0.2' });
  const context = { clock: new VirtualClock(), gossip, callAgent: () => [] };
  expect(await pingNode(context, { node: 'web', nodeId: 'id-web', address, mayHaveMoved: false })).toBe(
    'timeout',
  );
});
