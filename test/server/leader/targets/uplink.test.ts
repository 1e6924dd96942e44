/** Targets without an answer, and targets that only pass a threshold, from the agent's runs to the catalog. */
import { setMaxListeners } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { TargetChecks } from '../../../../agent/local/applied/target-checks.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import { TargetMonitor } from '../../../../server/leader/targets/monitor.ts';
import { healthOfParts } from '../../../../server/state/fsm/availability/health.ts';
import { define } from '../../../checks/fakes.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { Teams } from '../../notify/teams.ts';

const [shop, blog, printer, chat] = [
  'shop.example.com',
  'blog.example.org',
  '192.168.1.9',
  'chat.example.net',
];

/** One agent checks these hosts every 10 s. A host in `silent` answers neither checks nor the leader. */
async function checked(hosts: string[], peers = [chat], silent = new Set<string>()) {
  const targets = hosts.map((host, at) => ({
    name: `t${at}`,
    checks: [{ id: 'port', tcp: `${host}:443`, interval: '10s' }],
  }));
  const [run, clock, term] = [new Teams(targets), new VirtualClock(), new AbortController()];
  setMaxListeners(0, term.signal);
  onTestFinished(() => term.abort());
  const { state } = run.fsm.fsm;
  const notify = {
    config: () => null,
    peers: async () => peers.map((host) => ({ host, answers: async () => !silent.has(host) })),
  };
  const propose = async (body: never) => run.write(body);
  const leader = { clock, notify, propose, state: () => state, onChange: run.fsm.onChange };
  const monitor = new TargetMonitor({ ...leader, gossip: { member: () => undefined } } as never, term.signal);
  const call = async (_: string, report: ParamsOf<'targets.report'>) => ({
    wantsAll: !monitor.receive(report),
    index: 1,
  });
  const answer = { status: 'passing', output: '', hasAnswered: true, isPrediction: false };
  const runCheck = async ({ target }: { target: { host: string } }) =>
    silent.has(target.host) ? { status: 'critical', output: 'i/o timeout' } : { ...answer };
  const checkTypes = { classOf: () => 'network', load: async () => ({ run: runCheck }) } as never;
  run.fleet.addHost('a');
  run.fleet.addService('a', 'ssh');
  const ports = { node: 'a', nodeId: 'a', runId: 'r', clock, checkTypes, onRun() {}, onIndex() {} };
  const agent = new TargetChecks({ ...ports, rpc: () => ({ call }) as never });
  const revision = state.appliedRevision;
  const work = targets.map(({ name, checks }) => ({
    target: name,
    revision,
    definition: define(checks[0]!),
  }));
  agent.set(work, { bytesMax: 4_096, discard: false });
  void agent.report(term.signal);
  /** Returns the health of each target afterwards. */
  const seconds = async (count: number) => {
    for (let second = 0; second < count; second++) {
      await clock.settleFor(1_000);
      run.seconds(1);
    }
    return targets.map(({ name }) => healthOfParts(state.catalog, state.catalog.node(name)!)[0]!.health);
  };
  const silence = (...now: string[]) => {
    silent.clear();
    for (const host of now) silent.add(host);
  };
  await seconds(65);
  return { run, answer, uplink: monitor.uplink, seconds, silence };
}

test('while the server has no connection, websites are unknown, and nobody hears that they are down', async () => {
  const { run, uplink, seconds, silence } = await checked([shop, blog, printer], [chat, '10.0.0.25']);
  silence(shop, blog, chat);
  expect(await seconds(100)).toEqual(['unknown', 'unknown', 'up']);
  expect(uplink.isLost).toBe(true);
  silence();
  expect(await seconds(100)).toEqual(['up', 'up', 'up']);
  expect([uplink.isLost, run.firstLines()]).toEqual([false, []]);
});

test('a website that stays silent after the connection is back is told then', async () => {
  const { run, seconds, silence } = await checked([shop, blog]);
  silence(shop, blog, chat);
  await seconds(100);
  silence(shop);
  expect(await seconds(100)).toEqual(['down', 'up']);
  expect(run.firstLines()).toEqual([expect.stringContaining('t0')]);
});

test.each([
  ['the chat answers', [shop, blog], [chat], [shop, blog], ['down', 'down']],
  ['another website answers', [shop, blog], [chat], [shop, chat], ['down', 'up']],
  ['the chat is on its host', [shop], [shop], [shop], ['down']],
  ['there is no receiver to ask', [shop, blog], [], [shop, blog], ['down', 'down']],
])('a silent website is down if %s', async (_, hosts, peers, silent, healths) => {
  const { uplink, seconds, silence } = await checked(hosts, peers);
  silence(...silent);
  expect([await seconds(100), uplink.isLost]).toEqual([healths, false]);
});

test('one website and one receiver, which may be one machine, are unknown only for minutes', async () => {
  const { seconds, silence } = await checked([shop]);
  silence(shop, chat);
  expect([await seconds(100), await seconds(250)]).toEqual([['unknown'], ['down']]);
});

test('several silent websites stay unknown as long as the receiver is silent too', async () => {
  const { seconds, silence } = await checked([shop, blog]);
  silence(shop, blog, chat);
  expect(await seconds(400)).toEqual(['unknown', 'unknown']);
});

test('a receiver that died while websites answered excuses nothing', async () => {
  const { seconds, silence } = await checked([shop, blog]);
  silence(chat);
  await seconds(750);
  silence(shop, blog, chat);
  expect(await seconds(60)).toEqual(['down', 'down']);
});

test('a receiver that has never answered excuses nothing', async () => {
  const { seconds, silence } = await checked([shop], [chat], new Set([chat]));
  silence(shop, chat);
  expect(await seconds(60)).toEqual(['down']);
});

test('a threshold that predicts a failure is told, and is down time only once the failure has come', async () => {
  const { run, answer, seconds } = await checked([shop]);
  Object.assign(answer, { status: 'critical', output: 'valid for 6 more days', isPrediction: true });
  expect(await seconds(60)).toEqual(['up']);
  expect(run.firstLines()).toEqual([expect.stringContaining('valid for 6 more days')]);
  Object.assign(answer, { output: 'expired', isPrediction: false });
  expect(await seconds(60)).toEqual(['down']);
});
