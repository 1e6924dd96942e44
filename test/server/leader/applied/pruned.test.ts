/** What comes back after `rollcall apply --prune`, as the leader plans it and the state machine applies it. */
import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import type { SilenceDraft, SilenceMatch } from '../../../../proto/schema/rpc/silences.ts';
import type { Editor } from '../../../../server/leader/applied/editor-rules.ts';
import { planNotify } from '../../../../server/leader/applied/notify-plan.ts';
import { commandOf, planApply, planRemoval, storedAuthorOf } from '../../../../server/leader/applied/plan.ts';
import { notifyWithPruned, returnWarnings, withReturns } from '../../../../server/leader/applied/pruned.ts';
import { planReceiverRemoval, receiverCommand } from '../../../../server/leader/applied/receiver-plan.ts';
import type { LeaderContext } from '../../../../server/leader/context.ts';
import { expirePruned } from '../../../../server/leader/expire-pruned.ts';
import { keepWithinLimits, prunedMax } from '../../../../server/state/fsm/applied/pruned-table.ts';
import { pruneField } from '../../../../server/state/fsm/applied/store-command.ts';
import { ruleOf } from '../../../../server/state/fsm/former-rules.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { TestCluster, type TestServer, until } from '../../cluster.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { restoreSnapshot, saveSnapshot } from '../../snapshots.ts';
import { type Definitions, sourcesOf } from './sources.ts';

const author = { by: 'ann', token: '' };
const [hourMs, dayMs] = [3_600_000, 86_400_000];
const weekly = { cron: '0 3 * * 0', timezone: 'UTC', endWallMs: null };

class Cluster extends FsmHarness {
  readonly state = this.fsm.state;

  /** As `rollcall apply --prune`. Returns the warnings about what does not come back. */
  apply(definitions: Definitions, editor: Editor = null): string[] {
    const plan = runAtOnce(planApply(this.state, sourcesOf(definitions), true, editor));
    const warnings = returnWarnings(this.state, plan.changed, this.wallMs);
    const { error } = this.commit({
      kind: 'definitions.store',
      ...commandOf(plan, author, 'dc1'),
      ...ruleOf(this.state, pruneField)(editor),
      author: storedAuthorOf(plan, author),
    });
    expect(error).toBeNull();
    return warnings;
  }

  /** The same for `notify`. Returns the names of what has got something back. */
  applyNotify(block: object): string[] {
    const { state, wallMs } = this;
    const notify = JSON.stringify(block);
    const plan = planNotify(state, notify, {
      prune: true,
      datacenter: 'dc1',
      known: notifyWithPruned(state),
    });
    const changes = withReturns(state, plan.changes, { changed: [], notify, keepsPruned: true, wallMs });
    const nothing = { after: state.appliedRevision, given: [], changed: [], removed: [] };
    this.commit({
      kind: 'definitions.store',
      ...commandOf(nothing, author, 'dc1', plan),
      ...pruneField(null),
    });
    return changes.flatMap(({ name, restored }) => (restored ? name : []));
  }

  removeJob(editor: Editor = null): void {
    const { plan } = runAtOnce(planRemoval(this.state, 'cron_jobs', ['x'], editor));
    this.commit({ kind: 'definitions.store', ...commandOf(plan, author, 'dc1') });
  }

  silence(id: string, patterns: Partial<SilenceMatch>, times: Partial<SilenceDraft> = {}): void {
    const match = { node: '', service: '', check: '', tag: '', labels: {}, ...patterns };
    const common = { id, by: 'ann', reason: 'work', match };
    const silence = { ...common, startWallMs: null, durationMs: hourMs, recurring: null, ...times };
    if (patterns.check) this.commit({ kind: 'silence.put', silence });
    else this.commit({ kind: 'silence.putMaintenance', silence, announcement: 'Soon', accessorId: '' });
  }

  pass(ms: number): void {
    this.wallMs += ms;
    this.clusterMs += ms;
    this.commit({ kind: 'pruned.expire' });
  }

  get url(): string | undefined {
    return this.state.cronRuns.get('x')?.secret;
  }
}

const job = (keys: object = { cron: '0 3 * * *' }) => ({ cron_jobs: [{ name: 'x', ...keys }] });
const check = (keys: object) => ({ id: 'up', interval: '1m', ...keys });
const target = (...checks: object[]) => ({ targets: [{ name: 'x', checks: checks.map(check) }] });
const fleet = (keys: object) => ({ fleet_checks: [check({ id: 'x', ...keys })] });
const web = (http: string, key = 's3cr3tXYZ', more = {}) => ({
  http,
  header: { Authorization: [key] },
  ...more,
});
const shop = 'https://shop.example/';
const hidden = '(hidden)';
const port = { id: 'port', tcp: 'db.example:5432' };
const script = (host: string, password: string) => ({
  args: ['/bin/probe', '-H', host, '--password', password],
});

