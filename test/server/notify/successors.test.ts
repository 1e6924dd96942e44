/** A new thing inherits nothing from a removed one with its name. */
import { expect, test } from 'vitest';
import { runAtOnce } from '../../../proto/runtime/slices/scheduler.ts';
import type { SilenceMatch } from '../../../proto/schema/rpc/silences.ts';
import { commandOf, planRemoval } from '../../../server/leader/applied/plan.ts';
import { readAvailability } from '../../../server/state/fsm/availability/read.ts';
import { webhook } from './receivers.ts';
import { Scenario } from './scenario.ts';

const weekMs = 7 * 86_400_000;

function silence(scenario: Scenario, id: string, given: Partial<SilenceMatch>, isPlan = false): void {
  const match = { node: '', service: '', check: '', tag: '', labels: {}, ...given };
  const draft = {
    id,
    match,
    startWallMs: null,
    durationMs: weekMs,
    recurring: null,
    reason: 'work',
    by: 'ann',
  };
  scenario.write(
    isPlan
      ? { kind: 'silence.putMaintenance', silence: draft, announcement: '', accessorId: '' }
      : { kind: 'silence.put', silence: draft },
  );
}

const stateOf = (scenario: Scenario) => scenario.fsm.fsm.state;
const silenceIds = (scenario: Scenario) => [...stateOf(scenario).silences.keys()];

function remove(scenario: Scenario, kind: 'targets' | 'cron_jobs' | 'fleet_checks', name: string): void {
  const { plan } = runAtOnce(planRemoval(stateOf(scenario), kind, [name]));
  scenario.write({ kind: 'definitions.store', ...commandOf(plan, { by: 'ann', token: '' }, 'dc1') });
  scenario.seconds(10);
}

function setBlog(scenario: Scenario, status: 'passing' | 'critical', seconds = 70): void {
  scenario.fleet.setTarget('blog', status);
  scenario.seconds(seconds);
}

function withBlog(scenario = new Scenario()): Scenario {
  scenario.fleet.addTarget('blog', ['web']);
  return scenario;
}

test('the failure of a new website is told, although a removed one of its name was silenced', () => {
  const scenario = withBlog();
  silence(scenario, 'own', { node: 'Blog' });
  silence(scenario, 'check', { node: 'blog', check: 'port' });
  silence(scenario, 'pattern', { node: 'b*', check: 'other' });
  silence(scenario, 'other', { node: 'web' });
  remove(scenario, 'targets', 'blog');
  expect(silenceIds(scenario)).toEqual(['pattern', 'other']);
  setBlog(withBlog(scenario), 'critical');
  expect(scenario.titles()).toEqual(['ops blog has a problem']);
});

test('the silences of a cron job and of one check of a target end with them', () => {
  const scenario = withBlog();
  scenario.fleet.addJob('backup');
  silence(scenario, 'job', { node: 'backup' });
  silence(scenario, 'check', { node: 'blog', check: 'port' });
  silence(scenario, 'target', { node: 'blog' });
  remove(scenario, 'cron_jobs', 'backup');
  scenario.fleet.applyFiles({
    targets: [{ name: 'blog', checks: [{ id: 'smtp', tcp: 'example.com:25', interval: '10s' }] }],
  });
  expect(silenceIds(scenario)).toEqual(['target']);
});

test('the silence of a removed fleet check stays only if it also covers another check', () => {
  const scenario = new Scenario();
  const names = ['disk', 'ntp'];
  scenario.fleet.applyFiles({
    fleet_checks: names.map((id) => ({ id, tcp: 'localhost:1', interval: '10s' })),
  });
  scenario.check('ntp', { status: 'passing', definition: { FleetCheck: true } });
  for (const name of names) silence(scenario, name, { check: name });
  for (const name of names) remove(scenario, 'fleet_checks', name);
  expect(silenceIds(scenario)).toEqual(['disk']);
});

test.each(['leaves', 'has failed', 'is off'])(
  'a host that %s and is retired loses its silences and plans',
  (how) => {
    const scenario = new Scenario();
    silence(scenario, 'silence', { node: 'web' });
    silence(scenario, 'plan', { node: 'web' }, true);
    if (how === 'has failed') scenario.fleet.fail('web');
    if (how === 'is off') scenario.shutDown();
    expect(silenceIds(scenario)).toHaveLength(2);
    scenario.write({ kind: 'node.retire', node: 'web', isLeaving: how === 'leaves' });
    if (how === 'leaves') scenario.shutDown();
    expect(silenceIds(scenario)).toEqual([]);
  },
);

