/** What no single request or command shows: outages, crowds, restarts, and the options that change the cost. */
import { once } from 'node:events';
import { copyFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { temporaryFolder } from '../support/program.ts';
import { commandOperation } from './commands.ts';
import { definitionsOf, forEach, numbers, statusChange } from './installation.ts';
import { type Operation, ofEverything, ofWholeState, type Trial } from './operation.ts';
import { type Cost, Server } from './server.ts';

function setStatus({ server, scale }: Trial, hosts: number, status: string): Promise<void> {
  return forEach(hosts, (host) =>
    server.call('PUT', '/v1/catalog/register', statusChange(host, [0], status, scale)),
  );
}

/** Half of the hosts fail, and somebody adds a silence and acknowledges a problem. */
async function outage(trial: Trial): Promise<Cost> {
  const { server, scale } = trial;
  const cost = await trial.measure(async () => {
    await setStatus(trial, 100 * scale, 'critical');
    await pause(12_000);
    await server.call('PUT', '/v1/silences', { node: 'host-12', for: '1m', reason: 'outage', by: 'bench' });
    await server.call('PUT', '/v1/notify/ack', { node: 'host-8', check: 'check-0', by: 'bench' });
    await pause(3_000);
  });
  await setStatus(trial, 100 * scale, 'passing');
  return cost;
}

/**
 * 1,000 subscribers ask for the whole log, and never read. The elapsed time is the longest wait of two other
 * readers: for an old event, and for a change, including its write.
 */
async function backlog(trial: Trial): Promise<Cost> {
  const { server } = trial;
  const head = `GET /v1/events/stream?after=0 HTTP/1.1\r\nHost: 127.0.0.1\r\nX-Consul-Token: ${server.token}\r\n\r\n`;
  const sockets = numbers(1_000).map(() => connect(server.port, '127.0.0.1').on('error', () => {}));
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  let longestMs = 0;
  const time = async (work: () => Promise<unknown>) => {
    const startMs = performance.now();
    await work();
    longestMs = Math.max(longestMs, performance.now() - startMs);
  };
  const crowd = async () => {
    for (const socket of sockets) socket.write(head);
    for (const status of ['warning', 'passing', 'warning', 'passing']) {
      const [{ Offset }] = await server.json('GET', '/v1/events?last=1');
      const change = server.call('GET', `/v1/events?after=${Offset}&wait=60s&kind=check.changed&node=host-0`);
      await pause(2_000);
      await time(() => server.call('GET', `/v1/events?after=${Offset - 15_000}&limit=1`));
      await time(() => Promise.all([setStatus(trial, 1, status), change]));
    }
  };
  const end = () => sockets.map((socket) => socket.destroy());
  return { ...(await trial.measure(() => crowd().finally(end))), wallMs: longestMs };
}

async function blockingQueries(trial: Trial): Promise<Cost> {
  const { server } = trial;
  const path = '/v1/health/checks/service-0';
  const { headers } = await fetch(`http://127.0.0.1:${server.port}${path}`, {
    headers: { 'X-Consul-Token': server.token },
  });
  const index = headers.get('X-Consul-Index');
  const answers = Promise.all(numbers(1_000).map(() => server.call('GET', `${path}?index=${index}`)));
  await pause(2_000);
  const cost = await trial.measure(() => Promise.all([setStatus(trial, 1, 'warning'), answers]));
  await setStatus(trial, 1, 'passing');
  return cost;
}

/** The changes come first, because a server that has just started has nothing to read again. */
const restart = (signal: NodeJS.Signals) => async (trial: Trial) => {
  for (const status of ['warning', 'passing']) await setStatus(trial, 200 * trial.scale, status);
  await trial.server.stop(signal);
  return trial.server.start();
};

/** Runs `work` while the server has the checks of this file. */
const withChecks = (file: string, work: (trial: Trial) => Promise<Cost>) => async (trial: Trial) => {
  const { server } = trial;
  if (server.isConsul && !file.endsWith('.json')) throw new Error('Consul reads no YAML');
  copyFileSync(join(server.home, file), join(server.home, 'config', file));
  try {
    await server.run(['reload']);
    // The first runs of the new checks are no part of what is measured.
    await server.becomeIdle();
    return await work(trial);
  } finally {
    rmSync(join(server.home, 'config', file));
    await server.run(['reload']);
  }
};
const reload = ({ server, measure }: Trial) => measure(() => server.run(['reload']));

/** Uses a new server, so that only the checks count. */
async function startWithChecks({ server }: Trial): Promise<Cost> {
  const empty = new Server(server.launcher, server.isConsul, temporaryFolder(), server.port + 3_000);
  await empty.setUp();
  copyFileSync(join(server.home, 'checks.json'), join(empty.home, 'config', 'checks.json'));
  return empty.startUntilItHas('own-0').finally(() => empty.stop('SIGKILL'));
}

/** One route gets a delay while the problems of the installation are open. */
async function changeOfRules({ server, scale, measure }: Trial): Promise<Cost> {
  const { notify } = definitionsOf(scale);
  const routes = notify.routes.map((route, at) => (at === 1 ? { ...route, delay: '1m' } : route));
  const cost = await measure(async () => {
    await server.call('PUT', '/v1/apply', { notify: { ...notify, routes } });
    // The notifier's next pass belongs to the change.
    await pause(2_000);
  });
  await server.call('PUT', '/v1/apply', { notify });
  await pause(2_000);
  return cost;
}

const variants = [
  ...['validate config checks.yaml', 'validate config aliases.yaml', 'report --daily', 'events --since 24h'],
  ...['events --kind node.failed', 'events --last 200 --exec true', 'apply definitions.yaml --dry-run'],
];
const queries = [
  '/v1/events?after=0&kind=node.failed',
  '/v1/events/search?q=no-such-text',
  '/v1/kv/?recurse',
];

export const scenarioOperations: Operation[] = [
  ...variants.map((line) => commandOperation(line)),
  ...queries.map((path) => ({
    name: `GET ${path}`,
    ...ofEverything,
    run: ({ server, measure }: Trial) => measure(() => server.call('GET', path)),
  })),
  { name: 'an outage of half of the hosts', ...ofEverything, run: outage },
  { name: '1,000 subscribers with a backlog', ...ofEverything, run: backlog },
  { name: '1,000 blocking queries are answered', ...ofEverything, run: blockingQueries },
  { name: 'unchanged reload of checks.json', ...ofEverything, run: withChecks('checks.json', reload) },
  { name: 'unchanged reload of aliases.yaml', ...ofEverything, run: withChecks('aliases.yaml', reload) },
  { name: 'start with checks.json', ...ofWholeState, run: startWithChecks },
  { name: 'a change of the rules with open problems', ...ofEverything, run: changeOfRules },
  { name: 'restart after SIGTERM', ...ofWholeState, run: restart('SIGTERM') },
  { name: 'restart after SIGKILL', ...ofWholeState, run: restart('SIGKILL') },
];
