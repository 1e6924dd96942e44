/**
 * Reads of a large catalog that keeps changing: three servers and a client agent, first of rollcall, then of
 * Consul (`CONSUL`, or the program in PATH). The nodes are registered through the API and have no agents.
 *
 *     npm run build && node test/bench/large-catalog/run.ts [options]
 *
 *     --rows A,B       names in rows.ts and operator-rows.ts; default: all
 *     --products A,B   `rollcall`, `consul`, or the path of another built checkout; default: rollcall,consul
 *     --nodes 5000  --output-bytes 100  --changes 50 (a second)  --agents 100
 *     --long-outputs   one check of each instance has an output of 4 kB
 *     --seconds 5      of each measurement; those that count elections take four times as long
 *     --port 19000     the first of four ports for each agent
 *     --hold SECONDS   prints the ports and keeps the changes going, for other drivers and profilers
 */

import { mkdtempSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { messageOf } from '../../../proto/errors.ts';
import { Cluster } from '../consul/cluster.ts';
import { machineLine } from '../support/figures.ts';
import { temporaryFolder } from '../support/program.ts';
import { withoutTypes } from '../support/without-types.ts';
import { Catalog } from './catalog.ts';
import { operatorRows } from './operator-rows.ts';
import { duringChanges, type Run, rows as readRows } from './rows.ts';

// The last of `readRows` leave many agents behind, and `memory` needs fresh servers.
const rows: typeof readRows = { memory: readRows.memory!, ...operatorRows, ...readRows };

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: Object.keys(rows).join() },
    products: { type: 'string', default: 'rollcall,consul' },
    nodes: { type: 'string', default: '5000' },
    'output-bytes': { type: 'string', default: '100' },
    'long-outputs': { type: 'boolean' },
    changes: { type: 'string', default: '50' },
    agents: { type: 'string', default: '100' },
    seconds: { type: 'string', default: '5' },
    port: { type: 'string', default: '19000' },
    hold: { type: 'string' },
  },
});
const chosen = values.rows.split(',');
if (chosen.some((name) => !(name in rows))) throw new Error(`--rows: choose from ${Object.keys(rows)}`);
const folder = temporaryFolder();
process.env.BENCH_FOLDER = folder;
/** The figures of the first product. */
const first = new Map<string, number>();

function print(product: string, what: string, value: number): void {
  const own = first.get(what);
  const ratio = own === undefined || value === 0 ? '' : ` (ratio ${(own / value).toPrecision(2)})`;
  if (product === values.products.split(',')[0]) first.set(what, value);
  console.log(`${product}: ${what}: ${Number(value.toPrecision(3))}${ratio}`);
}

async function hold(run: Run): Promise<void> {
  const { cluster } = run;
  for (const [role, agent] of Object.entries({ leader: await cluster.leader(), client: cluster.clients[0]! }))
    console.log(`${role}: HTTP ${agent.port}, DNS ${agent.dnsPort}, pid ${agent.program.pid}`);
  run.report('failed writes', await duringChanges(run, () => pause(Number(values.hold) * 1_000)));
}

console.log(machineLine());
for (const product of values.products.split(',')) {
  const cluster = new Cluster(
    product === 'consul' ? product : 'rollcall',
    mkdtempSync(`${folder}/`),
    Number(values.port),
    {
      clients: 1,
      tree: product.includes('/') ? product : undefined,
      nodeFlags: ['--import', withoutTypes(new URL('preload.ts', import.meta.url))],
    },
  );
  const catalog = new Catalog(
    Number(values.nodes),
    Number(values['output-bytes']),
    values['long-outputs'] ? 4_096 : 0,
  );
  await cluster.start();
  await catalog.load((await cluster.leader()).port);
  for (const name of values.hold === undefined ? chosen : ['hold']) {
    await (rows[name] ?? hold)({
      cluster,
      catalog,
      durationMs: Number(values.seconds) * 1_000,
      changesPerSecond: Number(values.changes),
      agents: Number(values.agents),
      report: (what, value) => print(product, `${name}: ${what}`, value),
    }).catch((error: unknown) => {
      console.log(`${product}: ${name}: not measured: ${messageOf(error)}`);
      process.exitCode = 1;
    });
  }
  await cluster.stop();
}
