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
  // Many of these routes match no failed host. That warning is tested in
  // `test/agent/cli/mistakes.slow.test.ts`.
  return problems
    .sorted(['a.yaml'])
    .map(formatProblem)
    .filter((line) => !line.includes('no route matches'));
}

test.each([
  ['{receiver: opps}', 'there is no receiver "opps" (did you mean "ops"?)'],
  ['{receiver: ops, match: {datacenter: dc2}}', 'can never match: the servers are in datacenter dc1'],
  ['{receiver: ops, match: {node: web-1, labels: {team: shop, tier: db}}}', 'can never match: routes[0]'],
  ['{receiver: ops, escalate_after: 5m}', 'needs both escalate_after and escalate_to'],
  ['{receiver: ops, escalate_after: 5m, escalate_to: ops}', '"ops" is notified at once'],
  ['{receiver: ops, group_wait: 5s}', 'has no effect without group'],
  ['{receiver: ops, group_interval: 5s}', 'has no effect without group'],
  ['{receiver: ops, timezone: UTC}', 'has no effect without hours'],
  ['{receiver: ops, match: {service: "!"}}', 'needs a name'],
  ['{receiver: ops, match: {service: [api, "!a*"]}}', '"api" is also excluded'],
  ['{receiver: ops, match: {service: "api|web"}}', 'alternatives are a list'],
  ['{receiver: ops, match: {node: "db-.*"}}', 'patterns have only'],
  ['{receiver: ops, match: {datacenter: "!dc1"}}', 'the servers are in datacenter dc1'],
  ['{receiver: ops, match: {check: serfHealth, service: api}}', 'a failed node has no service'],
  ['{receiver: ops, match: {kind: node, severity: warning}}', 'always critical'],
  ['{receiver: ops, match: {kind: service, check: http}}', 'has no check'],
  ['{receiver: ops, match: {check: _agent_synk}}', 'no built-in check'],
  ['{receiver: ops, match: {check: _node_maintenance}}', 'not a problem'],
  ['{receiver: ops, match: {check: _server_disk}}', 'on_quorum_loss'],
])('the route %s is an error with its line', (route, message) => {
  const found = problemsOf(route);
  expect(found).toEqual([expect.stringContaining(message)]);
  expect(found[0]).toMatch(/^a\.yaml:7:\d+: error: notify\.routes\[1\]/);
});

test('a route that matches more than an earlier one is valid', () => {
  expect(problemsOf('{receiver: ops, match: {node: web-1}}')).toEqual([]);
  expect(problemsOf('{receiver: ops, match: {node: [web-1, db], labels: {team: shop}}}')).toEqual([]);
});

test.each([
  ['hours: "09:00-17:00"', 'delay: 1h'],
  ['match: {service: "*"}', 'match: {service: "!api"}'],
  ['match: {service: ["*", "!api"]}', 'match: {service: api}'],
  ['match: {datacenter: "!dc2", kind: check}', 'match: {check: serfHealth, service: "!api"}'],
])('a route with %s leaves something for one with %s', (first, second) => {
  expect(problemsOf(`{receiver: ops, ${first}}\n    - {receiver: ops, ${second}}`)).toEqual([]);
});

test('receivers on a client agent cause a warning', () => {
  const problems = new Problems();
  const tree = parseConfigText('a.yaml', head.replace('server: true', 'server: false'), problems)!;
  checkNotify(tree, { complete: true }, problems);
  expect(problems.sorted(['a.yaml']).map(formatProblem)).toEqual([
    expect.stringMatching(/warning: notify.*no effect/),
  ]);
});

test('an unknown receiver is a warning when another file may define it', () => {
  expect(problemsOf('{receiver: opps}', false)).toEqual([
    expect.stringMatching(/warning: .* no receiver "opps"/),
  ]);
});
