import { expect, test } from 'vitest';
import type { Access } from '../../../../proto/acl/access.ts';
import { readableEvent } from '../../../../proto/acl/event-access.ts';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import { eventView } from '../../../../proto/filter/event-view.ts';
import { compileSubscription } from '../../../../proto/filter/problem-ends.ts';
import type { EventFilter } from '../../../../proto/rpc/rpc.ts';
import type { HealthEvent } from '../../../../proto/schema/event.ts';
import { silenceCommand } from '../../../sim/histories/commands.ts';
import { identityOf } from '../../fsm-harness.ts';
import { Scenario } from '../scenario.ts';

function received(log: readonly HealthEvent[], parts: Partial<EventFilter>): HealthEvent[] {
  const filter = { ...everyEvent, kinds: ['alert.*'], ...parts };
  const view = eventView(
    filter,
    compileSubscription(filter, () => undefined),
  );
  return log.flatMap((event) => view(event) ?? []);
}

function heard({ fsm }: Scenario, filter: Partial<EventFilter>): string[] {
  return received(fsm.log, filter).map(({ Kind, Node, Check }) => `${Kind} ${Node}/${Check}`);
}

/** `front/cart` depends on the service `shop` on `app`, which depends on `web/disk`. */
function chain() {
  const scenario = new Scenario({ receiver: 'ops', match: { labels: { team: 'cart' } } });
  scenario.instance('a', 'passing', 'app');
  const setDependents = (status: 'passing' | 'critical') => {
    const ofShop = { DependsOn: [{ Node: 'web', Check: 'disk' }] };
    scenario.check('check-a', { serviceId: 'a', status, definition: ofShop }, 'app');
    const definition = { DependsOn: [{ Service: 'shop' }], Labels: { team: 'cart' } };
    scenario.check('cart', { status, definition }, 'front');
    scenario.seconds(20);
  };
  setDependents('passing');
  return { scenario, setDependents };
}

test('the receiver and the subscriber of a check hear of the root cause that holds the check back', () => {
  const { scenario, setDependents } = chain();
  scenario.disk('critical', 20);
  expect([scenario.take(), heard(scenario, { labels: ['team=cart'] })]).toEqual([[], []]);
  setDependents('critical');
  expect(scenario.take()).toEqual(['ops firing 1: web (1)']);
  setDependents('passing');
  expect(scenario.take()).toEqual([]);
  scenario.disk('passing', 60);
  expect(scenario.take()).toEqual(['ops resolved 2: web (1)']);
  for (const filter of [
    {},
    { labels: ['team=cart'] },
    { expression: 'Node == "app" and To == "critical"' },
  ]) {
    const events = received(scenario.fsm.log, filter);
    expect(events).toMatchObject([
      { Kind: 'alert.opened', Check: 'disk' },
      { Kind: 'alert.resolved', Ref: events[0]!.Offset },
    ]);
  }
  expect(heard(scenario, { labels: ['team=cart'], nodes: ['app'] })).toEqual([]);
});

test('a silenced check adds its receiver and its subscriber when the silence ends', () => {
  const { scenario, setDependents } = chain();
  scenario.write(silenceCommand('s', 'front', 300_000));
  scenario.disk('critical');
  setDependents('critical');
  expect([scenario.take(), heard(scenario, { nodes: ['front'] })]).toEqual([[], []]);
  scenario.restart();
  scenario.seconds(300);
  expect(scenario.take()).toEqual(['ops firing 1: web (1)']);
  expect(heard(scenario, { nodes: ['front'] })).toEqual(['alert.opened web/disk']);
});

test('a token for the dependent alone gets the alert without the names of the others', () => {
  const { scenario, setDependents } = chain();
  scenario.disk('critical', 20, 'secret');
  setDependents('critical');
  const seenBy = (node: string) => {
    const access = {
      allows: (_: string, name: string) => name === node,
      readsWhole: () => false,
    } as unknown as Access;
    const readable = scenario.fsm.log.flatMap((event) => readableEvent(access, event) ?? []);
    // An agent reads all that the token may see, and then applies the filter.
    return received(received(readable, { kinds: [] }), {});
  };
  expect(seenBy('front')).toMatchObject([
    { Kind: 'alert.opened', Evidence: { Affects: [{ Check: 'cart' }] } },
  ]);
  expect(JSON.stringify(seenBy('front'))).not.toMatch(/web|disk|app|shop|secret/);
  expect(seenBy('other')).toEqual([]);
});

test('an alert that stands for more than it can list reaches every filter once', () => {
  const { scenario } = chain();
  scenario.disk('critical', 20);
  const definition = { DependsOn: [{ Node: 'web', Check: 'disk' }], Labels: { note: 'x'.repeat(2_000) } };
  const nodes = Array.from({ length: 60 }, (_, at) => `host-${at}`);
  for (const node of nodes) {
    for (const status of ['passing', 'critical'] as const)
      scenario.check('nfs', { status, definition }, node);
    scenario.seconds(1);
  }
  scenario.disk('passing', 10);
  for (const node of [...nodes, 'other'])
    expect(heard(scenario, { nodes: [node] })).toEqual(['alert.opened web/disk', 'alert.resolved web/disk']);
  expect(JSON.stringify(received(scenario.fsm.log, {})[1]).length).toBeLessThan(80_000);
});

test('a filter by tag hears only of the host that takes the last instance down', () => {
  const scenario = new Scenario({ receiver: 'ops', match: { tag: 'blue' } });
  for (const node of ['app', 'web']) scenario.instance('a', 'passing', node, { tags: ['blue'] });
  for (const node of ['app', 'web']) {
    scenario.fsm.failed(node);
    scenario.seconds(90);
  }
  expect(scenario.sent).toHaveLength(1);
  expect(heard(scenario, { tags: ['blue'] })).toEqual(['alert.opened web/']);
});

test('a filter by tag hears that its service is below min_passing because of an instance without that tag', () => {
  const scenario = new Scenario({ receiver: 'ops', match: { tag: 'blue' } });
  scenario.instance('a', 'passing', 'app');
  scenario.instance('b', 'passing', 'web', { tags: ['blue'], minPassing: 2 });
  scenario.fsm.failed('app');
  scenario.seconds(90);
  expect(scenario.sent).toHaveLength(1);
  expect(heard(scenario, { tags: ['blue'] })).toEqual(['alert.opened app/']);
});

test('a receiver of whole services hears once of a service that takes another one down', () => {
  const scenario = new Scenario({ receiver: 'ops', match: { kind: 'service' } });
  scenario.instance('b', 'passing', 'web', { name: 'cart' });
  for (const status of ['passing', 'critical'] as const) {
    scenario.instance('a', status, 'app');
    scenario.check('check-b', { serviceId: 'b', status, definition: { DependsOn: [{ Service: 'shop' }] } });
    scenario.seconds(60);
  }
  expect(scenario.titles()).toEqual([expect.stringContaining('shop is down')]);
});

test('a filter by site selects a host by its `meta.site`, as a route does', () => {
  const scenario = new Scenario({ receiver: 'ops', match: { site: 'rack' } });
  const identity = { ...identityOf('db'), meta: { site: 'rack' } };
  scenario.write({ kind: 'journal', identity, journalId: 'db', records: [] });
  scenario.fsm.failed('db');
  scenario.seconds(90);
  expect(scenario.sent).toHaveLength(1);
  expect(heard(scenario, { sites: ['rack'] })).toEqual(['alert.opened db/']);
});
