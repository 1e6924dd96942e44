/** Memory of one more member in one core, without the record that all cores of a simulation share. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { Coordinates } from '../../../agent/gossip/core/serf/coordinates.ts';
import { GossipCluster } from './cluster.ts';

/** Of these, 88 bytes are the coordinate of the member. */
const bytesAtMost = 160;
const cores = 8;

/** Bytes in use after garbage collection. */
function bytesInUse(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  // Memory that finalizers release is free only after the next collection.
  collect();
  collect();
  const { arrayBuffers, heapUsed } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Memory of several cores that know this many members and the round-trip time to each. */
function bytesOfCores(members: number): number {
  const sim = new GossipCluster({ seed: 'memory' });
  const nodes = Array.from({ length: members }, () => sim.addNode());
  const known = nodes.map((node) => sim.records.intern(node.announcement())!);
  const before = bytesInUse();
  const distances = nodes.slice(0, cores).map((node) => {
    node.start({ initialMembers: known });
    const coordinates = new Coordinates(sim.random);
    const payload = coordinates.payload();
    for (const { number } of known) coordinates.update(number, 1, payload);
    return coordinates;
  });
  const bytes = bytesInUse() - before;
  // Keeps the objects referenced until here.
  expect(distances.length + sim.nodes[0]!.gossip.stats().members_alive!).toBe(cores + members);
  return bytes;
}

test('a member costs at most 160 bytes', () => {
  bytesOfCores(100);
  const [few, many] = [1_000, 21_000];
  const bytes = (bytesOfCores(many) - bytesOfCores(few)) / (cores * (many - few));
  expect(bytes).toBeGreaterThan(25);
  expect(bytes).toBeLessThanOrEqual(bytesAtMost);
});
