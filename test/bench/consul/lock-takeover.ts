/**
 * Compares with Consul the time from killing a client agent, and with it the holder of a lock, until a
 * standby at another agent has the lock. The sessions depend on `serfHealth` and have no lock delay. The
 * standby waits with a blocking query, as `consul lock` does.
 *
 *     npm run build && node dist/test/bench/consul/lock-takeover.js [rounds = 5]
 */
import { setTimeout as pause } from 'node:timers/promises';
import { spread } from '../support/figures.ts';
import { until } from '../support/program.ts';
import { type Agent, type Cluster, host, printRatio, withClusters } from './cluster.ts';

const [rounds = 5] = process.argv.slice(2).map(Number);

async function call({ port }: Agent, path: string, body?: object): Promise<unknown> {
  const response = await fetch(`http://${host}:${port}${path}`, {
    method: 'PUT',
    body: JSON.stringify(body),
  });
  return response.json();
}

/** Waits until `serfHealth` of the agent is passing. */
function createSession(agent: Agent): Promise<string> {
  return until('a session is created', async () => {
    return ((await call(agent, '/v1/session/create', { LockDelay: '0s' })) as { ID: string }).ID;
  });
}

/** Resolves with the time at which the session has the lock. */
async function acquire(agent: Agent, key: string, session: string): Promise<number> {
  for (let index = '0'; ; ) {
    const response = await fetch(`http://${host}:${agent.port}/v1/kv/${key}?index=${index}`);
    const isHeld = (await response.text()).includes('"Session"');
    if (!isHeld && (await call(agent, `/v1/kv/${key}?acquire=${session}`)) === true) return performance.now();
    index = response.headers.get('X-Consul-Index')!;
  }
}

async function takeoverMs(cluster: Cluster, key: string): Promise<number> {
  const standby = cluster.clients[0]!;
  const holder = await cluster.addClient();
  await acquire(holder, key, await createSession(holder));
  const acquired = acquire(standby, key, await createSession(standby));
  // All members know the new agent by then, and it is killed at a random point of the probe interval.
  await pause(3_000 + Math.random() * 1_000);
  const startMs = performance.now();
  await holder.program.stop();
  return (await acquired) - startMs;
}

await withClusters(
  async (clusters) => {
    const times = clusters.map((): number[] => []);
    for (let round = 0; round < rounds; round++) {
      await Promise.all(
        clusters.map(async (each, at) => times[at]!.push(await takeoverMs(each, `lock-${round}`))),
      );
    }
    printRatio('agent and holder killed → the next holder has the lock', ' ms', times);
    console.log(`  ${times.map((each, at) => `${clusters[at]!.name} ${spread(each, 'ms')}`).join(', ')}`);
  },
  { clients: 1 },
);
