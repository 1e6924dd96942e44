/**
 * Sends a thousand status changes per second from the journals of 50 agents to 100 subscribers, while the
 * leader is killed twice. Ends with exit code 1 when an event was lost, duplicated or out of order.
 *
 *     npm run build && node test/bench/transitions.ts [seconds = 60] [a second = 1000] [agents = 50] [listeners = 100] [kills = 2] [net = 50]
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { cpuMs, machineLine, quantile } from './support/figures.ts';
import { until } from './support/program.ts';
import { ServerFleet } from './support/server-fleet.ts';
import type { ListenOptions, ListenResults } from './support/transition-listeners.ts';
import type { LoadMessage, LoadOptions } from './support/transition-load.ts';

const serverPort = 8300;
/** Time until a killed leader is started again. */
const downMs = 3_000;
const timeoutMs = 120_000;

const [seconds = 60, perSecond = 1_000, agents = 50, listeners = 100, kills = 2, net = 50] = process.argv
  .slice(2)
  .map(Number);

function start(file: string): ChildProcess {
  return fork(fileURLToPath(new URL(file, import.meta.url)));
}

async function resultsOf(child: ChildProcess): Promise<ListenResults> {
  const message = once(child, 'message');
  child.send('results');
  return (await message)[0] as ListenResults;
}

/** Resolves with the next message of this type. Earlier messages are kept. */
function follow(child: ChildProcess) {
  const received: LoadMessage[] = [];
  child.on('message', (message: LoadMessage) => received.push(message));
  return <T extends LoadMessage>(what: string, isIt: (message: LoadMessage) => message is T) =>
    until(what, async () => received.find(isIt), seconds * 1_000 + timeoutMs);
}

/** Kills the leader at regular intervals and starts it again. */
async function killLeaders(fleet: ServerFleet): Promise<void> {
  for (let kill = 1; kill <= kills; kill++) {
    await pause((seconds * 1_000) / (kills + 1));
    const leader = await fleet.leader();
    await leader.agent!.kill();
    console.log(`killed the leader, ${leader.name}`);
    await pause(downMs);
    leader.restart();
  }
}

const fleet = await ServerFleet.start(net, 3);
const load = start('./support/transition-load.ts');
const subscribers = start('./support/transition-listeners.ts');
try {
  const urls = fleet.servers.map(({ url }) => url);
  const servers = fleet.servers.map(({ address }) => ({ host: address, port: serverPort }));
  const waitFor = follow(load);
  load.send({ servers, agents, perSecond, seconds } satisfies LoadOptions);
  subscribers.send({ urls, listeners } satisfies ListenOptions);
  await waitFor('the agents are connected', (message) => message === 'ready');
  console.log(
    `${agents} agents, ${listeners} subscribers, ${perSecond} status changes per second for ${seconds} s`,
  );
  console.log(machineLine());
  const startMs = performance.now();
  await killLeaders(fleet);
  const { recorded } = await waitFor('all changes are recorded', (message) => typeof message === 'object');
  await waitFor('all changes are delivered', (message) => message === 'delivered');
  const tookMs = performance.now() - startMs;
  const leader = await fleet.leader();
  const last = await until('the end of the log', async () => {
    const answer = await fetch(`${leader.url}/v1/events?limit=1`);
    return answer.ok ? Number(answer.headers.get('x-rollcall-offset')) : undefined;
  });
  const results = await until(
    `all subscribers have received event ${last}`,
    async () => {
      const now = await resultsOf(subscribers);
      return now.reached >= last ? now : undefined;
    },
    timeoutMs,
  );
  const count = Object.values(recorded).reduce((sum, each) => sum + each, 0);
  const missing = Object.entries(recorded).reduce(
    (sum, [node, each]) => sum + each - (results.received[node] ?? 0),
    0,
  );
  const { duplicated, early, resumed, delaysMs } = results;
  const lost = results.lost + missing;
  const [p50, p99, slowest] = [0.5, 0.99, 1].map((part) => quantile(delaysMs, part).toFixed(0));
  console.log(
    `${count} status changes in ${(tookMs / 1_000).toFixed(1)} s, ${last} events, ${resumed} streams resumed`,
  );
  console.log(
    `change → first subscriber: p50 ${p50} ms, p99 ${p99} ms, slowest ${slowest} ms (including elections)`,
  );
  const cpu = [load, subscribers].map(({ pid }) => (cpuMs(pid!) / 1_000).toFixed(1));
  console.log(`CPU time of the agents ${cpu[0]} s, of the subscribers ${cpu[1]} s`);
  console.log(`${lost} lost, ${duplicated} duplicated, ${early} out of order`);
  console.log(machineLine());
  process.exitCode = lost + duplicated + early === 0 ? 0 : 1;
} finally {
  load.kill();
  subscribers.kill();
  await fleet.stop();
}