test.each<[string, 'same' | 'new' | 'refused', Definitions, Definitions]>([
  ['a job as it was', 'same', job(), job()],
  ['a job with another grace time', 'same', job(), job({ cron: '0  3 * * *', grace: '5m' })],
  ['a job in another zone', 'same', job(), job({ cron: '0 3 * * *', timezone: 'Asia/Tokyo' })],
  ['a period in other units', 'same', job({ every: '1h' }), job({ every: '60m' })],
  ['a job at another time', 'new', job(), job({ cron: '0 4 * * *' })],
  ['a job with another period', 'new', job({ every: '1h' }), job({ every: '2h' })],
  ['a target in place of a job', 'new', job(), target(port)],
  ['an exported target', 'same', target(web(shop)), target(web(shop, hidden))],
  [
    'another path and interval',
    'same',
    target(web(shop)),
    target(web(`${shop}a`, hidden, { interval: '5m' })),
  ],
  ['a further check', 'same', target(web(shop)), target(web(shop, hidden), port)],
  ['one check fewer', 'same', target(web(shop), port), target(port)],
  ['a renamed check', 'same', target(port), target({ ...port, id: 'db' })],
  ['another server', 'new', target(web(shop)), target(web('https://other.example/'))],
  ['another port', 'new', target(port), target({ ...port, tcp: 'db.example:1' })],
  ['one of two checks elsewhere', 'new', target(web(shop), port), target(web(shop), { ...port, tcp: 'a:1' })],
  [
    'a hidden value for another server',
    'refused',
    target(web(shop)),
    target(web('https://other.example/', hidden)),
  ],
  ['a hidden value without TLS', 'refused', target(web(shop)), target(web('http://shop.example/', hidden))],
  [
    'a hidden value through a proxy',
    'refused',
    target(web(shop)),
    target(web(shop, hidden, { proxy: 'http://p.example' })),
  ],
  [
    'a hidden value in a further check',
    'refused',
    target(web(shop)),
    target(web(shop, hidden), web('https://other.example/', hidden, { id: 'b' })),
  ],
  ['an exported fleet check', 'same', fleet(web(shop)), fleet(web(shop, hidden))],
  ['a fleet check of another type', 'new', fleet(web(shop)), fleet({ tcp: 'shop.example:443' })],
  ['another file with the address', 'new', fleet({ http: `\${file:/a}` }), fleet({ http: `\${file:/b}` })],
  [
    'an exported program',
    'same',
    fleet(script('db.example', 's3cr3tXYZ')),
    fleet(script('db.example', hidden)),
  ],
  [
    'a hidden argument for another host',
    'refused',
    fleet(script('db.example', 's3cr3tXYZ')),
    fleet(script('b.example', hidden)),
  ],
])('%s is %s', (_, verdict, before, after) => {
  const cluster = new Cluster();
  cluster.apply(before);
  cluster.silence('a', before.fleet_checks ? { check: 'x' } : { node: 'x' });
  const { state, url } = cluster;
  const silences = new Map(state.silences);
  cluster.apply({});
  expect([state.silences.size, state.cronSecrets.size]).toEqual([0, 0]);
  if (verdict === 'refused') return expect(() => cluster.apply(after)).toThrow('needs its secret again');
  const warnings = cluster.apply(after);
  expect(state.silences).toEqual(verdict === 'same' ? silences : new Map());
  if (url) expect(cluster.url === url).toBe(verdict === 'same');
  expect([...state.cronSecrets.keys()]).toEqual(cluster.url ? [cluster.url] : []);
  expect(warnings.length > 0).toBe(verdict === 'new' && Object.keys(after)[0] === Object.keys(before)[0]);
  const stored = JSON.stringify(Object.values(state.applied).flatMap((rows) => [...rows.values()]));
  expect(stored).not.toContain(hidden);
  if (JSON.stringify(after).includes(hidden)) expect(stored).toContain('s3cr3tXYZ');
});

