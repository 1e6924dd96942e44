/** All views of the list of problems, with a real server and access control. */

import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cursor } from '../../../../../agent/api/http/events/cursors-schemas.ts';
import type { ApiProblemList } from '../../../../../agent/api/http/notify/problems-schemas.ts';
import { run as runProgram } from '../../../../../agent/cli/program.ts';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import { stoppingMs } from '../../../../../proto/schema/constants.ts';
import { problemJson } from '../../../../../proto/schema/problem-json.ts';
import type { StatusPage } from '../../../../../proto/schema/status-page.ts';
import { notificationsOf } from '../../../../../server/notify/decide/withheld.ts';
import { until } from '../../../../e2e/agents.ts';
import { JudgedCluster } from '../../../../server/notify/decide/subscribers/harness.ts';
import { ProblemsHarness } from '../../../../server/state/fsm/problems/harness.ts';
import { AgentHarness } from '../../../agent-harness.ts';
import { rollcall, Terminal } from '../../../cli/harness.ts';

const secret = '11111111-2222-3333-4444-555555555555';
const harness = new AgentHarness(afterAll);
const request = (method: 'GET' | 'PUT', path: string, body?: object) =>
  harness.request(method, path, body, { 'X-Consul-Token': secret });
const list = async () => (await request('GET', '/v1/problems')).json<ApiProblemList>().Problems;

async function run(line: string): Promise<string> {
  const { out, error } = await rollcall([...line.split(' '), '--http-addr', harness.url, '--token', secret]);
  expect(error).toBe('');
  return out;
}

beforeAll(async () => {
  harness.write(`acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${secret}}}
services:
  - {name: shop, check: {id: http, ttl: 1h, status: passing}}
  - {name: search, min_passing: 2}
checks: [{id: app, ttl: 1h, status: passing, affects_discovery: false, depends_on: [{service: shop}]}]
status_page: {groups: [{name: Web, services: [{service: shop}, {service: search}]}]}
notify:
  receivers: [{name: ops, type: exec, args: ["true"]}, {name: boss, type: exec, args: ["true"]}]
  routes:
    - {receiver: ops, match: {service: shop, severity: critical}, delay: 0s, escalate_after: 15m, escalate_to: boss}
    - {receiver: nobody}
`);
  await harness.start();
  await until('the check is in the catalog', async () =>
    (await request('GET', '/v1/health/checks/shop')).text.includes('passing'),
  );
  await request('PUT', '/v1/agent/check/fail/http?note=refused');
  await until('ops is notified', async () => (await list()).some(({ Notified }) => Notified.includes('ops')));
  await until(
    'the check and its service count',
    async () => (await list()).filter(({ Opened }) => Opened > 0).length >= 2,
  );
});

test('`rollcall events --open` prints the problems that count, and applies the filters', async () => {
  const lines = (await run('events --open --format json')).trim().split('\n');
  const { Problems, Offset } = (await request('GET', '/v1/problems')).json<ApiProblemList>();
  const counted = Problems.filter(({ Opened }) => Opened > 0).sort((a, b) => a.Opened - b.Opened);
  expect(lines.map((line) => JSON.parse(line))).toMatchObject(
    counted.map(({ ID, Opened }) => ({ Kind: 'problem.opened', Offset: Opened, Evidence: { ID } })),
  );
  expect(Offset).toBeGreaterThanOrEqual(counted.at(-1)!.Opened);
  expect(await run('events --open --node web-1')).toMatch(/^[^\n]*problem.opened .*is critical. refused\n$/);
  expect(await run('events')).not.toContain('problem.opened');
  expect((await request('GET', '/v1/events/stream?status=down')).status).toBe(400);
});

