import { expect, test } from 'vitest';
import type { Access } from '../../../proto/acl/access.ts';
import { readableEvent } from '../../../proto/acl/event-access.ts';
import { compileEventFilter, everyEvent } from '../../../proto/filter/event-filter.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import { silenceCommand } from '../../sim/histories/commands.ts';
import { Scenario } from './scenario.ts';

function heard({ fsm }: Scenario, filter: Partial<EventFilter>): string[] {
  return fsm.log
    .filter(compileEventFilter({ ...everyEvent, kinds: ['alert.*'], ...filter }, () => undefined))
    .map(({ Kind, Node, Check }) => `${Kind} ${Node}/${Check}`);
}

/** `front/cart` depends on the service `shop` on `app`, which depends on `web/disk`. */
function chain() {
  const scenario = new Scenario({ receiver: 'ops', match: { labels: { team: 'cart' } } });
  Object.assign(scenario.fsm.fsm.state, { level: 3 });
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
  expect(scenario.take()).toEqual([]);
  setDependents('critical');
  expect(scenario.take()).toEqual(['ops firing 1: web (1)']);
  setDependents('passing');
  expect(scenario.take()).toEqual([]);
  scenario.disk('passing', 60);
  expect(scenario.take()).toEqual(['ops resolved 2: web (1)']);
  expect(heard(scenario, { labels: ['team=cart'] })).toEqual([
    'alert.opened web/disk',
    'alert.resolved web/disk',
  ]);
  expect(heard(scenario, { labels: ['team=cart'], nodes: ['app'] })).toEqual([]);
});

test('a silenced check adds no receiver and no subscriber', () => {
  const { scenario, setDependents } = chain();
  scenario.write(silenceCommand('s', 'front', 300_000));
  scenario.disk('critical');
  setDependents('critical');
  expect([scenario.take(), heard(scenario, { nodes: ['front'] })]).toEqual([[], []]);
});

test('a token for the dependent alone gets the alert without the names of the others', () => {
  const { scenario } = chain();
  scenario.disk('critical', 20, 'secret');
  const alert = scenario.fsm.log.find(({ Kind }) => Kind === 'alert.opened')!;
  const seenBy = (node: string) =>
    readableEvent({ allows: (_: string, name: string) => name === node } as unknown as Access, alert);
  expect(seenBy('front')).toMatchObject({ To: 'critical', Evidence: { Affects: [{ Check: 'cart' }] } });
  expect(JSON.stringify(seenBy('front'))).not.toMatch(/web|disk|app|shop|secret/);
  expect(seenBy('other')).toBeNull();
});

test('an alert has no list before the upgrade is finalized', () => {
  const { scenario } = chain();
  Object.assign(scenario.fsm.fsm.state, { level: 2 });
  scenario.disk('critical', 20);
  expect(scenario.fsm.log.find(({ Kind }) => Kind === 'alert.opened')!.Evidence).not.toHaveProperty(
    'Affects',
  );
});

test('a filter by tag hears that its service is below min_passing because of an instance without that tag', () => {
  const scenario = new Scenario({ receiver: 'ops', match: { tag: 'blue' } });
  Object.assign(scenario.fsm.fsm.state, { level: 3 });
  scenario.instance('a', 'passing', 'app');
  scenario.instance('b', 'passing', 'web', { tags: ['blue'], minPassing: 2 });
  scenario.fsm.failed('app');
  scenario.seconds(90);
  expect(scenario.sent).toHaveLength(1);
  expect(heard(scenario, { tags: ['blue'] })).toEqual(['alert.opened app/']);
});
