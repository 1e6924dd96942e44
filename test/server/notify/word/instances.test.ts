import { expect, test } from 'vitest';
import { summaryOf } from '../../../../server/notify/word/message-text.ts';
import { Scenario } from '../scenario.ts';

/** Lets the instances fail one after the other, while an instance on another host keeps the service up. */
function titlesOf(...ids: string[]): string[] {
  const scenario = new Scenario();
  scenario.instance('spare', 'passing', 'web-2');
  for (const id of ids) scenario.instance(id, 'passing');
  scenario.seconds(600);
  for (const id of ids) {
    scenario.instance(id, 'critical');
    scenario.seconds(600);
  }
  return scenario.titles();
}

test('each of several instances on one host has its own title', () => {
  expect(titlesOf('shop', 'shop-2', 'blue')).toEqual([
    'ops shop on web is down',
    'ops shop-2 on web is down',
    'ops shop/blue on web is down',
  ]);
});

test('the only instance on a host has the name of its service', () => {
  expect(titlesOf('shop-1')).toEqual(['ops shop on web is down']);
});

test('a group with one instance on each host names the service', () => {
  const failure = { check: 'http', name: 'HTTP', serviceName: 'shop', status: 'critical', output: 'no' };
  const alerts = [1, 2].map((at) => ({
    ...failure,
    ...{ node: `web-${at}`, service: `shop-${at}`, instance: `shop-${at}` },
    ...{ labels: {}, offset: at, sinceWallMs: 0, resolvedWallMs: null },
  }));
  expect(summaryOf({ kind: 'firing', alerts, total: 2 })).toBe('web-1 and web-2: shop is down');
});
