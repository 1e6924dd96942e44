/**
 * Measures the CPU time of an agent's start, and its private memory (RssAnon) when it is idle. Each agent has
 * one HTTP check and one script check, is connected to a server, and runs with the Node.js flags of the
 * service. The CPU time includes child processes, and is read 2 s after the first answer of the HTTP API.
 *
 *     npm run build && node dist/test/bench/agent-start.js [options] [CHECKOUT]
 *
 *     CHECKOUT       another built checkout to compare with. Its agents run at the same time, with their own servers and flags.
 *     --restarts 3   restarts with unchanged files after the first start; their median is printed
 *     --seconds 60   time from the last start until the memory is read
 *     --npm          without the flags and the setting for malloc, as the command of the npm package starts an agent
 *     --kinds client,enrolled,remote   a client agent without TLS, one that was enrolled with TLS and ACLs, and a remote agent
 *
 * The floor is a bare Node.js program with an HTTP server. Use the Node.js of the packages
 * (agent/package/node.json).
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { mallocEnvOfService, nodeFlagsOf, ownCheckout } from './service-flags.ts';
import { childrenCpuMs, cpuMs, machineLine, median, privateMiB } from './support/figures.ts';
import { Program, temporaryFolder, until } from './support/program.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values, positionals } = parseArgs({
  options: {
    restarts: text('3'),
    seconds: text('60'),
    kinds: text('client,enrolled,remote'),
    npm: { type: 'boolean' },
  },
  allowPositionals: true,
});

const target = createServer((_request, response) => response.end('well')).listen(0, '127.0.0.1');
await once(target, 'listening');
const checks = `enable_local_script_checks: true
checks:
  - { name: web, http: "http://127.0.0.1:${(target.address() as AddressInfo).port}/", interval: 10s }
  - { name: script, args: [/bin/sh, -c, echo well], interval: 10s }
`;

/** A process with an HTTP API on port 8500 of its own loopback address. */
class Host {
  static #count = 0;
  readonly address = `127.0.53.${++Host.#count}`;
  readonly name = `host-${Host.#count}`;
  readonly home = temporaryFolder();
  readonly checkout: string;
  /** CPU time of each start. */
  readonly startsMs: number[] = [];
  command: readonly string[];
  program: Program | undefined;
  startedAtMs = 0;

  constructor(checkout: string) {
    this.checkout = checkout;
    mkdirSync(`${this.home}/etc`);
    this.command = [this.#main, 'agent', '--config', `${this.home}/etc`, '--log-level', 'error'];
  }

  get #main(): string {
    return join(this.checkout, 'dist/agent/cli/main.js');
  }