test('with `--open`, a new cursor gets the open problems until it has handled all of them, and then never again', async () => {
  const cursor = async () => (await request('GET', '/v1/events/cursors/pager')).json<Cursor>();
  const follow = async (
    exec: string,
    isOver: (terminal: Terminal) => boolean | Promise<boolean>,
    ...more: string[]
  ) => {
    const terminal = new Terminal();
    const options = ['--node', 'web-1', '--exec', exec, '--http-addr', harness.url, '--token', secret];
    const ended = runProgram(
      ['events', '--follow', '--open', '--cursor', 'pager', ...options, ...more],
      terminal,
    );
    await until('the subscriber has come far enough', () => isOver(terminal));
    terminal.stop.abort();
    await ended;
    return terminal.out.match(/problem\.\w+/g) ?? [];
  };
  expect(await follow('false', ({ error }) => error.includes('retrying'), '--warn-after', '1h')).toEqual([
    'problem.opened',
  ]);
  expect(await cursor()).toMatchObject({ PendingProblems: 1, WarnAfter: '1h0m0s' });
  expect(await follow('true', async () => (await cursor()).PendingProblems === 0)).toEqual([
    'problem.opened',
  ]);
  await until('the cursor is free', async () => !(await cursor()).Taken);
  expect(
    await follow('true', async () => (await cursor()).WarnAfter === 'never', '--warn-after', 'never'),
  ).toEqual([]);
  await request('PUT', '/v1/events/cursors/pager', { WarnAfter: '26h' });
  expect(await cursor()).toMatchObject({ WarnAfter: '26h0m0s' });
  expect((await request('PUT', '/v1/events/cursors/other', { WarnAfter: '26h' })).status).toBe(404);
});

test('without a token the list is an error, not "Everything is passing"', async () => {
  expect(await rollcall(['problems', '--http-addr', harness.url])).toMatchObject({ code: 1, out: '' });
});

test('the command, the metrics and the status page show the same failure', async () => {
  const [summary, ...blocks] = (await run('problems')).split('\n\n');
  const [, open, expected = 0] =
    /^(\d) problems?;(?: (\d) (?:failing during the start period|not counted yet);)?/.exec(summary!) ?? [];
  expect(Number(open) + Number(expected)).toBe(blocks.length);
  expect(await run('problems')).toMatch(
    /cause +shop on web-1 is down: refused .*\n +Notified ops; boss will be notified in /,
  );
  expect(await run('problems')).toMatch(/critical +shop is down.*\n.*0 of 1.*\n.*on web-1 is critical/);
  expect((await request('GET', '/metrics')).text).toContain(
    'rollcall_problem{kind="check",node="web-1",check="http",service="shop",status="critical"} 1\n',
  );
  const { Groups } = (await request('GET', '/v1/status/page')).json<StatusPage>();
  expect(Groups[0]!.Services.map(({ Status }) => Status)).toEqual(['critical', 'degraded']);
});

test('notify explain names the receivers and the escalation, and says what reaches nobody', async () => {
  const out = await run('notify explain web-1/shop');
  expect(out).toMatch(/critical +ops +routes\[0\] +never +at once\n/);
  expect(out).toMatch(/critical +boss +routes\[0\] +never +after 15 min.*unless acknowledged\n/);
  expect(out).toContain('Nobody is notified of the status warning');
  // A failed host goes to the receivers of its critical checks.
  expect(await run('notify explain web-1')).toMatch(/critical +ops +routes\[0\] +never +at once\n/);
  expect(await run('notify explain web-1/app')).toContain('Nobody is notified of the status critical');
});

test.each([
  ['node', 'node "web-1" { policy = "read" }', 403],
  ['service', 'service "shop" { policy = "read" }', 403],
  ['both', 'node "web-1" { policy = "read" }\nservice "shop" { policy = "read" }', 200],
])('notify explain needs to read the node and the service: %s', async (Name, rules, status) => {
  await request('PUT', '/v1/acl/policy', { Name, Rules: `operator = "read"\n${rules}` });
  const { SecretID } = (await request('PUT', '/v1/acl/token', { Policies: [{ Name }] })).json<{
    SecretID: string;
  }>();
  const path = `/v1/notify/explain?node=web-1&check=http&token=${SecretID}`;
  expect((await harness.request('GET', path)).status).toBe(status);
});

test('a check and a service are acknowledged by the names in the list', async () => {
  await run('ack web-1/http --by Ada');
  await run(
    `ack ${/search has too few healthy instances \((.*)\)/.exec(await run('problems'))![1]} --by Bob`,
  );
  expect((await list()).map(({ AcknowledgedBy }) => AcknowledgedBy)).toEqual(
    expect.arrayContaining(['Ada', 'Bob']),
  );
  await run('ack shop --by Cy');
  const shop = (await list()).filter(({ ServiceName }) => ServiceName === 'shop');
  expect(shop.map(({ AcknowledgedBy }) => AcknowledgedBy)).toEqual(['Cy', 'Cy']);
  expect(await run('events --kind incident.acknowledged')).toMatch(/search.*acknowledged by Bob$/m);
});

