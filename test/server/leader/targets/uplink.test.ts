/** Targets without an answer, and targets that only pass a threshold, from the agent's runs to the messages. */
import { setMaxListeners } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { TargetChecks } from '../../../../agent/local/applied/target-checks.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import { History } from '../../../../server/events/history.ts';
import { TargetMonitor } from '../../../../server/leader/targets/monitor.ts';
import type { OutsidePorts } from '../../../../server/leader/targets/outside-hosts.ts';
import { parsedOrNull } from '../../../../server/state/fsm/parsed-rows.ts';
import { level9 } from '../../../../server/state/upgrade/level-9.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { logOf } from '../../history-log.ts';
import { target as site, Teams } from '../../notify/teams.ts';

/** The address of `NAME.example.com`. `shop`, `wiki` and `talk` are one machine. */
const addresses: Readonly<Record<string, string>> = {
  shop: '192.0.2.1',
  wiki: '192.0.2.1',
  talk: '192.0.2.1',
  blog: '198.51.100.1',
  docs: '203.0.113.1',
  chat: '198.18.0.1',
  internet: '198.19.0.1',
  router: '192.168.1.1',
  relay: '127.0.0.1',
};
const outside = ['shop', 'blog', 'docs', 'chat', 'internet'];
const addressOf = (host: string) => addresses[host.replace('.example.com', '')]!;
const sites = (...names: string[]) => names.map((name) => site(name));
const pinged = (name: string, interval = '10s') =>
  site(name, {}, { tcp: undefined, icmp: `${name}.example.com`, interval });
const hint = 'our own connection may be the cause';

/** One server checks these targets, by default every 10 s. `receivers` are the servers of its receivers. */
async function checked(targets: ReturnType<typeof site>[], receivers = ['relay'], mayPing = true) {
  const [run, clock, end] = [new Teams(targets), new VirtualClock(), new AbortController()];
  setMaxListeners(0, end.signal);
  onTestFinished(() => end.abort());
  const { state } = run.fsm.fsm;
  const world = { silent: new Set<string>(), resolves: true, hasRoute: true, connections: [] as string[] };
  const ports: OutsidePorts = {
    lookup: async (host) => (world.resolves ? [addressOf(host)] : []),
    async answers({ host, port }, signal) {
      if (port === 'ping' && !mayPing) return false;
      world.connections.push(host);
      if (!world.silent.has(host)) return true;
      await sleep(clock, 60_000, signal);
      return false;
    },
    subnets: () => [],
  };
  const notify = {
    config: () => null,
    peers: async () => receivers.map((name) => ({ host: `${name}.example.com`, port: 443 })),
  };
  run.fleet.addHost('a');
  run.fleet.addService('a', 'ssh');
  const leader = {
    id: state.catalog.node('a')!.id,
    clock,
    notify,
    outside: ports,
    gossip: { member: () => undefined },
    propose: async (body: never) => run.write(body),
    state: () => state,
    onChange: run.fsm.onChange,
  };
  let term = new AbortController();
  let monitor: TargetMonitor;
  const elect = () => {
    term.abort();
    term = new AbortController();
    monitor = new TargetMonitor(leader as never, AbortSignal.any([term.signal, end.signal]));
  };
  elect();
  const call = async (_: string, report: ParamsOf<'targets.report'>) => ({
    wantsAll: !monitor.receive(report),
    index: 1,
  });
  const answer = {
    status: 'passing',
    output: '',
    hasAnswered: true,
    isPrediction: false,
    metrics: [{ value: 1 }],
  };
  const runCheck = async (
    spec: { target?: Endpoint; host: string },
    { timeoutMs }: { timeoutMs: number },
  ) => {
    const isSilent = world.silent.has(addressOf(spec.target?.host ?? spec.host));
    if (!world.hasRoute) return { status: 'critical', output: 'network is unreachable', cannotCheck: true };
    if (!isSilent && (world.resolves || spec.target?.host.startsWith('router'))) return { ...answer };
    await sleep(clock, timeoutMs, end.signal);
    return { status: 'critical', output: 'TCP connect host:443: i/o timeout' };
  };
  const checkTypes = { classOf: () => 'network', load: async () => ({ run: runCheck }) } as never;
  const own = { node: 'a', nodeId: 'a', runId: 'r', clock, checkTypes, onRun() {}, onIndex() {} };
  const agent = new TargetChecks({ ...own, rpc: () => ({ call }) as never });
  const work = [...state.applied.targets.values()].flatMap((row) =>
    parsedOrNull('targets', row)!.checks.map(({ definition }) => ({
      target: row.name,
      revision: row.revision,
      definition,
    })),
  );
  agent.set(work, { bytesMax: 4_096, discard: false });
  void agent.report(end.signal);
  const seconds = async (count: number) => {
    for (let second = 0; second < count; second++) {
      await clock.settleFor(1_000);
      run.seconds(1);
    }
  };
  /** Only these machines are silent for the next `count` seconds. */
  const silence = (count: number, ...names: string[]) => {
    world.silent = new Set(names.map(addressOf));
    world.resolves = true;
    return seconds(count);
  };
  const cut = (count: number, ...alsoSilent: string[]) => {
    world.silent = new Set([...outside, ...alsoSilent].map(addressOf));
    world.resolves = false;
    return seconds(count);
  };
  /** The recorded uptime of each target from its first result on, such as `up unknown up`. */
  const histories = () =>
    targets.map(({ name }) => {
      const healths = state.countedNodes.get(name)!.parts[0]!.changes.map(([, health]) => health);
      return healths
        .slice(healths.indexOf('up'))
        .filter((health, at, all) => health !== all[at - 1])
        .join(' ');
    });
  await seconds(65);
  return { run, world, answer, seconds, silence, cut, elect, histories };
}

