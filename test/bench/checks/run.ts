/**
 * What a client agent with many checks costs: rollcall, Consul (`CONSUL`, or the program in PATH) and a bare
 * Node.js program, all at the same time and with the same service. Each agent has its own servers, which are
 * not counted. The outputs differ in every run.
 *
 * CPU time is printed for the agent alone, and with all its descendants: scripts and helper processes. Memory
 * is the agent's mean VmRSS, and the median of the private memory of the agent and all its descendants.
 *
 * HTTPS runs with `OPENSSL_CONF=/dev/null` unless that variable is set, because Node.js may follow a
 * configuration of the system that prefers a slow curve, and Go does not. The group of the key exchange is
 * printed for each product.
 *
 *     npm run build && node test/bench/checks/run.ts [options]
 *
 *     --products A,B   `rollcall`, `consul`, `bare`, `bare-execa`, or the path of another built checkout; default: the first three
 *     --http 2000      every 10 s
 *     --scripts 100    every 5 s
 *     --https          with a certificate that is verified
 *     --host 127.0.0.1 or localhost
 *     --body-bytes 100
 *     --api            registers the checks through the HTTP API, not in a file
 *     --warm-up 60  --seconds 60
 *     --servers 3      of each agent
 *     --short          one server, 20 s of warm-up and 20 s of measurement; Node.js is then still compiling, and costs more
 *     --port 17000     the first of 20 ports for each product
 *     --profile FOLDER rollcall's agents write CPU profiles there
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Program } from '../../launcher/program.ts';
import { launcherFlagsOf } from '../../launcher/service-flags.ts';
import { Cluster, put } from '../consul/cluster.ts';
import { childrenCpuMs, cpuMs, machineLine, median, privateMiB, rssMiB } from '../support/figures.ts';
import { temporaryFolder } from '../support/program.ts';
import { withoutTypes } from '../support/without-types.ts';
import { startGroupRecorder } from './key-exchange.ts';
import { sumOverTree } from './process-tree.ts';
import { startService, tlsFile } from './service.ts';

const { values } = parseArgs({
  options: {
    products: { type: 'string', default: 'rollcall,consul,bare' },
    http: { type: 'string', default: '2000' },
    scripts: { type: 'string', default: '100' },
    https: { type: 'boolean', default: false },
    host: { type: 'string', default: '127.0.0.1' },
    'body-bytes': { type: 'string', default: '100' },
    api: { type: 'boolean' },
    'warm-up': { type: 'string' },
    seconds: { type: 'string' },
    servers: { type: 'string' },
    short: { type: 'boolean' },
    port: { type: 'string', default: '17000' },
    profile: { type: 'string' },
  },
});
if (values.https && process.env.OPENSSL_CONF === undefined) {
  // The service runs in this process, and OpenSSL has already read its configuration.
  const env = { ...process.env, OPENSSL_CONF: '/dev/null' };
  process.exit(spawnSync(process.execPath, process.argv.slice(1), { env, stdio: 'inherit' }).status ?? 1);
}
const folder = temporaryFolder();
const products = values.products.split(',');
const warmUpSeconds = Number(values['warm-up'] ?? (values.short ? 20 : 60));
const seconds = Number(values.seconds ?? (values.short ? 20 : 60));
const servers = Number(values.servers ?? (values.short ? 1 : 3));
const service = await startService(values.https, Number(values['body-bytes']));
const recorders = values.https ? await Promise.all(products.map(() => startGroupRecorder(service.port))) : [];
const script = join(folder, 'check.sh');
writeFileSync(script, '#!/bin/sh\necho "OK: process $$ | pid=$$"\n', { mode: 0o755 });
if (values.https) process.env.SSL_CERT_FILE = tlsFile('ca.pem');

function checksOf(product: number) {
  const origin = `${values.https ? 'https' : 'http'}://${values.host}`;
  const portOf = (check: number) => (check === 0 && recorders[product]?.port) || service.port;
  const many = <Check>(count: string, check: (at: number) => Check) =>
    Array.from({ length: Number(count) }, (_, at) => check(at));
  return [
    ...many(values.http, (at) => ({
      name: `http-${at}`,
      http: `${origin}:${portOf(at)}/${product}/${at}`,
      interval: '10s',
    })),
    ...many(values.scripts, (at) => ({ name: `script-${at}`, args: [script], interval: '5s' })),
  ];
}

interface Started {
  readonly program: Program;
  /** Number of checks that do not pass. */
  failing(): Promise<number>;
}