test('a check and its service are released together, whichever is named', async () => {
  const shop = async () => (await list()).filter(({ ServiceName }) => ServiceName === 'shop');
  const { ID } = (await shop()).find(({ Kind }) => Kind === 'service')!;
  for (const name of ['web-1/http', 'shop', ID]) {
    await run('ack shop --by Cy');
    expect(await run(`ack --release ${name}`)).toContain('is released');
    expect((await shop()).map(({ AcknowledgedBy }) => AcknowledgedBy)).toEqual(['', '']);
  }
  expect(await run('ack --release shop')).toBe('shop was not acknowledged.\n');
});

test('the name comes from a personal token, and not from one that rollcall has described', async () => {
  const { SecretID } = JSON.parse(await run('acl token create --on-call --description Grace --format json'));
  const body = { Node: 'web-1', Check: 'http' };
  const answer = await harness.request('PUT', '/v1/notify/ack', body, { 'X-Consul-Token': SecretID });
  expect(answer.json()).toMatchObject({ By: 'Grace' });
  expect((await request('PUT', '/v1/notify/ack', body)).text).toMatch(/^Missing By/);
});

test.each([
  ['maint --enable --service shop --reason update', 'maintenance', 'maint --disable --service shop'],
  ['silence add --check http --for 1h --reason update', 'silence', ''],
])(
  'after `%s` the failure has the reason %s, and neither it nor its service is counted',
  async (command, reason, undo) => {
    await run(command);
    const failure = await until('the reason is listed', async () =>
      (await list()).find(({ CheckID, Withheld }) => CheckID === 'http' && Withheld?.Reason === reason),
    );
    expect(failure).toMatchObject({ Expected: true, Withheld: { Text: expect.stringContaining('update') } });
    expect((await request('GET', '/metrics')).text).not.toMatch(/^rollcall_problem\{.*shop/m);
    if (undo !== '') await run(undo);
  },
);

test('a problem that is held back names its parent', async () => {
  await request('PUT', '/v1/agent/check/fail/app');
  const app = await until('it is listed', async () =>
    (await list()).find(({ CheckID }) => CheckID === 'app'),
  );
  expect(app.Withheld?.Text).toBe('held back while check http on web-1 is critical');
});

test.each([
  [1, true],
  [15, false],
])('a failure of %i s before a deregistration is expected: %s', (seconds, isExpected) => {
  const cluster = new JudgedCluster();
  cluster.register('web', 'a', 'passing', { meta: { 'external-source': 'nomad' } });
  cluster.set('web', 'a', 'critical');
  cluster.wait(seconds);
  cluster.deregister('web', 'a');
  cluster.wait(10);
  const details = runAtOnce(notificationsOf(cluster.fsm.state, cluster.list(), null, cluster));
  expect(cluster.open().map((problem) => details(problem).isExpected)).toEqual([isExpected, isExpected]);
});

test('a service stays a problem after its failed instance is deregistered, until `rollcall retire`', async () => {
  const ofShop = async () =>
    (await list()).find(({ Kind, ServiceName }) => Kind === 'service' && ServiceName === 'shop');
  expect((await request('PUT', '/v1/problems/retire?service=shop')).status).toBe(404);
  // An instance that has failed only for a moment was being stopped on purpose.
  await pause(stoppingMs + 500);
  await request('PUT', '/v1/agent/service/deregister/shop');
  await until('the removal is listed', async () => (await ofShop())?.Output.includes('rollcall retire shop'));
  expect((await harness.request('PUT', '/v1/problems/retire?service=shop')).status).toBe(403);
  expect(await run('retire shop')).toBe('The removed instances of shop no longer count as failed.\n');
  expect(await ofShop()).toBeUndefined();
});

test('a problem that has recovered and failed again has the time in between as HealthySeconds', () => {
  const cluster = new ProblemsHarness();
  cluster.addCheck('web', 'disk', { status: 'passing' });
  const healthySeconds = () => {
    cluster.set('web', 'disk', 'critical');
    cluster.wait(5);
    const rest = {
      notified: [],
      withheld: null,
      acknowledgedBy: '',
      isExpected: true,
      openedOffset: 0,
      suppressed: '',
    };
    return problemJson({ ...cluster.open('check')[0]!, ...rest }, []).HealthySeconds;
  };
  expect(healthySeconds()).toBeUndefined();
  // After more than a minute, the failure is a new problem.
  for (const [seconds, expected] of [
    [48, 48],
    [10, 58],
    [70, undefined],
  ] as const) {
    cluster.set('web', 'disk', 'passing');
    cluster.wait(seconds);
    cluster.loadOwnSnapshot();
    expect(healthySeconds()).toBe(expected);
  }
});