test('each chat and subscriber hears of its own targets, and the time without an uplink is unknown', async () => {
  const { run, cut, silence, histories } = await checked([
    site('shop', { receivers: ['shop'] }),
    site('blog'),
    site('docs', {}, { interval: '1h' }),
    site('router'),
  ]);
  await cut(45);
  const title = (name: string) => `${name} is unreachable: no response before the timeout (${hint})`;
  expect(run.firstLines().sort()).toEqual([
    `ops: ${title('blog')}`,
    `ops: ${title('shop')}`,
    `shop: ${title('shop')}`,
  ]);
  const alerts = run.fsm.log.filter(({ Kind }) => Kind === 'alert.opened');
  expect(alerts.map(({ Node, Title, Output }) => [Node, Title, Output.includes(hint)]).sort()).toEqual([
    ['blog', title('blog'), true],
    ['shop', title('shop'), true],
  ]);
  await silence(60);
  expect(histories()).toEqual(['up unknown up', 'up unknown up', 'up', 'up']);
  expect(run.firstLines().filter((line) => line.includes('has recovered'))).toHaveLength(3);
});

test.each([
  ['one website and the chat', sites('shop'), ['chat']],
  [
    'the first of two websites that are rarely checked',
    [site('shop'), site('blog', {}, { interval: '1h' })],
    ['relay'],
  ],
  ['targets that are only pinged', [pinged('shop'), pinged('blog', '1h')], ['relay']],
])('a lost uplink is recognized by %s', async (_, targets, receivers) => {
  const { run, cut, histories } = await checked(targets, receivers);
  await cut(330);
  expect(histories()[0]).toBe('up unknown');
  expect(run.firstLines().filter((line) => !line.includes(hint))).toEqual([]);
});

test.each([
  ['the chat answers', sites('shop', 'blog'), ['chat'], ['shop', 'blog']],
  [
    'a website answers that is rarely checked',
    [...sites('shop', 'blog'), site('docs', {}, { interval: '1h' })],
    ['chat'],
    ['shop', 'blog', 'chat'],
  ],
  ['it is the only thing outside', sites('shop', 'router'), ['relay'], ['shop', 'router']],
])('a silent website is simply down if %s', async (_, targets, receivers, silent) => {
  const { run, silence, histories } = await checked(targets, receivers);
  await silence(100, ...silent);
  expect(histories()[0]).toBe('up down');
  expect(run.firstLines()).toContain('ops: shop is down: no response before the timeout');
});

