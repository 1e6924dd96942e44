import { expect, test } from 'vitest';
import { reviewMs } from '../../../../../server/notify/decide/decider.ts';
import { costPerStep } from '../../../../../server/notify/decide/reconcile/steps.ts';
import { ChangeFeed, feedSizeMax } from '../../../../../server/state/fsm/problems/change-feed.ts';
import { feeds } from '../../../../../server/state/fsm/problems/state.ts';
import { serviceOf } from '../../../fsm-harness.ts';
import { setCheck } from '../../commands.ts';
import { CoreHarness } from '../decider-harness.ts';
import { compareOnHistory } from './comparison.ts';

test('a pass over what has changed gives the same result as a pass over everything', () => {
  const seeds = [...Array(Number(process.env.ROLLCALL_RECONCILE_SEEDS ?? 16)).keys()];
  const kinds = seeds.flatMap((seed) => [...compareOnHistory(seed)]);
  expect(kinds).toEqual(
    expect.arrayContaining(['firing', 'outage', 'acknowledged', 'flapping', 'partly_resolved', 'resolved']),
  );
});

function withFailures(count: number): CoreHarness {
  const harness = new CoreHarness({
    receivers: [{ name: 'ops', type: 'webhook', url: 'http://ops.test/' }],
    routes: [{ receiver: 'ops', group: ['datacenter'], group_wait: '5s', group_interval: '5m' }],
  });
  for (let n = 0; n < count; n++) harness.write(setCheck(`old-${n}`, 'critical'));
  return harness;
}

test('a change does not lead to a look at the other open problems, or the other members of its incident', () => {
  const harness = withFailures(300);
  harness.pass(200_000);
  expect(harness.take()).toEqual([expect.stringContaining('(300)')]);
  const { catalog } = harness.fsm.fsm.state;
  const read = new Set<string>();
  const node = catalog.node.bind(catalog);
  catalog.node = (name) => {
    read.add(name);
    return node(name);
  };
  harness.set('old-7', 'passing');
  harness.set('new', 'critical');
  harness.pass(30_000);
  expect([...read].filter((name) => name !== '').sort()).toEqual(['new', 'old-7']);
  harness.pass(300_000);
  expect(harness.take()).toContainEqual(expect.stringMatching(/firing .: new/));
});

test('a failure stops waiting for `group_interval` when the incident of its group ends', () => {
  const harness = withFailures(2);
  harness.pass(20_000);
  harness.set('new', 'critical');
  harness.pass(20_000);
  harness.write(setCheck('old-0', 'passing'), setCheck('old-1', 'passing'));
  harness.pass(5_000);
  expect(harness.take()).toEqual([
    'ops firing 1: old-0 old-1 (2)',
    'ops resolved 2: old-0 old-1 (2)',
    'ops firing 1: new (1)',
  ]);
});

test('a pass in several steps ends although changes keep coming', () => {
  const harness = withFailures(costPerStep / 2);
  const { core, fsm } = harness;
  const { offset } = core;
  for (let steps = 0; steps < 6 && core.offset === offset; steps++) {
    for (let n = 0; n < costPerStep; n++) harness.write(setCheck(`new-${steps}-${n}`, 'warning'));
    core.run(fsm);
  }
  expect(core.offset).toBeGreaterThan(offset);
});

/**
 * Lets checks fail that each get their own notification. Calls `onStep` with the number of nodes that a step
 * has read.
 */
function failSeparately(count: number, onStep: (harness: CoreHarness, nodes: number) => void): CoreHarness {
  const harness = new CoreHarness({
    receivers: [{ name: 'ops', type: 'webhook', url: 'http://ops.test/' }],
    routes: [{ receiver: 'ops' }],
  });
  harness.traits = { ungrouped: true };
  harness.restart();
  for (let n = 0; n < count; n++) harness.write(setCheck(`web-${n}`, 'critical'));
  const { catalog } = harness.fsm.fsm.state;
  const read = new Set<string>();
  const servicesOf = catalog.servicesOf.bind(catalog);
  // Only the text of a notification needs the services of a node.
  catalog.servicesOf = (name) => {
    read.add(name);
    return servicesOf(name);
  };
  const run = harness.core.run.bind(harness.core);
  harness.core.run = (now) => {
    read.clear();
    const changes = run(now);
    onStep(harness, read.size);
    return changes;
  };
  harness.pass(20_000);
  return harness;
}

