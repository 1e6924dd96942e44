import { expect, test } from 'vitest';
import { notifyConfigOf, notifySchema } from '../../../proto/schema/notify/settings.ts';
import { instanceKeys } from '../../../server/notify/instance-patterns.ts';
import { matches } from '../../../server/notify/route-match.ts';
import { differentlyRouted } from '../../../server/notify/routing.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

const receivers = [{ name: 'ops', type: 'webhook', url: 'https://example.com/' }];
const routesOf = (all: object[]) =>
  notifyConfigOf(notifySchema.parse({ receivers, routes: all.map((match) => ({ receiver: 'ops', match })) }))
    .routes;
const shop = {
  node: '',
  service: 'shop',
  serviceName: 'shop',
  check: '',
  checkName: '',
  datacenter: 'dc1',
  labels: {},
  meta: {},
};

test('values that no route selects do not tell instances apart', () => {
  const keyOf = instanceKeys(routesOf([{ tag: 'team-*' }, { meta: { zone: 'a' } }]));
  const [one, two] = ['1', '2'].map((id) =>
    keyOf({ ...shop, tags: [`team-${id}`, id], meta: { id, zone: id } }),
  );
  expect(one).toBe(two);
});

test('grouping finds the same instances as comparing each instance with each route', () => {
  const random = new SeededRandom('patterns');
  const pattern = () => random.pick(['a', 'B', '!a', 'a*', '!?b', '*']);
  const value = () => random.pick(['', 'a', 'A', 'b', 'ab', 'c']);
  for (let round = 0; round < 50; round++) {
    const routes = routesOf([
      { tag: [pattern(), pattern()] },
      { datacenter: pattern() },
      { labels: { x: pattern() } },
      { meta: { x: pattern() } },
    ]);
    const instances = Array.from({ length: 100 }, () => ({
      ...shop,
      tags: [value(), value()],
      datacenter: value(),
      labels: { x: value() },
      meta: { [random.pick(['x', 'y'])]: value() },
    }));
    const matched = instances.map((each) =>
      routes.map(({ match }) => matches(match, each, 'critical')).join(),
    );
    expect(differentlyRouted(routes, instances)).toEqual(
      instances.filter((_, at) => matched.indexOf(matched[at]!) === at),
    );
  }
});