test.each<[creator: Editor, prunedBy: Editor, appliedBy: Editor, returns: boolean]>([
  [null, null, 'ed', false],
  ['ed', null, 'ed', true],
  ['ed', null, null, true],
  ['ed', null, 'eve', false],
  ['ed', 'bob', 'bob', true],
  ['ed', 'bob', 'ed', true],
  ['ed', 'bob', 'eve', false],
])(
  'created by %s, pruned by %s and applied by %s, it returns: %s',
  (creator, prunedBy, appliedBy, returns) => {
    const cluster = new Cluster();
    const site = (key?: string) => ({ targets: [{ name: 'shop', checks: [check(web(shop, key))] }] });
    cluster.apply({ ...job(), ...site() }, creator);
    const { state, url } = cluster;
    cluster.apply({}, prunedBy);
    const exported = () => cluster.apply({ ...job(), ...site(hidden) }, appliedBy);
    if (returns) {
      exported();
      expect(state.applied.cron_jobs.get('x')!.creator).toBe(creator);
      expect(state.applied.targets.get('shop')).toMatchObject({ creator, isRestricted: true });
    } else {
      expect(exported).toThrow('needs its secret again');
      cluster.removeJob(appliedBy);
      expect(state.pruned.size).toBe(2);
      cluster.apply(job(), appliedBy);
    }
    expect(cluster.url === url).toBe(returns);
  },
);

test('what has ended in the meantime stays away, and no run of that time is expected', () => {
  const cluster = new Cluster();
  cluster.apply({ ...job(), targets: [{ name: 'nas', checks: [check(port)] }] });
  cluster.silence('over', { node: 'x' });
  cluster.silence('running', { node: 'x' }, { durationMs: 3 * dayMs });
  cluster.silence('weekly', { node: 'X' }, { recurring: weekly });
  cluster.commit({ kind: 'fleet.maintenance', node: 'x', enable: true, reason: 'a', durationMs: hourMs });
  cluster.commit({
    kind: 'fleet.maintenance',
    node: 'nas',
    enable: true,
    reason: 'b',
    durationMs: 3 * dayMs,
  });
  const { state } = cluster;
  const endOf = () =>
    Array.from(state.maintenanceLimits.get('nas')!.values(), (each) => each.startWallMs + each.durationMs);
  const end = endOf();
  cluster.apply({});
  cluster.pass(2 * dayMs);
  cluster.apply({ ...job(), targets: [{ name: 'nas', checks: [check(port)] }] });
  expect([...state.silences.keys()]).toEqual(['running', 'weekly']);
  expect(['x', 'nas'].map((node) => state.catalog.check(node, '_node_maintenance')?.notes)).toEqual([
    undefined,
    'b',
  ]);
  expect(endOf()).toEqual(end);
  expect(state.cronRuns.get('x')).toMatchObject({ createdWallMs: cluster.wallMs, expectedWallMs: null });
  expect(state.pruned.size).toBe(0);
});

test('a job returns with its plans in the command that prunes a target of its name', () => {
  const cluster = new Cluster();
  cluster.apply(job());
  cluster.silence('weekly', { node: 'x' }, { recurring: weekly });
  cluster.apply(target(port));
  expect(cluster.state.silences.size).toBe(0);
  cluster.apply(job());
  expect([...cluster.state.silences.keys()]).toEqual(['weekly']);
});

test.each<[string, boolean, (cluster: Cluster) => unknown, number?]>([
  ['almost seven days', true, (cluster) => [cluster.apply({}), cluster.pass(7 * dayMs - hourMs)]],
  ['a second prune', true, (cluster) => [cluster.apply({}), cluster.apply(job()), cluster.apply({})]],
  ['seven days', false, (cluster) => [cluster.apply({}), cluster.pass(7 * dayMs)]],
  ['remove', false, (cluster) => cluster.removeJob()],
  ['remove of the pruned job', false, (cluster) => [cluster.apply({}), cluster.removeJob()]],
  [
    'remove of a successor',
    false,
    (cluster) => [cluster.apply({}), cluster.apply(job({ every: '1h' })), cluster.removeJob()],
  ],
  ['a prune before the finalization', false, (cluster) => cluster.apply({}), 8],
])('after %s, a job has its former URL: %s', (_, expected, act, level) => {
  const cluster = new Cluster(level);
  cluster.apply(job());
  const { url } = cluster;
  act(cluster);
  cluster.apply(job());
  expect(cluster.url === url).toBe(expected);
});

