import { expect, test } from 'vitest';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { FilterIndex, keysOf } from '../../../proto/filter/filter-index.ts';
import type { EventFilter } from '../../../proto/rpc/rpc.ts';
import { SeededRandom } from '../../sim/machine/random.ts';
import { randomEvent, randomFilter, viewOf } from './random-events.ts';

test('the index finds every subscriber whose filter selects an event, and leaves out most others', () => {
  const random = new SeededRandom('index');
  const filters = Array.from({ length: 300 }, () => randomFilter(random));
  const views = filters.map(viewOf);
  const index = new FilterIndex<EventFilter>();
  for (const filter of filters) index.add(filter, keysOf(filter));
  let [selections, candidates] = [0, 0];
  for (let offset = 1; offset <= 300; offset++) {
    const event = randomEvent(random, offset);
    const found = index.candidates(event);
    const selecting = filters.filter((_, at) => views[at]!(event) !== null);
    expect(
      selecting.filter((filter) => !found.has(filter)),
      JSON.stringify(event),
    ).toEqual([]);
    selections += selecting.length;
    candidates += found.size;
  }
  expect(selections).toBeGreaterThan(3_000);
  expect(candidates).toBeLessThan(0.7 * 300 * 300);
});

test.each([
  [{ kinds: ['check.changed'], services: ['shop'] }, 'service', ['shop']],
  [{ expression: 'To == critical and ServiceName == shop' }, 'service', ['shop']],
  [{ expression: 'Node == a or (Node == b and To == critical)' }, 'node', ['a', 'b']],
  [{ expression: 'Node == a or Check == b' }, 'any', ['']],
  [{ expression: 'not Node == a' }, 'any', ['']],
  [{ expression: 'Node != a' }, 'any', ['']],
  [{ checks: ['http'], labels: ['team=shop', 'tier=1'] }, 'label', ['team=shop']],
  [{ nodes: ['a', ''] }, 'any', ['']],
  [{ kinds: ['alert.opened'] }, 'kind', ['alert.opened', 'alert.changed']],
])('the filter %j is listed by %s', (filter, field, names) => {
  expect(keysOf({ ...everyEvent, ...filter })).toEqual({ field, names });
});

test('a deleted subscriber is no candidate', () => {
  const index = new FilterIndex<string>();
  for (const name of ['gone', 'here']) index.add(name, keysOf({ ...everyEvent, nodes: ['a', 'a', 'b'] }));
  expect([index.delete('gone'), index.delete('gone'), index.size]).toEqual([true, false, 1]);
  const event = { ...randomEvent(new SeededRandom('one'), 1), Node: 'a' };
  expect([...index.candidates(event)]).toEqual(['here']);
});
