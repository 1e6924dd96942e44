/** The host `app` reports many or large failures, and the check `disk` on `web` really fails. */
import { expect, test, vi } from 'vitest';
import type { OwnCheck } from '../../../proto/schema/catalog.ts';
import { causeOf } from '../../../server/fsm/problems/dependencies.ts';
import { alertsOf } from '../../../server/notify/receivers/alertmanager-alert.ts';
import type { Notice } from '../../../server/notify/records.ts';
import { summarize } from '../../../server/notify/summary.ts';
import { checkOf, identityOf, serviceOf } from '../fsm-harness.ts';
import { Scenario } from './scenario.ts';

const range = (count: number) => Array.from({ length: count }, (_, at) => at);
const isAboutWeb = ({ alerts }: Notice) => alerts.some(({ node }) => node === 'web');
const grouped = { receiver: 'ops', group: 'datacenter', group_interval: '1h' };

/** Replaces the checks of `app` with critical ones. A check with a `serviceId` gets a service of that name. */
function flood(run: Scenario, count: number, fieldsOf: (at: number) => Partial<OwnCheck> = () => ({})): void {
  const checks = range(count).map((at) => {
    const fields = fieldsOf(at);
    return checkOf(`c${at}`, {
      status: 'critical',
      ...fields,
      definition: { StartPeriodMs: 0, ...fields.definition },
    });
  });
  const services = checks.flatMap(({ serviceId }) => (serviceId === '' ? [] : serviceOf(serviceId)));
  run.write({
    kind: 'sync',
    v: 1,
    identity: identityOf('app'),
    journalId: 'app',
    revision: 0,
    services,
    checks,
  });
}

test.each(['critical', 'warning'] as const)(
  'a %s check does not wait behind the queued notifications of another host',
  (status) => {
    const run = new Scenario({ receiver: 'ops', match: { kind: ['check', 'service'] } });
    flood(run, 60, (at) => ({ serviceId: `s${at}` }));
    run.disk(status, 4);
    expect(run.sent).toHaveLength(121);
    // Ten critical notifications overtake a warning before the regular turn of `app`, and ten after it.
    expect(run.sent.findIndex(isAboutWeb)).toBe(status === 'critical' ? 1 : 21);
  },
);

test('a host that fills the queue of a receiver does not get the failures of others into its incident', () => {
  const run = new Scenario();
  run.waitingMax = 20;
  run.restart();
  flood(run, 30);
  run.disk('critical', 4);
  expect(run.take().sort()).toEqual(['ops firing 1: app app app (30)', 'ops firing 1: web (1)']);
});

test('a summary of the many failures of one host does not replace the notification about another', () => {
  const run = new Scenario();
  run.traits = { isForPeople: true, waitingMax: 50 };
  run.restart();
  run.check('disk', { status: 'critical' });
  flood(run, 60);
  run.seconds(4);
  expect(run.titles()).toContain('ops web: disk is critical');
});

test('the message about a group names a host among the many failures of another', () => {
  const run = new Scenario(grouped);
  flood(run, 40);
  run.disk('critical', 9);
  expect(run.render(run.sent[0]!).text).toContain('web: disk is critical');
});

test('a group that one host keeps open does not delay the failure of another', () => {
  const run = new Scenario(grouped);
  flood(run, 2);
  run.seconds(20);
  run.disk('critical', 9);
  expect(run.sent.filter(isAboutWeb)).toHaveLength(1);
});

test.each([
  [5, 5],
  [40, 8],
])('of %i critical checks of one host, %i are listed before the warnings of others', (count, listed) => {
  const run = new Scenario(grouped);
  flood(run, count);
  for (const at of range(25))
    run.check(`w${at}`, { status: 'warning', definition: { StartPeriodMs: 0 } }, `n${at}`);
  run.seconds(30);
  const notice = run.sent[0]!;
  const queued = { ...notice, kind: 'repeat', severity: 'warning' } as const;
  for (const { alerts } of [notice, summarize([queued, queued])!.content])
    expect(alerts.findIndex(({ status }) => status === 'warning')).toBe(listed);
});

