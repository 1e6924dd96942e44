/**
 * Compares with Consul how soon a client learns of a change of health. One client agent runs an HTTP check
 * whose target is in this process, and another one is asked. The clock starts with the first changed response
 * of the target, so waiting for the next run of the check does not count. It stops when a blocking query of
 * `health/checks` responds, or when the event stream has the event.
 *
 *     npm run build && node dist/test/bench/latency.js [failures = 15]
 */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import {
  type Agent,
  alternate,
  type Cluster,
  host,
  printRatio,
  put,
  withClusters,
} from './consul/cluster.ts';

const rounds = Number(process.argv[2] ?? 15);

/** By path: the HTTP status of the target, and when it was first sent. */
const responses = new Map<string, { readonly code: number; firstMs?: number }>();
const target = createServer((request, response) => {
  const current = responses.get(request.url ?? '') ?? { code: 200 };
  current.firstMs ??= performance.now();
  response.writeHead(current.code).end();
});

/** Resolves when the check has this status. */
type Watch = (agent: Agent, status: string) => Promise<void>;

async function open({ port }: Agent, path: string): Promise<IncomingMessage> {
  return (await once(get({ host, port, path }), 'response'))[0];
}

const blockingQuery: Watch = async (agent, status) => {
  for (let index = '0'; ; ) {
    const response = await open(agent, `/v1/health/checks/shop?index=${index}`);
    if ((await text(response)).includes(`"Status":"${status}"`)) return;
    index = String(response.headers['x-consul-index']);
  }
};

const eventStream: Watch = async (agent, status) => {
  const input = await open(agent, '/v1/events/stream');
  for await (const line of createInterface({ input })) if (line.includes(`"To":"${status}"`)) break;
  setImmediate(() => input.destroy());
};

/**
 * Milliseconds from the first response with this HTTP status until the watcher has the new status of the
 * check.
 */
async function change({ name, clients }: Cluster, watch: Watch, code: 200 | 500): Promise<number> {
  const seen = watch(clients[1]!, code === 200 ? 'passing' : 'critical');
  // The watcher connects first.
  setTimeout(() => responses.set(`/${name}`, { code }), 100);
  await seen;
  return performance.now() - responses.get(`/${name}`)!.firstMs!;
}

await withClusters(async (clusters) => {
  await once(target.listen(0, host).unref(), 'listening');
  for (const { name, clients } of clusters) {
    const check = {
      HTTP: `http://${host}:${(target.address() as AddressInfo).port}/${name}`,
      Interval: '1s',
    };
    await put(clients[0]!, '/v1/agent/service/register', { Name: 'shop', Check: check });
    await blockingQuery(clients[1]!, 'passing');
  }
  for (const [what, ownWatch] of [
    ['blocking query', blockingQuery],
    ["event stream, beside Consul's blocking query", eventStream],
  ] as const) {
    const results = await alternate(clusters, rounds, async (cluster) => {
      const watch = cluster.name === 'rollcall' ? ownWatch : blockingQuery;
      return { failure: await change(cluster, watch, 500), recovery: await change(cluster, watch, 200) };
    });
    for (const key of ['failure', 'recovery'] as const) {
      printRatio(
        `${key} → ${what}`,
        ' ms',
        results.map((times) => times.map((time) => time[key])),
      );
    }
  }
});
