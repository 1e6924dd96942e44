/** One scenario, inside the namespaces that `run.ts` has made. Arguments: name, product, folder for logs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, clients, except, type Product, servers } from './cluster.ts';
import { Expectations } from './expectations.ts';
import { Faults } from './faults.ts';
import { prepareNamespaces } from './namespaces.ts';
import { Observer } from './observer.ts';
import { Receivers } from './receivers.ts';
import { Report } from './report.ts';
import {
  checkFailures,
  checkNotifications,
  checkOffsets,
  checkProblemEvents,
  checkTransitions,
} from './rules.ts';
import { scenarios } from './scenarios/index.ts';
import { Truth } from './truth.ts';

/** Before the first fault. The cluster has by then run for 10 s more, until its new servers could vote. */
const firstRestMs = 5_000;
/** After the recovery, old gossip may still cause a false failure. */
const restMs = 15_000;

const [name, product, folder] = process.argv.slice(2) as [string, Product, string];
prepareNamespaces();
const report = new Report();
const truth = new Truth();
const cluster = new Cluster(product, folder);
const receivers = new Receivers(cluster.network, report);
const observer = new Observer(cluster, truth, report);
const faults = new Faults(cluster, truth, report);
const expect = new Expectations({ cluster, faults, observer, receivers, report, truth });

// The warning about a voter that was shut down waits for `missing_after`, which is 10 minutes by default.
if (product === 'rollcall')
  cluster.serverConfig = {
    notify: receivers.config,
    ...(name === 'voter-shut-down' && { missing_after: '1m' }),
  };
await cluster.startAll();
console.log(`${name}: ${product} has started`);
observer.start();
await pause(firstRestMs);
for (const { Title } of receivers.notifications) report.problem(`a notification before any fault: ${Title}`);

const leader = await cluster.leader();
const connections = clients.map((host) => `${host} → ${cluster.network.serversOf(host)}`);
report.startMs = Date.now();
report.log(`${new Date().toISOString()}, leader ${leader}, ${connections.join(', ')}`);
await scenarios[name]!({
  cluster,
  faults,
  expect,
  leader,
  followers: except(servers, leader) as [string, string],
});
await faults.repairAll();
await expect.recovered();
await pause(restMs);
await expect.recovered();

if (product === 'rollcall') {
  const events = await expect.events('s1');
  writeFileSync(join(folder, 'events.json'), JSON.stringify(events, null, 2));
  for (const { Offset, Time, Kind, Node, Check, To } of events) {
    const atMs = Date.parse(Time);
    if (atMs >= report.startMs) report.log(`event ${Offset}: ${Kind} ${Node} ${Check} ${To}`, atMs);
  }
  const problems = [
    ...checkOffsets(events),
    ...checkFailures(events, truth),
    ...checkTransitions(events, truth),
    ...checkProblemEvents(events, truth),
    ...checkNotifications(receivers.notifications, truth),
  ];
  for (const problem of problems) report.problem(problem);
}
// Consul is only measured.
process.exit(product === 'rollcall' && report.problems.size > 0 ? 1 : 0);