test('a host with missing_after: never keeps its silence through a reboot', () => {
  const scenario = new Scenario();
  scenario.fleet.addHost('spot', { missingAfterMs: null });
  silence(scenario, 'spot', { node: 'spot' });
  scenario.shutDown('spot');
  expect(silenceIds(scenario)).toEqual(['spot']);
});

test('a retired service loses its silence', () => {
  const scenario = new Scenario();
  scenario.instance('shop-1', 'critical');
  scenario.seconds(120);
  scenario.record({ kind: 'service.remove', service: 'shop-1' });
  silence(scenario, 'shop', { service: 'shop' });
  scenario.write({ kind: 'service.retire', name: 'shop' });
  expect(silenceIds(scenario)).toEqual([]);
});

test.each([2, 3])(
  'the first failure of a successor is no flapping after %i failures of the removed website',
  (count) => {
    const scenario = withBlog();
    for (let failures = 0; failures < count; failures++) {
      setBlog(scenario, 'critical', 20);
      setBlog(scenario, 'passing');
    }
    remove(scenario, 'targets', 'blog');
    scenario.titles();
    setBlog(withBlog(scenario), 'critical', 20);
    expect(scenario.titles()).toEqual(['ops blog has a problem']);
  },
);

test('a successor is neither acknowledged nor in maintenance', () => {
  const scenario = withBlog();
  setBlog(scenario, 'critical');
  scenario.write({ kind: 'notify.acknowledge', incident: '', node: 'blog', check: 'port', by: 'ann' });
  scenario.fleet.setAppliedMaintenance('blog', true, weekMs);
  remove(scenario, 'targets', 'blog');
  scenario.titles();
  setBlog(withBlog(scenario), 'critical');
  expect(scenario.titles()).toEqual(['ops blog has a problem']);
});

test.each(['waited', 'was told'])(
  'a new receiver hears nothing of what %s for a removed one of its name',
  (how) => {
    const scenario = withBlog();
    const hook = (name: string, path: string) => ({ ...webhook(name), url: `https://example.com/${path}` });
    const boss = hook('boss', 'boss');
    const routes = [{ receiver: 'boss' }, { receiver: 'ops', match: { node: 'shop' } }];
    if (how === 'waited') scenario.answer = () => ({ kind: 'retry', reason: 'down' });
    setBlog(scenario, 'critical');
    scenario.answer = () => ({ kind: 'delivered', detail: 'ok' });
    scenario.restart({ receivers: [boss] });
    scenario.seconds(10);
    scenario.titles();
    scenario.restart({ receivers: [boss, hook('ops', 'another-customer')], routes });
    setBlog(scenario, 'passing');
    expect(scenario.titles().filter((title) => title.startsWith('ops'))).toEqual([]);
  },
);

test('only a thing of the same kind continues the uptime history', () => {
  const scenario = withBlog();
  const downMs = () => {
    const { wallMs, clusterMs } = scenario.fsm;
    const query = { kind: 'node' as const, name: 'blog', sinceWallMs: 0, dayStartsWallMs: [] };
    return readAvailability(stateOf(scenario), query, { wallMs, clusterMs, leaderlessSinceWallMs: null })
      .figures.downMs;
  };
  setBlog(scenario, 'critical');
  remove(scenario, 'targets', 'blog');
  withBlog(scenario);
  expect(downMs()).toBeGreaterThan(0);
  remove(scenario, 'targets', 'blog');
  scenario.fleet.addJob('blog');
  expect(downMs()).toBe(0);
});

test('the message about a removal has the title', () => {
  const scenario = withBlog();
  const checks = [{ id: 'port', tcp: 'example.com:443', interval: '10s' }];
  scenario.fleet.applyFiles({ targets: [{ name: 'blog', title: 'Our diary', checks }] });
  setBlog(scenario, 'critical');
  scenario.titles();
  remove(scenario, 'targets', 'blog');
  expect(scenario.titles()).toEqual([expect.stringMatching(/^ops Our diary was removed/)]);
});
