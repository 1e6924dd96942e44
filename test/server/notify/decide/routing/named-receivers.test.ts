import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../../proto/runtime/slices/scheduler.ts';
import type { OwnCheck } from '../../../../../proto/schema/catalog.ts';
import { parseAppliedDefinition } from '../../../../../proto/schema/definitions/applied.ts';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { notifySchema } from '../../../../../proto/schema/notify/settings.ts';
import { workOf } from '../../../../../server/leader/applied/agent-work.ts';
import { explain } from '../../../../../server/notify/decide/explain.ts';
import { notificationsOf } from '../../../../../server/notify/decide/withheld.ts';
import { listOpenProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { webhook } from '../../receivers.ts';
import { Scenario } from '../../scenario.ts';

const minutes = 60;
const receivers = [
  { ...webhook('chat'), default: true },
  { ...webhook('mail'), default: false },
  { type: 'pagerduty', name: 'pager', routing_key: 'a'.repeat(32), default: false },
];
const settingsWith = (more: object = {}) => notifySchema.parse({ receivers, ...more });
const checks = [{ id: 'port', tcp: 'example.com:443', interval: '10s' }];
const target = (name: string, receivers: string[], more: object = {}) => ({
  name,
  receivers,
  checks,
  ...more,
});

function scenario(targets: ReadonlyArray<{ name: string }>, more: object = {}): Scenario {
  const s = new Scenario();
  s.restart(settingsWith(more));
  s.fleet.applyFiles({ targets });
  for (const { name } of targets) s.fleet.setTarget(name, 'passing');
  s.seconds(2 * minutes);
  return s;
}

/** Lets the seconds pass, and returns who was told of which nodes. */
function told(s: Scenario, seconds = 30): string[] {
  s.seconds(seconds);
  return s.sent
    .splice(0)
    .map(({ receiver, kind, alerts }) => `${receiver} ${kind} ${alerts.map(({ node }) => node)}`)
    .sort();
}

test.each([
  [undefined, ['a', 'b'], ['a', 'b']],
  [[{ receiver: 'c', match: { kind: 'check' } }], ['a', 'b'], ['a', 'b']],
])('with the routes %j, a failed host goes to %j', (routes, ofHost, ofServers) => {
  const all = [{ ...webhook('a'), default: true }, webhook('b'), { ...webhook('c'), default: false }];
  const s = scenario([], { receivers: all, routes });
  s.fleet.fail('web');
  expect(told(s)).toEqual(ofHost.map((name) => `${name} firing web`));
  expect(notifyConfigOf(settingsWith({ receivers: all, routes })).onQuorumLoss).toEqual(ofServers);
});

test('without a default receiver, all get the warnings about the servers', () => {
  expect(notifyConfigOf(settingsWith({ receivers: receivers.slice(1) })).onQuorumLoss).toEqual([
    'mail',
    'pager',
  ]);
});

test('a written route comes before the default routes, and ! does not affect it', () => {
  const routes = [{ receiver: 'chat', match: { node: 'shop' }, delay: '5m' }];
  const s = scenario([target('shop', ['!chat']), target('blog', [])], { routes });
  for (const name of ['shop', 'blog']) s.fleet.setTarget(name, 'critical');
  expect(told(s)).toEqual(['chat firing blog']);
  expect(told(s, 5 * minutes)).toEqual(['chat firing shop']);
});

test('a named receiver is told of failures and of its own warnings, and the alert event stays', () => {
  const s = scenario([target('shop', ['mail', 'pager', '!chat']), target('blog', [])]);
  for (const name of ['shop', 'blog']) s.fleet.setTarget(name, 'warning');
  expect(told(s, 16 * minutes)).toEqual(['chat firing blog', 'mail firing shop']);
  s.fleet.setTarget('shop', 'critical');
  expect(told(s)).toEqual(['mail firing shop', 'pager firing shop']);
  expect(s.fsm.log.filter(({ Kind }) => Kind === 'alert.opened')).toMatchObject([{ Node: 'shop' }]);
});

test('explain says why each receiver is told', () => {
  const s = scenario([target('shop', ['pager'])]);
  const config = notifyConfigOf(settingsWith());
  const { Receivers } = explain(s.fsm.fsm.state, config, { node: 'shop', check: 'port' }, s.fsm.wallMs);
  expect(Receivers.map(({ Severity, Receiver, Default }) => `${Severity} ${Receiver} ${Default}`)).toEqual([
    'critical chat default',
    'critical pager receivers',
    'warning chat default',
  ]);
});

test('the built-in check of a target has its receivers', () => {
  const s = scenario([target('shop', ['mail', '!chat']), target('blog', [])]);
  const updates = [...s.fsm.fsm.state.applied.targets.values()].map(({ name, revision }) => ({
    ...{
      target: name,
      revision,
      check: '_agent_disagreement',
      status: 'warning',
      output: '',
      evidence: null,
    },
  }));
  s.write({ kind: 'targets.results', updates });
  expect(told(s)).toEqual(['chat firing blog', 'mail firing shop']);
});

test('a named receiver is told of the root, and only of its own problems behind it', () => {
  const behind = { depends_on: [{ node: 'web' }] };
  const s = scenario([target('shop', ['mail', '!chat'], behind), target('blog', [], behind)]);
  s.fleet.fail('web');
  for (const name of ['shop', 'blog']) s.fleet.setTarget(name, 'critical');
  s.seconds(1 * minutes);
  const textFor = (name: string) =>
    s.sent
      .filter(({ receiver }) => receiver === name)
      .map((each) => s.render(each).text)
      .join();
  expect(textFor('mail')).toContain('shop');
  expect(textFor('mail')).not.toContain('blog');
  expect(textFor('chat')).not.toContain('shop');
  expect(told(s)).toEqual(['chat firing web', 'mail firing web']);
});

test('a changed definition applies to its open problem at once', () => {
  const s = scenario([target('shop', [])]);
  s.fleet.setTarget('shop', 'critical');
  expect(told(s)).toEqual(['chat firing shop']);
  s.fleet.applyFiles({ targets: [target('shop', ['mail', '!chat'])] });
  expect(told(s, 1)).toEqual(['mail firing shop']);
  s.fleet.setTarget('shop', 'passing');
  expect(told(s)).toEqual(['chat resolved shop', 'mail resolved shop']);
});

test('the removal of a failing target tells nobody whom it has left out, also under a new leader', () => {
  const s = scenario([target('shop', ['mail', '!chat'])]);
  s.fleet.setTarget('shop', 'critical');
  expect(told(s)).toEqual(['mail firing shop']);
  s.fleet.applyFiles({ targets: [] }, true);
  s.restart();
  expect(told(s, 20 * minutes)).toEqual(['mail resolved shop']);
});

const fleetCheck = { id: 'units', tcp: 'localhost:1', interval: '10s', receivers: ['mail', '!chat'] };

test.each<[string, OwnCheck['definition'], string]>([
  ['units', { FleetCheck: true }, 'mail'],
  ['units:cron', { FleetCheck: true, ItemOf: 'units' }, 'mail'],
  ['units', { FleetCheck: true, HasDefault: true }, 'mail'],
  ['units', { OverridesFleetCheck: true }, 'chat'],
  // The host only claims to run the fleet check `db`.
  ['db', { FleetCheck: true, HasDefault: true }, 'chat'],
])('the check %s with %j goes to %s', (id, definition, receiver) => {
  const s = scenario([]);
  s.fleet.applyFiles({ fleet_checks: [fleetCheck, { ...fleetCheck, id: 'db', select: { node: 'db' } }] });
  s.check(id, { status: 'critical', definition: { ...definition, StartPeriodMs: 0 } });
  expect(told(s)).toEqual([`${receiver} firing web`]);
});

test('a service that only a fleet check keeps down is not told to whom that check leaves out', () => {
  const s = scenario([]);
  s.fleet.applyFiles({ fleet_checks: [{ ...fleetCheck, service_id: 'shop', affects_discovery: true }] });
  s.fleet.addService('web', 'shop');
  const set = (status: OwnCheck['status']) =>
    s.check('units', { status, serviceId: 'shop', definition: { FleetCheck: true } });
  set('passing');
  s.seconds(2 * minutes);
  set('critical');
  expect(told(s)).toEqual(['mail firing web']);
  expect(s.fsm.fsm.state.problems.get('')?.get('shop')?.ended).toBeNull();
  set('passing');
  expect(told(s, 5 * minutes)).toEqual(['mail resolved web']);
});

test('an agent gets a fleet check without its receivers, so one of release 1.3 can run it', () => {
  const s = scenario([]);
  s.fleet.applyFiles({ fleet_checks: [{ ...fleetCheck, tcp: `\${env:ADDRESS}` }] });
  const { work } = runAtOnce(workOf(s.fsm.fsm.state, { name: 'web', meta: {} }, ''));
  expect(work!.checks[0]!.source).toContain('ADDRESS');
  expect(JSON.stringify(work)).not.toMatch(/receivers|level/);
});

test.each([[['mail', '!mail']], [['']], [['team-*']]])('receivers: %j is refused', (receivers) => {
  expect(parseAppliedDefinition('targets', target('shop', receivers))).toMatchObject({
    errors: [{ path: ['receivers'] }],
  });
});

test('a receiver that is told of a root for its own website does not get the notes of that root', () => {
  const root = target('router', [], {
    title: 'gw.example.com',
    checks: [{ ...checks[0], notes: 'Call Ada' }],
  });
  const shop = target('shop', ['mail'], { checks: [{ ...checks[0], depends_on: [{ node: 'router' }] }] });
  const s = scenario([root, shop]);
  for (const name of ['router', 'shop']) s.fleet.setTarget(name, 'critical');
  s.seconds(60);
  const told = s.sent.map((queued) => [queued.receiver, s.render(queued).text.includes('Call Ada')]);
  expect(Object.fromEntries(told)).toEqual({ chat: true, mail: false });
  expect(s.fsm.log.find(({ Kind }) => Kind === 'alert.opened')?.Title).toContain('gw.example.com');
});

test('the list says when a named receiver will be notified of a new warning', () => {
  const s = scenario([target('shop', ['mail', '!chat'])]);
  s.fleet.setTarget('shop', 'warning');
  s.seconds(60);
  const { state } = s.fsm.fsm;
  const open = listOpenProblems(state, s.fsm);
  const of = runAtOnce(notificationsOf(state, open, notifyConfigOf(settingsWith()), s.fsm));
  expect(of(open[0]!).withheld?.text).toBe('mail will be notified in 14 min');
});
