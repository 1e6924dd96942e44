/** The parts of the benchmark that measure the memory, the CPU time and the timers of a single server. */
import { execSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { cpuMs, privateMiB } from '../support/figures.ts';
import { type Installed, startSingleServer } from '../support/packages.ts';
import { temporaryFolder, until } from '../support/program.ts';
import { startInternet, urlOf } from '../websites/internet.ts';
import { startCluster } from './hosts.ts';
import { type Figures, requirePassing, wholeCpuMs } from './meters.ts';

/** A server with two client agents and 30 websites. The figures are means over the last third of the time. */
export async function single(installed: Installed, minutes: number): Promise<Figures> {
  startInternet(temporaryFolder(), ['small'], false);
  const { server, startAgent, checksAt } = await startCluster(installed);
  const [client] = [await startAgent('client'), await startAgent('client')];
  const targets = Array.from({ length: 30 }, (_, at) => ({
    name: `site-${at}`,
    checks: [{ id: 'website', http: urlOf('small', at), interval: '1m' }],
  }));
  writeFileSync(`${server.home}/targets.json`, JSON.stringify({ targets }));
  const token = `--token-file=${server.home}/etc/operator.token`;
  await until('the targets are applied', () =>
    server.outputOf('apply', token, `${server.home}/targets.json`),
  );
  await pause(minutes * 40_000);

  const seconds = minutes * 20;
  const counters = (): Figures => ({
    'server, CPU time (ms a second)': cpuMs(server.pid),
    'server, CPU time with its programs (ms a second)': wholeCpuMs(server.pid),
    'client agent, CPU time (ms a second)': cpuMs(client.pid),
  });
  const before = counters();
  let [serverMiB, clientMiB] = [0, 0];
  for (let second = 0; second < seconds; second++) {
    await pause(1_000);
    serverMiB += privateMiB(server.pid) / seconds;
    clientMiB += privateMiB(client.pid) / seconds;
  }
  const rates = Object.entries(counters()).map(([title, ms]) => [title, (ms - before[title]!) / seconds]);
  requirePassing(await checksAt('state/any'), 48);
  return {
    'server, private memory (MiB)': serverMiB,
    'client agent, private memory (MiB)': clientMiB,
    ...Object.fromEntries(rates),
  };
}

/** Counts the timers of all threads of a server without checks, in its second minute. */
export async function timers({ launcher }: Installed): Promise<Figures> {
  execSync('ip link set lo up');
  const folder = temporaryFolder('/dev/shm');
  const [preload, fired] = [join(folder, 'count.cjs'), join(folder, 'fired')];
  // Each timer that fires appends one byte. This also counts the timers that Node.js itself sets.
  writeFileSync(
    preload,
    `const hooks = require('node:async_hooks');
    const isTimer = () => hooks.executionAsyncResource().constructor.name === 'Timeout';
    hooks.createHook({ before: () => isTimer() && require('node:fs').appendFileSync('${fired}', '.') }).enable();`,
  );
  process.env.NODE_OPTIONS = `--require ${preload}`;
  await startSingleServer(launcher, 8500);
  await pause(60_000);
  const before = readFileSync(fired).length;
  await pause(60_000);
  return { 'timers a second': (readFileSync(fired).length - before) / 60 };
}
