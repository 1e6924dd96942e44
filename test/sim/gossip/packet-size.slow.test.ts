/** No gossip packet may need fragments on a link with an MTU of 1,280, as VPNs have. */
import { expect, test } from 'vitest';
import type { QueryResult } from '../../../agent/gossip/core/membership.ts';
import type { GossipOptions } from '../../../agent/gossip/core/options.ts';
import { GossipCluster } from './cluster.ts';

/** The MTU without the headers of IPv6 and UDP. */
const payloadBytesMax = 1_280 - 40 - 8;
const keys = [new Uint8Array(32).fill(7)];

/** Members that join at the same moment, with long names, IPv6 addresses and nearly all the tags that fit. */
function massJoin(count: number, label: string): GossipCluster {
  const cluster = new GossipCluster({ seed: 'packet-size', keys });
  for (let index = 0; index < count; index++) {
    const node = cluster.addNode(`n${index}-`.padEnd(4 + ((index * 31) % 125), 'x'), `fd00::${index + 1}`);
    node.tags = { role: 'x'.repeat((index * 67) % 340) };
    node.start({ label });
    if (index > 0) node.join(cluster.nodes[0]!);
  }
  cluster.runFor(60_000);
  return cluster;
}

function ask(cluster: GossipCluster, queryBytes: number, responseBytes: number): QueryResult {
  let result: QueryResult | undefined;
  const request = {
    name: 'q',
    payload: new Uint8Array(queryBytes),
    nodes: [],
    tags: {},
    timeoutMs: 0,
    ack: true,
    relayFactor: 2,
  };
  cluster.nodes[0]!.gossip.query(request, {
    onDone: (done) => {
      result = done;
    },
  });
  for (let step = 0; result === undefined && step < 300; step++) {
    for (const { event } of cluster.reported.splice(0))
      if (event.kind === 'query') event.respond(new Uint8Array(responseBytes));
    cluster.runFor(100);
  }
  return result!;
}

function receiversOfEvent(cluster: GossipCluster, name: string): number {
  return cluster.reported.filter(({ event }) => event.kind === 'user-event' && event.event.name === name)
    .length;
}

test.each([0, 255])(
  'with a label of %i bytes, a mass join and messages of the largest size fit',
  (labelBytes) => {
    const count = 40;
    const cluster = massJoin(count, 'l'.repeat(labelBytes));
    for (const { gossip } of cluster.nodes) expect(gossip.members()).toHaveLength(count);

    for (const { gossip } of cluster.nodes.slice(0, 5)) gossip.fireEvent('large', new Uint8Array(460), false);
    cluster.nodes[1]!.gossip.keys('list', new Uint8Array(0), () => {});
    cluster.runFor(20_000);
    expect(ask(cluster, 860, 820).answers).toHaveLength(count);
    for (const node of cluster.nodes.slice(-10)) node.kill();
    cluster.runFor(30_000);

    const { largestPacketBytes } = cluster.network.counters;
    expect(largestPacketBytes).toBeLessThanOrEqual(payloadBytesMax);
    expect(largestPacketBytes).toBeGreaterThan(payloadBytesMax - 20);
  },
);

test('an event or query of Serf that is too large for our packets reaches every member, and leaves the queues', () => {
  // Without push/pull, which would deliver the event as well.
  const cluster = new GossipCluster({ seed: 'serf-sizes', keys, config: { pushPullIntervalMs: 0 } });
  const nodes = Array.from({ length: 12 }, () => cluster.addNode());
  const initialMembers = nodes.map((node) => cluster.records.intern(node.announcement())!);
  const [serf, ...others] = nodes;
  const sizes = { packetBytesMax: 1_405, userEventBytesMax: 1_350, queryBytesMax: 1_350 };
  let largestOfOthers = 0;
  for (const node of nodes) {
    const send: GossipOptions['send'] = (to, packet) => {
      if (node !== serf) largestOfOthers = Math.max(largestOfOthers, packet.length);
      // So that the other members get the messages only if this one passes them on.
      if (node !== serf || packet.length <= payloadBytesMax || to.host === others[0]!.endpoint.host)
        cluster.network.send(node.endpoint, to, packet);
    };
    const config = { ...cluster.config, ...sizes, retransmitMultiplier: 8 };
    node.start({ initialMembers, send, ...(node === serf && { config }) });
  }

  serf!.gossip.fireEvent('large', new Uint8Array(1_280), false);
  serf!.gossip.fireEvent('small', new Uint8Array(10), false);
  cluster.runFor(10_000);
  expect([receiversOfEvent(cluster, 'large'), receiversOfEvent(cluster, 'small')]).toEqual([12, 12]);
  expect(ask(cluster, 1_200, 10).answers).toHaveLength(12);

  cluster.runFor(10_000);
  const sentOverTcp = () => others.map(({ gossip }) => gossip.stats().messages_sent_over_tcp);
  const before = sentOverTcp();
  cluster.runFor(10_000);
  expect(before[0]).toBeGreaterThan(0);
  expect(sentOverTcp()).toEqual(before);
  expect(largestOfOthers).toBeLessThanOrEqual(payloadBytesMax);
});
