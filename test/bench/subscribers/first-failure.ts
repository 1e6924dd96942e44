/** The time from a check's first bad answer to the answer of a blocking query, in a cluster that is otherwise idle. */
import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import { HttpServer } from '../../http/server.ts';
import { type Cluster, host, put } from '../consul/cluster.ts';
import { median } from '../support/figures.ts';

/** Each service has its own URL. Both programs run a check at most once a second, so there are several. */
const serviceCount = 10;

/** The check and the query use the same client agent. Returns the median of `count` changes. */
export async function timeFirstFailures(cluster: Cluster, count: number): Promise<number> {
  const agent = cluster.clients[0]!;
  const names = Array.from({ length: serviceCount }, (_, number) => `watched-${number}`);
  const broken = new Map<string, { answeredMs?: number }>();
  const server = new HttpServer(({ url }) => {
    const failure = broken.get(url.slice(1));
    if (failure) failure.answeredMs ??= performance.now();
    return { status: failure ? 500 : 200 };
  });
  const { port } = await server.listen({ host });

  async function untilStatus(name: string, status: string): Promise<void> {
    for (let index = '0'; ;) {
      const { headers, body } = await request(
        `http://${host}:${agent.port}/v1/health/checks/${name}?index=${index}`,
      );
      if ((await body.text()).includes(`"Status":"${status}"`)) return;
      index = String(headers['x-consul-index']);
    }
  }

  for (const Name of names) {
    const Check = { HTTP: `http://${host}:${port}/${Name}`, Interval: '1s' };
    await put(agent, '/v1/agent/service/register', { Name, Check });
  }
  const timesMs: number[] = [];
  for (let number = 0; number < count; number++) {
    const name = names[number % serviceCount]!;
    await untilStatus(name, 'passing');
    const answered = untilStatus(name, 'critical');
    await pause(100);
    const failure: { answeredMs?: number } = {};
    broken.set(name, failure);
    await answered;
    timesMs.push(performance.now() - failure.answeredMs!);
    broken.delete(name);
  }
  for (const name of names) await put(agent, `/v1/agent/service/deregister/${name}`, {});
  server.close();
  return median(timesMs);
}