test('the agents find the uplink lost if the leader has nothing to test', async () => {
  const { cut, histories } = await checked([pinged('shop'), pinged('blog', '1m')], ['relay'], false);
  await cut(100);
  expect(histories()).toEqual(['up unknown', 'up unknown']);
});

test.each([true, false])('no time is unknown while a ping is answered (leader may ping: %s)', async (may) => {
  const { silence, histories } = await checked([...sites('shop', 'blog'), pinged('docs', '1m')], [], may);
  await silence(100, 'shop', 'blog');
  expect(histories()).toEqual(['up down', 'up down', 'up']);
});

test('one dead machine with many names is down', async () => {
  const { run, silence, histories } = await checked(sites('shop', 'wiki'), ['talk', 'relay']);
  await silence(400, 'shop');
  expect(histories()).toEqual(['up down', 'up down']);
  expect(run.firstLines().sort()).toEqual(
    ['shop', 'wiki'].map((name) => `ops: ${name} is down: no response before the timeout (${hint})`),
  );
});

test('a failed name server is named as a possible cause, but makes no time unknown', async () => {
  const { run, world, seconds, histories } = await checked(sites('shop', 'blog'));
  world.resolves = false;
  await seconds(100);
  expect(histories()).toEqual(['up down', 'up down']);
  expect(run.firstLines()).toEqual([expect.stringContaining(hint), expect.stringContaining(hint)]);
});

test('a local device and a parent are down, and the parent holds its websites back', async () => {
  const child = site('shop', { depends_on: [{ node: 'internet' }] });
  const { run, cut, histories } = await checked([...sites('router', 'internet'), child], ['chat']);
  await cut(80, 'router');
  expect(histories()).toEqual(['up down', 'up down', 'up unknown']);
  expect(run.firstLines().sort()).toEqual(
    ['internet', 'router'].map((name) => `ops: ${name} is down: no response before the timeout`),
  );
});

test('a website is no parent because one of its checks depends on another', async () => {
  const shop = site('shop');
  shop.checks.push({ ...shop.checks[0]!, id: 'other', ...{ depends_on: [{ check: 'port' }] } });
  const { cut, histories } = await checked([shop, site('blog')]);
  await cut(100);
  expect(histories()).toEqual(['up unknown', 'up unknown']);
});

test('what was down before stays down, and what stays silent afterwards is down from then on', async () => {
  const { cut, silence, histories } = await checked(sites('shop', 'blog', 'docs'));
  await silence(60, 'shop');
  await cut(100);
  await silence(100, 'shop', 'blog');
  expect(histories()).toEqual(['up down', 'up unknown down', 'up unknown up']);
});

test.each([
  ['a website', sites('shop', 'blog'), ['relay'], 'blog'],
  ['a receiver', sites('shop'), ['chat'], 'chat'],
])('%s that has died earlier is no second network', async (_, targets, receivers, dead) => {
  const { silence, histories } = await checked(targets, receivers);
  await silence(700, dead);
  await silence(60, dead, 'shop');
  expect(histories()[0]).toBe('up down');
});

test('an uplink that fails again before a check has recovered leaves no down time', async () => {
  const { cut, silence, histories } = await checked([site('shop', {}, { interval: '60s' })], ['chat']);
  await cut(100);
  await silence(15);
  await cut(200);
  expect(histories()[0]).not.toContain('down');
});

test('a new leader that cannot resolve names continues the verdict, and ends it', async () => {
  const { cut, silence, elect, histories } = await checked([
    ...sites('shop', 'blog'),
    site('docs', {}, { interval: '3m' }),
  ]);
  await cut(40);
  elect();
  await cut(300);
  expect(histories()).toEqual(['up unknown', 'up unknown', 'up unknown']);
  await silence(200, 'blog');
  expect(histories()).toEqual(['up unknown up', 'up unknown down', 'up unknown up']);
});

