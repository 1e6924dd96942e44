/**
 * Three servers and thousands of client agents join, idle, change, lose the leader and lose a fifth of the
 * hosts, while a subscriber and a webhook count. Gossip is a stand-in, and the client agents open no ports
 * and keep all files except the journal in memory. The exit code is 1 if a count is wrong.
 *
 *     npm run build && node test/bench/fleet/clients.ts [options]
 *
 *     --agents 5000  --minutes 2 (of changes)  --idle 60 (seconds)  --sample 60 (seconds between lines)
 *     --changes N          a second; default: one for every 100 agents
 *     --interval 60s       of the HTTP check of each agent
 *     --max-events 100000  `event_log.max_events`; with its default, the log would grow for five hours
 *     --port 16000         the first of six
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { messageOf } from '../../../proto/errors.ts';
import { CountingWebhook } from '../../e2e/counting-webhook.ts';
import { machineLine } from '../support/figures.ts';
import { until } from '../support/program.ts';
import { Changes, clientConfig, serviceNames } from './changes.ts';
import { Fleet } from './fleet.ts';
import { countFailedNodes, countNamed, countUnnamed } from './notified.ts';
import { delaysText, Sampler } from './sampler.ts';
import { Subscriber } from './subscriber.ts';

const { values } = parseArgs({
  options: {
    agents: { type: 'string', default: '5000' },
    minutes: { type: 'string', default: '2' },
    idle: { type: 'string', default: '60' },
    sample: { type: 'string', default: '60' },
    changes: { type: 'string' },
    interval: { type: 'string', default: '60s' },
    'max-events': { type: 'string', default: '100000' },
    port: { type: 'string', default: '16000' },
  },
});
const agents = Number(values.agents);
/** Agents that have started and have not joined yet. They share the cores with the servers. */
const joiningMax = 250;

const webhook = new CountingWebhook();
const subscriber = new Subscriber();
const fleet = new Fleet({
  port: Number(values.port),
  serverConfig: {
    event_log: { max_events: Number(values['max-events']) },
    notify: { receivers: [{ name: 'counter', type: 'webhook', url: await webhook.start() }] },
  },
  clientConfig: clientConfig(values.interval),
  onHttpChange: (change) => subscriber.expect(change),
});
const changes = new Changes(fleet, subscriber, agents);
const sampler = new Sampler(fleet, subscriber);
const results: string[] = [];

const secondsSince = (startMs: number, endMs = performance.now()) =>
  `${((endMs - startMs) / 1_000).toFixed(1)} s`;
const waitFor = (what: string, isDone: () => boolean) =>
  until(what, async () => isDone() || undefined, 120_000);

function report(text: string, isRight = true): void {
  results.push(isRight ? text : `WRONG: ${text}`);
  console.log(results.at(-1));
  if (!isRight) process.exitCode = 1;
}

/** The run continues after an error. */
async function phase(name: string, work: () => Promise<unknown>): Promise<void> {
  const timer = setInterval(() => sampler.print(name), Number(values.sample) * 1_000);
  await work().catch((error: unknown) => report(`${name}: ${messageOf(error)}`, false));
  clearInterval(timer);
  sampler.print(name);
}

async function join(): Promise<void> {
  const startMs = performance.now();
  for (let number = 0; number < agents; number++) {
    await waitFor('more agents have joined', () => number - subscriber.joined.size < joiningMax);
    fleet.addClient(number, serviceNames(number, agents));
  }
  await waitFor('all agents have joined', () => subscriber.joined.size === agents);
  report(`${agents} agents started and joined in ${secondsSince(startMs)}`);
}

async function change(): Promise<void> {
  await pause(Number(values.minutes) * 60_000);
  report(`from the check to the subscriber: ${delaysText(subscriber.delaysMs)}`);
}