async function start(product: string, at: number): Promise<Started> {
  const checks = checksOf(at);
  if (product === 'bare' || product === 'bare-execa') {
    const file = join(folder, `${product}.json`);
    writeFileSync(file, JSON.stringify(checks));
    const bare = withoutTypes(new URL('bare.ts', import.meta.url));
    const program = new Program(process.execPath, [...launcherFlagsOf(), bare, file, product]);
    return { program, failing: async () => 0 };
  }
  const cluster = new Cluster(
    product === 'consul' ? product : 'rollcall',
    mkdtempSync(`${folder}/`),
    Number(values.port) + 20 * at,
    {
      servers,
      clients: 0,
      tree: product.includes('/') ? product : undefined,
      nodeFlags: values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values.profile}`],
    },
  );
  await cluster.start();
  const agent = await cluster.addClient(
    values.api ? { enable_script_checks: true } : { enable_local_script_checks: true, checks },
  );
  for (let next = 0; values.api && next < checks.length; next += 50) {
    const some = checks.slice(next, next + 50);
    await Promise.all(some.map((check) => put(agent, '/v1/agent/check/register', check)));
  }
  const failing = async () => {
    const response = await fetch(`http://127.0.0.1:${agent.port}/v1/agent/checks`);
    const rows = (await response.json()) as Record<string, { Status: string }>;
    // The agent can have further checks, about itself.
    return checks.filter(({ name }) => rows[name]?.Status !== 'passing').length;
  };
  return { program: agent.program, failing };
}

const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0);

async function measure(pid: number, product: number) {
  const counters = () => ({
    ownMs: cpuMs(pid),
    allMs: sumOverTree(pid, (each) => cpuMs(each) + childrenCpuMs(each)),
    requests: service.requestsOf(product),
  });
  const before = counters();
  const memory: number[] = [];
  const privateMemory: number[] = [];
  while (memory.length < seconds) {
    await pause(1_000);
    memory.push(rssMiB(pid));
    privateMemory.push(sumOverTree(pid, privateMiB));
  }
  const after = counters();
  const ownMs = after.ownMs - before.ownMs;
  return {
    'requests a second': (after.requests - before.requests) / seconds,
    'CPU, % of a core': ownMs / seconds / 10,
    'CPU with the scripts and helpers, % of a core': (after.allMs - before.allMs) / seconds / 10,
    'memory, MiB': sum(memory) / seconds,
    // The median leaves out the moments after a fork, in which the agent's memory is counted twice.
    'private memory of all processes, MiB': median(privateMemory),
  };
}

console.log(machineLine());
const started = await Promise.all(products.map(start));
await pause(warmUpSeconds * 1_000);
const results = await Promise.all(started.map(({ program }, at) => measure(program.pid, at)));
const consul = results[products.indexOf('consul')];
for (const [at, result] of results.entries()) {
  for (const what of Object.keys(result) as Array<keyof typeof result>) {
    const ratio =
      consul?.[what] && consul !== result ? ` (${(result[what] / consul[what]).toFixed(2)}× Consul)` : '';
    console.log(`${products[at]}: ${what}: ${Number(result[what].toPrecision(3))}${ratio}`);
  }
  if (values.https) console.log(`${products[at]}: TLS group: ${recorders[at]!.group()}`);
  const isLate = result['requests a second'] < (0.9 * Number(values.http)) / 10;
  if (!isLate && (await started[at]!.failing()) === 0) continue;
  console.log(
    `${products[at]}: the figures are not valid, because checks ${isLate ? 'ran late' : 'do not pass'}`,
  );
  process.exitCode = 1;
}
// Node.js writes a profile when it exits.
if (values.profile !== undefined) await Promise.all(started.map(({ program }) => program.kill('SIGTERM')));
process.exit();