  get #env(): NodeJS.ProcessEnv {
    const { home, address } = this;
    return { PATH: process.env.PATH, HOME: home, UV_THREADPOOL_SIZE: '5', ROLLCALL_HTTP_ADDR: address };
  }

  write(name: string, content: string): void {
    writeFileSync(`${this.home}/etc/${name}`, content);
  }

  /** Sets the host up without enrollment. */
  configure(settings: string): void {
    const { name, address, home } = this;
    const own = `node_name: ${name}\nbind_addr: ${address}\nclient_addr: ${address}\ndata_dir: ${home}/data\n`;
    this.write('agent.yaml', own + settings);
  }

  async run(...args: string[]): Promise<string> {
    return (await promisify(execFile)(process.execPath, [this.#main, ...args], { env: this.#env })).stdout;
  }

  /** Runs `rollcall init` or `rollcall enroll`. */
  setUp(...args: string[]): Promise<string> {
    const { name, address, home } = this;
    const folders = ['--config', `${home}/etc`, '--data-dir', `${home}/data`];
    return this.run(...args, ...folders, '--node', name, '--client', address);
  }

  /** Resolves at the first answer. */
  async start(): Promise<void> {
    await this.program?.stop('SIGTERM');
    this.startedAtMs = performance.now();
    const args = [...(values.npm ? [] : nodeFlagsOf(false, this.checkout)), ...this.command];
    this.program = new Program(process.execPath, args, {
      ...this.#env,
      ...(values.npm ? {} : mallocEnvOfService(this.checkout)),
    });
    await until(`${this.name} answers`, () => this.get('/v1/status/leader'), 60_000);
  }

  async get(path: string, token = ''): Promise<string> {
    return (
      await fetch(`http://${this.address}:8500${path}`, { headers: { 'X-Consul-Token': token } })
    ).text();
  }
}

/** A server, and the token with which its catalog can be read. */
interface Cluster {
  readonly server: Host;
  readonly token: string;
}

async function startCluster(checkout: string, isSecure: boolean, hasRemotePort = false): Promise<Cluster> {
  const server = new Host(checkout);
  const { address, home } = server;
  if (isSecure) {
    await server.setUp('init', '--bind', address);
    const remote = `remote: { advertise_url: "https://${address}:8443" }`;
    if (hasRemotePort)
      server.write('remote.yaml', `ports: { remote: 8443 }\naddresses: { remote: ${address} }\n${remote}\n`);
  } else server.configure('server: true\nbootstrap_expect: 1\n');
  await server.start();
  const token = isSecure ? readFileSync(`${home}/etc/operator.token`, 'utf8').trim() : '';
  const isListed = async () => (await server.get('/v1/catalog/nodes', token)).includes(server.name);
  await until('the server is in the catalog', async () => (await isListed()) || undefined, 60_000);
  return { server, token };
}

async function addAgents(checkout: string, kinds: readonly string[]) {
  const agents = [];
  let secure: Cluster | undefined;
  for (const kind of kinds) {
    if (kind !== 'client') secure ??= await startCluster(checkout, true, kinds.includes('remote'));
    const cluster = kind === 'client' ? await startCluster(checkout, false) : secure!;
    const host = new Host(checkout);
    if (kind === 'client') host.configure(`retry_join: [${cluster.server.address}]\n`);
    else {
      const role = kind === 'remote' ? 'remote' : 'client';
      const [joinToken] = /rollcall1-\S+/.exec(
        await cluster.server.run('join-token', 'create', '--role', role),
      )!;
      await host.setUp('enroll', joinToken, ...(kind === 'remote' ? [] : ['--bind', host.address]));
    }
    host.write('checks.yaml', checks);
    agents.push({ kind, host, cluster });
  }
  return agents;
}

const kinds = values.kinds.split(',');
const [own, other] = await Promise.all([
  addAgents(ownCheckout, kinds),
  positionals[0] === undefined ? [] : addAgents(resolve(positionals[0]), kinds),
]);
const floor = new Host(ownCheckout);
floor.command = ['-e', `require('http').createServer((_, r) => r.end()).listen(8500, '${floor.address}')`];
const hosts = [...own, ...other].map(({ host }) => host).concat(floor);

for (let starts = 0; starts <= Number(values.restarts); starts++) {
  // One agent starts at a time, but the 2 s of waiting overlap with the next start.
  const readings: Promise<unknown>[] = [];
  for (const host of hosts) {
    await host.start();
    const { pid } = host.program!;
    readings.push(pause(2_000).then(() => host.startsMs.push(cpuMs(pid) + childrenCpuMs(pid))));
  }
  await Promise.all(readings);
}
const memory = new Map<Host, number>();
for (const host of hosts) {
  await pause(Math.max(0, host.startedAtMs + Number(values.seconds) * 1_000 - performance.now()));
  memory.set(host, privateMiB(host.program!.pid));
}

const figuresOf = (host: Host) => [host.startsMs[0]!, median(host.startsMs.slice(1)), memory.get(host)!];
/** The line of a host, with the ratios to the figures of `base`. */
function lineOf(title: string, host: Host, base?: Host): string {
  const [first, restart, idle] = figuresOf(host).map((figure, at) => {
    const ratio = base === undefined ? '' : ` (${(figure / figuresOf(base)[at]!).toFixed(2)}×)`;
    return `${at === 2 ? `${figure.toFixed(1)} MiB` : `${figure} ms`}${ratio}`;
  });
  return `${title}: first start ${first}, restart ${restart}, after ${values.seconds} s ${idle}`;
}

console.log(machineLine());
for (const { kind, host } of other) console.log(lineOf(`${kind} of ${positionals[0]}`, host));
for (const { kind, host } of own) {
  const base = other.find((agent) => agent.kind === kind);
  console.log(lineOf(kind, host, base?.host));
}
console.log(lineOf('bare Node.js', floor, other[0]?.host));

// An agent that is not connected, or whose checks do not run, would be cheaper.
for (const { kind, host, cluster } of [...own, ...other]) {
  const rows = await cluster.server.get(`/v1/health/node/${host.name}`, cluster.token);
  const passing = (JSON.parse(rows) as { Status: string }[]).filter(({ Status }) => Status === 'passing');
  if (passing.length < 3) throw new Error(`the checks of the ${kind} agent do not pass: ${rows}`);
}
process.exit(0);