async function loseLeader(): Promise<void> {
  const leader = await fleet.leader();
  const first = subscriber.delaysMs.length;
  await fleet.killServer(leader);
  await pause(15_000);
  const startMs = performance.now();
  await fleet.restartServer(leader);
  await waitFor('the server has returned', () => subscriber.recovered.has(leader.name));
  report(
    `leader killed: ${delaysText(subscriber.delaysMs.slice(first))}; it was back ${secondsSince(startMs)} after its start`,
  );
}

/**
 * What notifications of these kinds have said about the lasting failures. `isComplete` is false if one is
 * certainly missing.
 */
function notified(...kinds: string[]): { text: string; isComplete: boolean } {
  const [named, unnamed] = [countNamed(webhook, changes.lasting, kinds), countUnnamed(webhook, kinds)];
  const expected = changes.lasting.length;
  const rest =
    named < expected && unnamed > 0 ? `; not verified, because ${unnamed} checks were not named` : '';
  return { text: `${named}, expected ${expected}${rest}`, isComplete: named + unnamed >= expected };
}
const fired = () => notified('firing', 'outage');
const resolved = () => notified('resolved', 'partly_resolved');
const lost = fleet.clients[0]!;
const lostAtMs = () => lost.nodes.flatMap((node) => subscriber.failedAtMs.get(node) ?? []);

async function loseHosts(): Promise<void> {
  const startMs = performance.now();
  await fleet.loseHosts(lost);
  const byGossip = secondsSince(startMs);
  await waitFor('all lost hosts have failed', () => lostAtMs().length === lost.nodes.length);
  const [first, last] = [Math.min, Math.max].map((pick) => secondsSince(startMs, pick(...lostAtMs())));
  report(
    `${lost.nodes.length} hosts lost: all failed in gossip after ${byGossip}; node.failed after ${first} to ${last}`,
  );
  await waitFor('all lost hosts are notified', () => countFailedNodes(webhook) >= lost.nodes.length);
  report(`the webhook knew of all after ${secondsSince(startMs)}`);
}

function reportCounts(): void {
  const count = (what: string, found: number, right: number) =>
    report(`${what}: ${found}, expected ${right}`, found === right);
  const { events, gaps, outOfOrder, changesMade, changesReceived, otherFailures } = subscriber.counts;
  count(`gaps or wrong offsets in ${events} events`, gaps + outOfOrder, 0);
  count('changes received', changesReceived, changesMade);
  count('other failures of checks', otherFailures, 0);
  count('lost hosts with node.failed', lostAtMs().length, lost.nodes.length);
  count('other nodes with node.failed (the leader)', subscriber.failedAtMs.size - lostAtMs().length, 1);
  report(`lasting failures notified: ${fired().text}`, fired().isComplete);
  report(`their recoveries notified: ${resolved().text}`, resolved().isComplete);
  count('lost hosts notified', countFailedNodes(webhook), lost.nodes.length);
  report(`${webhook.accepted.size} notifications, ${webhook.repeated.length} repeated with the same key`);
  const { rssMiB, diskMiB, term } = sampler.peak;
  report(`highest sample of a server: RSS ${rssMiB} MiB, disk ${diskMiB} MiB; last Raft term ${term}`);
  for (const line of fleet.logged.lines()) report(line);
}

console.log(`${machineLine()}, ${JSON.stringify(values)}`);
await fleet.start();
subscriber.follow(fleet.urls).catch((error: unknown) => report(`subscriber: ${messageOf(error)}`, false));
await phase('join', join);
await phase('idle', () => pause(Number(values.idle) * 1_000));
await changes.during(Number(values.changes ?? agents / 100), async () => {
  await phase('change', change);
  await phase('lose the leader', loseLeader);
});
await phase('recover', () =>
  waitFor('all changes have arrived', () => subscriber.missing === 0 && resolved().isComplete),
);
await phase('lose hosts', loseHosts);
console.log(`\nResults\n${results.join('\n')}`);
reportCounts();
process.exit();