test('many notifications are created in several steps, and a new leader repeats none of them', () => {
  let most = 0;
  const harness = failSeparately(2 * costPerStep, (_, nodes) => {
    most = Math.max(most, nodes);
  });
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThanOrEqual(costPerStep);
  expect(harness.take()).toHaveLength(2 * costPerStep);
  harness.restart();
  expect(harness.core.status()[0]!.openIncidents).toBe(2 * costPerStep);
  harness.write(setCheck('web-0', 'passing'));
  harness.pass(20_000);
  expect(harness.take()).toEqual(['ops resolved 2: web-0 (1)']);
});

test('a check that passes while the notifications are being created is notified as resolved by the next pass', () => {
  const last = `web-${costPerStep - 1}`;
  let hasPassed = false;
  const harness = failSeparately(costPerStep, (each, nodes) => {
    if (nodes === 0 || hasPassed) return;
    hasPassed = true;
    expect(nodes).toBeLessThan(costPerStep);
    each.write(setCheck(last, 'passing'));
  });
  expect(harness.take().filter((line) => line.includes(last))).toEqual([
    `ops firing 1: ${last} (1)`,
    `ops resolved 2: ${last} (1)`,
  ]);
});

test('a feed that nobody reads closes itself, and the next pass then looks at everything', () => {
  const harness = withFailures(1);
  const { state } = harness.fsm.fsm;
  const feed = feeds.get(state)!;
  for (let n = 0; n <= feedSizeMax; n++) feed.addRow(`${n}`, null);
  expect(feeds.get(state)).toBeUndefined();
  harness.pass(20_000);
  expect(harness.take()).toEqual(['ops firing 1: old-0 (1)']);
});

test('changes that the feed has not reported are notified late, but are not lost', () => {
  const harness = new CoreHarness({
    receivers: [{ name: 'ops', type: 'webhook', url: 'http://ops.test/' }],
    routes: [{ receiver: 'ops' }],
  });
  harness.write(
    setCheck('router', 'critical'),
    setCheck('web', 'critical', { meta: { depends_on: 'router' } }),
  );
  harness.pass(60_000);
  expect(harness.take()).toEqual(['ops firing 1: router (1)']);
  harness.write(setCheck('router', 'passing'), setCheck('db', 'critical'));
  const { state } = harness.fsm.fsm;
  (feeds.get(state) as ChangeFeed).take(state);
  harness.pass(60_000);
  expect(harness.take()).toEqual([]);
  harness.pass(reviewMs + 60_000);
  expect(harness.take().sort()).toEqual([
    'ops firing 1: db (1)',
    'ops firing 1: web (1)',
    'ops resolved 2: router (1)',
  ]);
});

test('a core that is closed collects no changes, and leaves the feed of its successor open', () => {
  const { core, fsm } = withFailures(0);
  const { state } = fsm.fsm;
  core.close();
  expect(feeds.get(state)).toBeUndefined();
  const next = new ChangeFeed(state);
  core.close();
  expect(feeds.get(state)).toBe(next);
});

test('many changes during a pass are also evaluated in steps', () => {
  const harness = withFailures(1.5 * costPerStep);
  const { core, fsm } = harness;
  const { offset } = core;
  core.run(fsm);
  for (let n = 0; n < 4 * costPerStep; n++) harness.write(setCheck(`new-${n}`, 'critical'));
  const { catalog } = fsm.fsm.state;
  const read = new Set<string>();
  const node = catalog.node.bind(catalog);
  catalog.node = (name) => {
    read.add(name);
    return node(name);
  };
  while (core.offset === offset) {
    read.clear();
    core.run(fsm);
    expect(read.size).toBeLessThanOrEqual(costPerStep);
  }
  expect(core.offset).toBe(fsm.fsm.state.events.last);
});

test('a step evaluates fewer services than checks, also if they fail during a pass', () => {
  const harness = withFailures(1.5 * costPerStep);
  const { core, fsm } = harness;
  const { offset } = core;
  core.run(fsm);
  for (let n = 0; n < costPerStep; n++)
    harness.write({ ...setCheck(`new-${n}`, 'critical'), service: serviceOf(`s${n}`) });
  const { discovery } = fsm.fsm.state.catalog;
  const read = new Set<string>();
  const of = discovery.of.bind(discovery);
  discovery.of = (name) => {
    read.add(name);
    return of(name);
  };
  while (core.offset === offset) {
    read.clear();
    core.run(fsm);
    expect(read.size).toBeLessThan(costPerStep / 2);
  }
});