test.each(['passing', 'critical'] as const)(
  'a host does not count twice through min_passing on a %s instance',
  (status) => {
    const run = new Scenario(
      { ...grouped, match: { kind: 'service' } },
      { ...grouped, match: { check: ['disk', 'c0'] } },
    );
    flood(run, 1);
    for (const node of ['aaa', 'app']) run.instance('a', 'passing', node);
    run.seconds(70);
    run.instance('a', status, 'app', { minPassing: 100 });
    // After this time the service has joined the group, less than one `group_interval` ago.
    run.seconds(3_560);
    expect(run.sent.at(-1)?.total).toBe(2);
    run.disk('critical', 9);
    expect(run.sent.filter(isAboutWeb)).toHaveLength(1);
  },
);

test.each([
  ['different hosts', 5, (at: number) => `n${at}`],
  ['one host', 2, () => 'db'],
])(
  'short failures of %s skip group_interval %i times in a group that another host keeps open',
  (_, count, nodeOf) => {
    const run = new Scenario(grouped);
    flood(run, 1);
    run.seconds(20);
    for (const at of range(8))
      for (const status of ['critical', 'passing'] as const) {
        run.check(`c${at}`, { status, definition: { StartPeriodMs: 0 } }, nodeOf(at));
        run.seconds(20);
      }
    expect(run.sent).toHaveLength(1 + count);
  },
);

test('an instance with the id of another service cannot end or replace the alerts about that service', () => {
  const run = new Scenario({ receiver: 'ops', match: { service: 'shop', kind: ['check', 'service'] } });
  const report = (status: OwnCheck['status']) => {
    const definition = { Labels: { node: 'web' } };
    run.check('check-shop', { name: 'alive', serviceId: 'shop', status, definition }, 'app');
    run.seconds(20);
  };
  run.instance('shop', 'passing', 'app', { name: 'other' });
  run.instance('shop', 'passing');
  run.instance('shop', 'critical');
  run.seconds(20);
  const real = run.sent.splice(0);
  report('critical');
  report('passing');
  expect(real).toHaveLength(2);
  expect(new Set([...real, ...run.sent].map(({ incident }) => incident)).size).toBe(3);
  const posted = run.sent.flatMap((notice) => alertsOf(run.render(notice), {}, 0));
  expect(posted.map(({ labels }) => `${labels.service} ${labels.node}`)).toEqual(['shop app', 'shop app']);
});

const Labels = Object.fromEntries(range(128).map((at) => [`l${at}`, 'x'.repeat(4_000)]));

test.each<[string, number, (at: number) => Partial<OwnCheck>]>([
  ['labels', 10, () => ({ definition: { Labels } })],
  ['names', 1_000, (at) => ({ id: `${at}`.padEnd(1_000, '€'), name: '€'.repeat(1_000) })],
])('the long %s of one host do not stop the notifications', (_, count, fieldsOf) => {
  const run = new Scenario(grouped);
  flood(run, count, fieldsOf);
  run.disk('critical', 15);
  expect(isAboutWeb(run.sent[0]!)).toBe(true);
  expect(run.sent.reduce((sum, { total }) => sum + total, 0)).toBe(count + 1);
});

test('the search for a cause gives up on a host with hundreds of dependencies among its own checks', () => {
  const run = new Scenario();
  flood(run, 30, (at) => ({
    definition: {
      DependsOn: range(30)
        .slice(at + 1)
        .map((other) => ({ Check: `c${other}` })),
    },
  }));
  expect(causeOf(run.fsm.fsm.state, { node: 'app', check: 'c20' })?.check).toBe('c29');
  expect(causeOf(run.fsm.fsm.state, { node: 'app', check: 'c0' })).toBeNull();
});

test('the incident of a problem that is deleted for the limit of its host is resolved', () => {
  const run = new Scenario();
  flood(run, 1);
  run.disk('passing', 4);
  expect(run.take()).toEqual(['ops firing 1: app (1)']);
  const lengthOf = vi.spyOn(run.fsm.fsm.state.problemIndex.inactive, 'lengthOf').mockReturnValue(Infinity);
  flood(run, 0);
  lengthOf.mockRestore();
  run.disk('passing', 120);
  expect(run.take()).toEqual([expect.stringMatching(/^ops (resolved|closed) /)]);
});
