/**
 * Measures how much of the leader's main thread callers without credentials get, and how long enrolled remote
 * agents need to return after all three servers were restarted, without and with such callers:
 *
 *     npm run bench:strangers -- [options]
 *
 *     --agents 500
 *     --seconds 15         for which the main thread is measured
 *     --kinds all          or some of those in `strangers-main.ts`, such as `remote,dns`
 *     --program CHECKOUT   the built checkout whose servers run; default: this one
 *
 * The exit code is 1 if the callers get more than a third, an agent loses its connection, an election happens,
 * or the run takes more than four minutes. Times are only valid on a quiet machine.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { root } from '../../docs/documents.ts';
import { CountingWebhook } from '../../e2e/counting-webhook.ts';
import { Agents } from '../fleet/remote/agents.ts';
import type { Host } from '../fleet/remote/host.ts';
import { prepare } from '../fleet/remote/prepare.ts';
import { Servers } from '../fleet/remote/servers.ts';
import { machineLine, mainThreadCpuMs } from '../support/figures.ts';
import { endWithBenchmark, temporaryFolder, until } from '../support/program.ts';
import { ports } from './flood.ts';

const runMsMax = 240_000;
const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values } = parseArgs({
  options: { agents: text('500'), seconds: text('15'), kinds: text('all'), program: text(root) },
});
const [count, folder] = [Number(values.agents), temporaryFolder()];
const common = { folder, network: '127.32', checkout: resolve(values.program), onLog() {} };
const webhookUrl = await new CountingWebhook().start();
const servers = new Servers({ ...common, scheme: 'https', webhookUrl, isInspected: false });
const settings = { urls: servers.remoteUrls, failedAfterMs: 60_000 };
const agents = new Agents({ ...common, count, real: 0, settings, serviceUrl: '' });

function report(isRight: boolean, line: string): void {
  console.log(isRight ? line : `WRONG: ${line}`);
  if (!isRight) process.exitCode = 1;
}

function untilAll(test: 'isConnected' | 'isInSync') {
  return until(test, async () => (await agents.all(test)) || undefined, runMsMax);
}

/** Takes effect with the next start. */
function openAllPorts({ name }: Host): void {
  const certificates = `${folder}/${name}/data/enrollment`;
  const config = {
    ports: { https: ports.https, status_page: ports.statusPage },
    tls: { https: { cert_file: `${certificates}/cert.pem`, key_file: `${certificates}/key.pem` } },
    status_page: { groups: [{ name: 'Hosts', services: [{ node: name }] }] },
  };
  writeFileSync(`${folder}/${name}/etc/floods.json`, JSON.stringify(config));
}

function startStrangers(hosts: readonly Host[]) {
  const args = [
    `${folder}/server-1/data/enrollment/ca.pem`,
    values.kinds,
    ...hosts.map(({ address }) => address),
  ];
  const child = fork(new URL('strangers-main.ts', import.meta.url), args);
  endWithBenchmark(child);
  return child;
}

async function timeRestart(how: string): Promise<void> {
  await Promise.all(servers.hosts.map((host) => servers.stop(host, 'SIGKILL')));
  const startMs = performance.now();
  for (const host of servers.hosts) servers.start(host);
  await servers.leader();
  const seconds = () => ((performance.now() - startMs) / 1_000).toFixed(1);
  const elected = seconds();
  await untilAll('isConnected');
  console.log(
    `${count} agents were back ${seconds()} s after a restart ${how} (a leader after ${elected} s)`,
  );
}

async function observe({ pid }: Host, forMs: number) {
  const [startMs, beforeMs] = [performance.now(), mainThreadCpuMs(pid!)];
  let stayedConnected = true;
  for (; performance.now() < startMs + forMs; await pause(50))
    stayedConnected &&= await agents.all('isConnected');
  return {
    percent: (100 * (mainThreadCpuMs(pid!) - beforeMs)) / (performance.now() - startMs),
    stayedConnected,
  };
}

setTimeout(() => {
  report(false, 'the run took more than four minutes');
  process.exit();
}, runMsMax);
console.log(`${machineLine()}, ${JSON.stringify(values)}`);
await prepare(servers, agents, { folder, settings: '', copy: undefined });
for (let number = 0; number < count; number++) agents.start(number);
// An agent counts only once it has started.
await pause(1_000);
await untilAll('isInSync');
servers.hosts.forEach(openAllPorts);
await timeRestart('without strangers');
// The agents compare their checks with the catalog up to 3 s after they have connected.
await pause(4_000);

const { host: leader, term } = await servers.leader();
const idle = await observe(leader, 5_000);
const strangers = startStrangers([leader]);
// A server that was idle allows a burst first.
const first = await observe(leader, 6_000);
const later = await observe(leader, Number(values.seconds) * 1_000);
strangers.send('answers');
const [answers] = (await once(strangers, 'message')) as [Record<string, number>];
report(!Object.values(answers).includes(0), `answers to strangers: ${JSON.stringify(answers)}`);
const [before, burst, lasting] = [idle, first, later].map(({ percent }) => percent.toFixed(0));
report(
  later.percent - idle.percent <= 100 / 3,
  `main thread of the leader: ${lasting} % (${burst} % in the first 6 s, ${before} % without strangers)`,
);
const stayedConnected = first.stayedConnected && later.stayedConnected;
report(stayedConnected, `all agents stayed connected: ${stayedConnected}`);
const elections = (await servers.leader()).term - term;
report(elections === 0, `elections: ${elections}`);

startStrangers(servers.hosts.filter((host) => host !== leader));
// The start of that process must not count as a part of the restart.
await pause(2_000);
await timeRestart('with strangers at all servers');
process.exit();
