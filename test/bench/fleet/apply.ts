/**
 * `rollcall apply` with three servers and many agents, whose gossip is the stand-in of `clients.ts`. Consul
 * has nothing to compare with.
 *
 *     npm run build && node dist/test/bench/fleet/apply.js [options]
 *
 *     --agents 2000              time until one fleet check has a result from every agent
 *     --agents 20 --targets 5000 Raft writes while these targets do not change, and the takeover after a fifth of the agents is lost
 *     --idle 90                  seconds without a change
 *     --port 16000               the first of six
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '../../../agent/api/client/index.ts';
import type { ApiTarget } from '../../../proto/schema/api/fleet.ts';
import { machineLine } from '../support/figures.ts';
import { until } from '../support/program.ts';
import { CheckedService } from './client-host.ts';
import { Fleet } from './fleet.ts';
import { Sampler } from './sampler.ts';
import { Subscriber } from './subscriber.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values } = parseArgs({
  options: { agents: text('2000'), targets: text('0'), idle: text('90'), port: text('16000') },
});
const [agents, targets] = [Number(values.agents), Number(values.targets)];
/** Agents that have started and have not joined yet. They share the cores with the servers. */
const joiningMax = 250;

const clientConfig = { checks: [{ id: 'joined', ttl: '24h', status: 'passing' }] };
const fleet = new Fleet({ port: Number(values.port), serverConfig: {}, clientConfig });
const sampler = new Sampler(fleet, new Subscriber());
const url = await new CheckedService().listen(() => {});
const onClients = { node: 'node-*' };
/** The nodes of each event, by `CHECK STATUS`. */
const seen = new Map<string, Set<string>>();
const countOf = (key: string) => seen.get(key)?.size ?? 0;
const waitFor = (what: string, isDone: () => boolean | Promise<boolean>) =>
  until(what, async () => (await isDone()) || undefined, 120_000);
const since = (startMs: number) => `${((performance.now() - startMs) / 1_000).toFixed(1)} s`;

async function follow(): Promise<void> {
  for await (const record of connect(fleet.urls).events({ after: 0, kinds: ['check.*'] })) {
    if (!('Offset' in record)) continue;
    const key = `${record.Check} ${record.To}`;
    seen.set(key, (seen.get(key) ?? new Set<string>()).add(record.Node));
  }
}

async function request<Answer>(path: string, body?: object): Promise<Answer> {
  const response = await fetch(fleet.urls[0] + path, body && { method: 'PUT', body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.json() as Promise<Answer>;
}

async function applyFleetCheck(): Promise<void> {
  const startMs = performance.now();
  await request('/v1/apply', {
    fleet_checks: [
      { id: 'load', select: onClients, load: true, critical: 1e6, warning: 1e6, interval: '1m' },
    ],
  });
  await waitFor('all agents have the check', () => countOf('load pending') === agents);
  const added = since(startMs);
  await waitFor('all agents have run it', () => countOf('load passing') === agents);
  console.log(
    `a fleet check is in the catalog for ${agents} agents after ${added}, and has all results after ${since(startMs)}`,
  );
}

async function applyTargets(): Promise<void> {
  const list = Array.from({ length: targets }, (_, n) => ({
    name: `target-${n}`,
    from: { select: onClients },
    checks: [{ id: 'home', http: `${url}${n}`, interval: '30s' }],
  }));
  let startMs = performance.now();
  await request('/v1/apply', { targets: list });
  const stored = since(startMs);
  await waitFor('all targets pass', () => countOf('home passing') === targets);
  console.log(`${targets} targets are stored after ${stored}, and pass after ${since(startMs)}`);
  const views = async () =>
    (await request<ApiTarget[]>('/v1/targets')).flatMap(({ Checks }) => Checks[0]!.Agents);
  const loads = new Map<string, number>();
  for (const { Node } of await views()) loads.set(Node, (loads.get(Node) ?? 0) + 1);
  console.log(`each agent has ${Math.min(...loads.values())} to ${Math.max(...loads.values())} targets`);
  sampler.print('apply');

  type Self = { Stats: { raft: { last_log_index: string } } };
  const index = async () => Number((await request<Self>('/v1/agent/self')).Stats.raft.last_log_index);
  const before = await index();
  await pause(Number(values.idle) * 1_000);
  console.log(`Raft writes in ${values.idle} s without a change: ${(await index()) - before}`);
  sampler.print('idle');

  const lost = fleet.clients[0]!;
  startMs = performance.now();
  await fleet.loseHosts(lost);
  await waitFor('other agents have taken over', async () => {
    await pause(500);
    const all = await views();
    return (
      all.length === 3 * targets &&
      all.every(({ Node, Status }) => Status === 'passing' && !lost.nodes.includes(Node))
    );
  });
  const changed = countOf('home critical') + countOf('home stale');
  console.log(
    `${lost.nodes.length} agents lost: all targets have three results again after ${since(startMs)}; ${changed} changed their status`,
  );
}

console.log(`${machineLine()}, ${JSON.stringify(values)}`);
await fleet.start();
void follow();
for (let number = 0; number < agents; number++) {
  await waitFor('more agents have joined', () => number - countOf('joined passing') < joiningMax);
  fleet.addClient(number, []);
}
await waitFor('all agents have joined', () => countOf('joined passing') === agents);
await pause(10_000);
sampler.print('join');
await (targets > 0 ? applyTargets() : applyFleetCheck());
sampler.print('end');
process.exit();
