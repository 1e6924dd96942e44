import { expect, test } from 'vitest';
import { formatProblem, Problems } from '../../../agent/config/problems.ts';
import { checkNotify } from '../../../agent/config/settings/notify.ts';
import { parseConfigText } from '../../../agent/config/sources/parse.ts';

const head = `server: true
datacenter: dc1
notify:
  receivers: [{name: ops, type: slack, url: "https://example.com"}]
  routes:
    - {receiver: ops, match: {node: "web-*", labels: {team: shop}}}
`;

function problemsOf(route: string, complete = true): string[] {
  const problems = new Problems();
  checkNotify(parseConfigText('a.yaml', `${head}    - ${route}`, problems)!, { complete }, problems);
  return problems.sorted(['a.yaml']).map(formatProblem);
}

test.each([
  ['{receiver: opps}', 'there is no receiver "opps" (did you mean "ops"?)'],
  ['{receiver: ops, match: {datacenter: dc2}}', 'can never match: the servers are in datacenter dc1'],
  ['{receiver: ops, match: {node: web-1, labels: {team: shop, tier: db}}}', 'can never match: routes[0]'],
  ['{receiver: ops, escalate_after: 5m}', 'needs both escalate_after and escalate_to'],
  ['{receiver: ops, escalate_after: 5m, escalate_to: ops}', '"ops" is notified at once'],
])('the route %s is an error with its line', (route, message) => {
  const found = problemsOf(route);
  expect(found).toEqual([expect.stringContaining(message)]);
  expect(found[0]).toMatch(/^a\.yaml:7:\d+: error: notify\.routes\[1\]/);
});

test('a route that matches more than an earlier one is valid', () => {
  expect(problemsOf('{receiver: ops, match: {node: web-1}}')).toEqual([]);
  expect(problemsOf('{receiver: ops, match: {node: [web-1, db], labels: {team: shop}}}')).toEqual([]);
});

test('an unknown receiver is a warning when another file may define it', () => {
  expect(problemsOf('{receiver: opps}', false)).toEqual([
    expect.stringMatching(/warning: .* no receiver "opps"/),
  ]);
});