test('a message about many targets has the remark too', async () => {
  const check = { tcp: 'shop.example.com:443' };
  const many = Array.from({ length: 12 }, (_, at) => site(`page-${at}`, {}, check));
  const { run, cut } = await checked(many, ['chat']);
  await cut(70);
  const lines = run.firstLines();
  expect(lines.length).toBeLessThan(many.length);
  expect(lines.filter((line) => !line.includes(hint))).toEqual([]);
});

test('a chat behind the uplink reads the cause afterwards', async () => {
  const { run, cut, silence } = await checked(sites('shop', 'blog'), ['chat']);
  run.unreachable.add('ops');
  await cut(200);
  await silence(30);
  run.unreachable.clear();
  await silence(120);
  expect(run.firstLines()).toEqual([
    expect.stringMatching(/shop.*our own connection may have been the cause/),
  ]);
});

test('maintenance holds the message of its target back', async () => {
  const { run, cut } = await checked(sites('shop', 'blog'));
  run.fleet.setAppliedMaintenance('blog', true);
  await cut(100);
  expect(run.firstLines()).toEqual([expect.stringContaining('ops: shop is unreachable')]);
});

test('a host that has lost its route notifies as soon', async () => {
  const { run, world, cut, histories } = await checked([site('shop', {}, { interval: '30s' })], ['chat']);
  world.hasRoute = false;
  await cut(45);
  expect([histories(), run.firstLines()]).toEqual([['up unknown'], [expect.stringContaining(hint)]]);
});

test('the leader connects only to targets outside that it may check', async () => {
  const elsewhere = site('blog', { from: { select: { node: 'b' } } });
  const { world, cut } = await checked([...sites('shop', 'router'), elsewhere], ['chat', 'relay']);
  await cut(60, 'router');
  expect(new Set(world.connections)).toEqual(new Set(['shop', 'chat'].map(addressOf)));
});

test('until an upgrade is finalized, only the text has the verdict, and it is written once', async () => {
  const { run, cut, histories } = await checked(sites('shop', 'blog'));
  const { state } = run.fsm.fsm;
  Object.assign(state, { formerRules: new Map(level9.formerRules) });
  await cut(60);
  const row = state.catalog.check('shop', 'port');
  await cut(60);
  expect(state.catalog.check('shop', 'port')).toBe(row);
  expect(histories()).toEqual(['up down', 'up down']);
  expect(run.messages()).toEqual([expect.stringContaining(hint), expect.stringContaining(hint)]);
  expect(row!.output).not.toContain('unknown');
  Object.assign(state, { formerRules: new Map() });
  await cut(10);
  expect(histories()).toEqual(['up unknown', 'up unknown']);
});

test('the uptime of a check leaves out the time that is unknown for its target', async () => {
  const { run, cut, silence } = await checked(sites('shop', 'blog'));
  await cut(100);
  await silence(60);
  await silence(100, 'blog');
  const clock = new VirtualClock();
  clock.wallMs = () => run.fsm.wallMs;
  const history = new History({
    source: logOf(run.fsm),
    clock,
    state: () => run.fsm.fsm.state,
    now: () => ({ wallMs: run.fsm.wallMs, clusterMs: run.fsm.clusterMs, leaderlessSinceWallMs: null }),
  });
  const downMs = async (node: string, check: string) => {
    const { upMs, knownMs } = await history.read({ node, check, sinceWallMs: 0 });
    return knownMs - upMs;
  };
  expect(await downMs('shop', 'port')).toBe(0);
  expect(await downMs('blog', 'port')).toBe(await downMs('blog', ''));
  expect(await downMs('blog', 'port')).toBeGreaterThan(0);
});

test('a threshold that predicts a failure is told, and is down time only once the failure has come', async () => {
  const { run, answer, seconds, histories } = await checked([site('shop')]);
  Object.assign(answer, { status: 'critical', output: 'valid for 6 more days', isPrediction: true });
  await seconds(60);
  expect(histories()).toEqual(['up']);
  expect(run.firstLines()).toEqual([expect.stringContaining('valid for 6 more days')]);
  Object.assign(answer, { output: 'expired', isPrediction: false });
  await seconds(60);
  expect(histories()).toEqual(['up down']);
});