test('a receiver and the heartbeat get their hidden values back, but not for another destination', () => {
  const cluster = new Cluster();
  const block = (secret: string, url = secret) => ({
    receivers: [{ name: 'ops', type: 'webhook', url, headers: { 'X-Key': secret } }],
    heartbeat: { url: secret },
  });
  const wrong = { receivers: [{ name: 'dev', type: 'slack', url: shop }] };
  cluster.applyNotify(block(`${shop}s3cr3t`));
  const stored = JSON.parse(cluster.state.appliedNotify);
  cluster.applyNotify(wrong);
  expect(() => cluster.applyNotify(block(hidden, 'https://other.example/'))).toThrow('to somebody else');
  expect(cluster.applyNotify(block(hidden))).toEqual(['ops', 'heartbeat']);
  expect(JSON.parse(cluster.state.appliedNotify)).toEqual(stored);
  cluster.applyNotify(wrong);
  const removal = planReceiverRemoval(cluster.state, ['ops'], []);
  expect(removal.warnings).toEqual([]);
  cluster.commit(receiverCommand(removal, author, { datacenter: 'dc1', isOnPage: false }));
  expect(() => cluster.applyNotify(block(hidden))).toThrow('has none under this name');
});

test('the leader erases a pruned definition with one entry, and an apply that counted on it fails', async () => {
  const cluster = new Cluster();
  const { state } = cluster;
  cluster.apply(job());
  cluster.apply({});
  const plan = runAtOnce(planApply(state, sourcesOf(job()), false));
  const [clock, stop, { index }] = [new VirtualClock(), new AbortController(), state];
  const leader: Partial<LeaderContext> = {
    clock,
    state: () => state,
    clusterMs: () => cluster.clusterMs,
    onChange: cluster.onChange,
    propose: async (body) => cluster.commit(body),
  };
  void expirePruned(leader as LeaderContext, stop.signal);
  await clock.settleFor(hourMs);
  expect(state.pruned.size).toBe(1);
  cluster.clusterMs += 7 * dayMs;
  await clock.settleFor(hourMs);
  stop.abort();
  expect([state.pruned.size, state.index]).toEqual([0, index + 1]);
  const { error } = cluster.commit({ kind: 'definitions.store', ...commandOf(plan, author, 'dc1') });
  expect(error).toMatchObject({ code: 'INDEX_CHANGED' });
});

test('a prune can be undone at the next leader, and in a cluster that has restored a snapshot', async () => {
  const put = (cluster: TestCluster, { rpc }: TestServer, definitions: Definitions) =>
    until(
      cluster,
      rpc.call('fleet.put', { definitions: sourcesOf(definitions), prune: true, dryRun: false, by: '' }),
    );
  const site = (key?: string) => ({ targets: [{ name: 'shop', checks: [check(web(shop, key))] }] });
  const [first, second] = [new TestCluster('pruned'), new TestCluster('restored')];
  const leader = await first.grow(3);
  await first.settle(2_000);
  await put(first, leader, { ...job(), ...site() });
  const match = { node: 'x', service: '', check: '', tag: '', labels: {} };
  const times = { startWallMs: null, durationMs: hourMs, recurring: weekly };
  const silence = { id: 'weekly', by: 'ann', reason: 'work', match, ...times };
  await until(first, leader.rpc.call('silence.put', { silence, isMaintenance: true }));
  const { secret } = leader.consensus.fsm.state.cronRuns.get('x')!;
  await put(first, leader, {});
  const pieces = await until(first, saveSnapshot(leader.rpc));
  leader.crash();
  const next = await first.leader(first.servers.filter((server) => server !== leader));
  const restored = await second.grow(1);
  await until(second, restoreSnapshot(restored.rpc, 'r', pieces));
  for (const [cluster, server] of [[first, next] as const, [second, restored] as const]) {
    await put(cluster, server, { ...job(), ...site(hidden) });
    const { cronRuns, silences, applied } = server.consensus.fsm.state;
    expect([cronRuns.get('x')!.secret, [...silences.keys()]]).toEqual([secret, ['weekly']]);
    expect(applied.targets.get('shop')!.source).toContain('s3cr3tXYZ');
  }
});

test('a step of the clock leaves a pruned silence its remaining time', () => {
  const cluster = new Cluster();
  cluster.apply(job());
  cluster.silence('a', { node: 'x' });
  cluster.apply({});
  cluster.wallMs += dayMs;
  cluster.commit({ kind: 'clock.step', stepMs: dayMs });
  cluster.apply(job());
  expect([...cluster.state.silences.keys()]).toEqual(['a']);
});

test('beyond the limit, what editors have pruned goes first, and then the oldest', () => {
  const source = 'x'.repeat(prunedMax.length / 2);
  const rows = ['oldest', 'old', 'new', 'of an editor'].map((name, untilClusterMs) => {
    const editor = name === 'of an editor' && { prunedBy: 'ed' };
    return [
      `targets/${name}`,
      { kind: 'targets', name, source, silences: [], untilClusterMs, ...editor },
    ] as const;
  });
  const pruned = new Map(rows);
  keepWithinLimits({ pruned });
  expect([...pruned.keys()]).toEqual(['targets/old', 'targets/new']);
});
