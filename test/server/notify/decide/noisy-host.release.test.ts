/** The host `app` reports many or large failures, and the check `disk` on `web` really fails. */

import { expect, test, vi } from 'vitest';
import type { OwnCheck } from '../../../../proto/schema/catalog.ts';
import { Outbox } from '../../../../server/notify/deliver/outbox.ts';
import { alertsOf } from '../../../../server/notify/deliver/receivers/alertmanager-alert.ts';
import { combinedLane } from '../../../../server/notify/records/records.ts';
import { rootOf } from '../../../../server/state/fsm/causes/graph.ts';
import type { QueuedNotification } from '../../../../server/state/fsm/notify/notifications.ts';
import { checkOf, identityOf, serviceOf } from '../../fsm-harness.ts';
import { Scenario } from '../scenario.ts';

const range = (count: number) => Array.from({ length: count }, (_, at) => at);
const isAboutWeb = ({ alerts }: QueuedNotification) => alerts.some(({ node }) => node === 'web');
const grouped = { receiver: 'ops', group: 'datacenter', group_interval: '1h' };

/**
 * Replaces the checks of `app` with critical ones. A check with a `serviceId` gets a service of that name.
 */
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

test('a host that fills the queue of a receiver does not hide the failure of another', () => {
  const run = new Scenario();
  run.waitingMax = 20;
  run.restart();
  flood(run, 30);
  run.disk('critical', 4);
  expect(run.render(run.sent[0]!).text).toContain('disk on web is critical');
});

test('a summary of the many failures of one host does not replace the notification about another', () => {
  const run = new Scenario();
  run.traits = { isForPeople: true, waitingMax: 50 };
  run.restart();
  run.check('disk', { status: 'critical' });
  flood(run, 60);
  run.seconds(4);
  expect(run.titles()).toContain('ops disk on web is critical');
});

test.each(['critical', 'warning'] as const)(
  'the message about a group names a %s check among the many failures of another host',
  (status) => {
    const run = new Scenario(grouped);
    flood(run, 1_000);
    run.disk(status, 9);
    expect(run.render(run.sent[0]!).text).toContain('disk on web');
  },
);

test('the combined notification of a full queue does not wait for that queue', () => {
  const run = new Scenario();
  flood(run, 30);
  run.seconds(4);
  const outbox = new Outbox(() => 0, Infinity);
  for (const queued of [...run.sent, { ...run.sent[0]!, lane: combinedLane }]) outbox.add(queued);
  expect(outbox.count).toBe(31);
  expect(outbox.take({ clusterMs: 0, wallMs: 0 }, Infinity)[1]!.queued.lane).toBe(combinedLane);
});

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
  const posted = run.sent.flatMap((queued) => alertsOf(run.render(queued), {}, 0));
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
  expect(rootOf(run.fsm.fsm.state, { node: 'app', check: 'c20' })?.check).toBe('c29');
  expect(rootOf(run.fsm.fsm.state, { node: 'app', check: 'c0' })).toBeNull();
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
