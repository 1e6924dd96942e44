/**
 * Measures what single requests cost a real server of an enrolled cluster, in about a minute:
 *
 *     npm run bench:requests [-- strangers|host|gossip|routes]
 *
 * `strangers` prints the CPU time of each RPC method and HTTP route that needs no token (target: 10 ms, and
 * 100 ms for the first request, which may load code). `host` prints for how long the most expensive requests
 * of a client host block the main thread (target: 100 ms), and `gossip` does the same for exchanges of member
 * lists, and `routes` for choosing the receivers of a large service. All times are CPU times, so other
 * programs on the machine matter little. The exit code is 1 if a target is missed.
 */

import { enrollHosts, hosts, startCluster } from '../floods/cluster.ts';
import { connectAsClient } from '../floods/with-credentials.ts';
import { measureHost, takeOverHost } from './client-host.ts';
import { measureGossip } from './gossip.ts';
import { misses, prepareMeter } from './meter.ts';
import { measureRoutes } from './routes.ts';
import { measureStrangers } from './strangers.ts';

const parts = process.argv.length > 2 ? process.argv.slice(2) : ['strangers', 'host', 'gossip', 'routes'];
await enrollHosts();
prepareMeter();
await startCluster();
const { rpc, identity } = await connectAsClient(hosts);
const host = await takeOverHost(rpc, identity);
if (parts.includes('strangers')) await measureStrangers(rpc);
if (parts.includes('host')) await measureHost(host);
if (parts.includes('gossip')) await measureGossip();
if (parts.includes('routes')) measureRoutes();
console.log(`\n${misses.length} above their target${misses.map((name) => `\n  ${name}`).join('')}`);
process.exit(Math.min(1, misses.length));
