/** Measures the figures of the sizing table in docs/reference/sizing.md, on a network without packet loss. */
import { GossipCluster, type SimNode } from './cluster.ts';

const settledMs = 10_000;
const idleMs = 20_000;
const failures = 5;
const stepMs = 100;
const detectionMsMax = 120_000;

/**
 * A Markdown row: members, idle traffic per member, and the median times until all members know of a killed
 * agent and of a dead host.
 */
export function sizingRow(seed: string | number, members: number): string {
  const cluster = new GossipCluster({ seed });
  const nodes = cluster.random.shuffle(cluster.startKnowingEachOther(members));
  const sentBytes = () => cluster.network.counters.packetBytes + cluster.network.counters.exchangeBytes;
  cluster.runFor(settledMs);
  const bytesBefore = sentBytes();
  cluster.runFor(idleMs);
  const bytesPerSecond = (sentBytes() - bytesBefore) / members / (idleMs / 1_000);
  const times = [true, false].map((hostStaysUp) => {
    const timesMs = nodes.splice(0, failures).map((node) => {
      cluster.network.power(node.endpoint.host, hostStaysUp);
      node.kill();
      return detectionMs(cluster, node);
    });
    return `${Math.round(timesMs.sort((a, b) => a - b)[Math.floor(failures / 2)]! / 1_000)} s`;
  });
  return `| ${members.toLocaleString('en')} | ${Math.round(bytesPerSecond)} bytes/s | ${times.join(' | ')} |`;
}

function detectionMs(cluster: GossipCluster, failed: SimNode): number {
  const running = cluster.nodes.filter((node) => node.running).length;
  cluster.reported.length = 0;
  for (let elapsedMs = stepMs; elapsedMs <= detectionMsMax; elapsedMs += stepMs) {
    cluster.runFor(stepMs);
    if (cluster.reportersOf('failed', failed.name).length >= running) return elapsedMs;
  }
  throw new Error(`not all members have declared ${failed.name} failed`);
}
