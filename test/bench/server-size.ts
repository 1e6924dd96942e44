/**
 * Measures the memory and the data directory of one server while its catalog grows, for
 * docs/reference/sizing.md. Each node has ten checks with 200 bytes of output. The nodes are registered
 * through the API, so the connections and the gossip of their agents are missing.
 *
 *     npm run build && node test/bench/server-size.ts
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { ServerFleet } from './support/server-fleet.ts';

const checks = Array.from({ length: 10 }, (_, index) => ({
  Name: `check-${index}`,
  Status: 'passing',
  Output: 'x'.repeat(200),
}));
const mib = (kib: string) => `${Math.round(Number.parseInt(kib, 10) / 1_024)} MiB`;

const fleet = await ServerFleet.start(77, 1);
try {
  const server = fleet.servers[0]!;
  let nodes = 0;
  for (const size of [100, 1_000, 5_000]) {
    for (; nodes < size; nodes++) {
      const node = { Node: `node-${nodes}`, Address: '192.0.2.1', Checks: checks };
      await server.api('/v1/catalog/register', node);
    }
    for (const path of ['/metrics', '/v1/health/state/any'])
      await (await fetch(server.url + path)).arrayBuffer();
    const peak = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${server.agent!.pid}/status`, 'utf8'))![1]!;
    const disk = execFileSync('du', ['-sk', `${server.home}/data`], { encoding: 'utf8' });
    console.log(`${size} nodes: peak memory ${mib(peak)}, data directory ${mib(disk)}`);
  }
} finally {
  await fleet.stop();
}
