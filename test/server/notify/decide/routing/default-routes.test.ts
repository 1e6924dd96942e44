import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { writtenRoutes } from '../../../../../proto/schema/notify/routes.ts';
import { type NotifySettings, notifySchema } from '../../../../../proto/schema/notify/settings.ts';
import { explain } from '../../../../../server/notify/decide/explain.ts';
import { blocksOf, read, sectionOf } from '../../../../docs/documents.ts';
import { webhook } from '../../receivers.ts';
import { Scenario } from '../../scenario.ts';

const minutes = 60;
const receivers = [webhook('ops'), { type: 'pagerduty', name: 'pagerduty', routing_key: 'a'.repeat(32) }];
const settingsWith = (more: object = {}): NotifySettings => notifySchema.parse({ receivers, ...more });

function scenarioWith(more: object = {}): Scenario {
  const scenario = new Scenario();
  scenario.restart(settingsWith(more));
  return scenario;
}

test('a warning is sent after 15 minutes and every week, but not to PagerDuty, and is no alert', () => {
  const s = scenarioWith();
  s.disk('warning', 15 * minutes - 1);
  expect(s.titles()).toEqual([]);
  s.seconds(2);
  expect(s.titles()).toEqual(['ops disk on web has a warning']);
  s.withoutLeader((7 * 24 * 60 - 1) * minutes);
  s.seconds(30);
  expect(s.titles()).toEqual([]);
  s.seconds(1 * minutes);
  expect(s.titles()).toEqual(['ops disk on web still has a warning']);
  s.disk('passing', 15 * minutes);
  expect(s.titles()).toEqual(['ops disk on web has recovered after 7 days']);
  expect(s.fsm.log.filter(({ Kind }) => Kind.startsWith('alert.'))).toEqual([]);
});

test('a warning that ends just before 15 minutes is not sent', () => {
  const s = scenarioWith();
  s.disk('warning', 15 * minutes - 5);
  s.disk('passing', 5 * minutes);
  expect(s.titles()).toEqual([]);
});

test.each([
  [false, 1],
  [true, 200],
])('for one warning that 200 hosts find within a minute, `ungrouped: %s` sends %i', (ungrouped, count) => {
  const s = new Scenario();
  s.traits = { ungrouped };
  s.restart();
  const hosts = Array.from({ length: 200 }, (_, n) => `web-${n}`);
  for (const host of hosts) s.check('disk', {}, host);
  for (const host of hosts) {
    s.check('disk', { status: 'warning' }, host);
    s.seconds(0.29);
  }
  s.seconds(20 * minutes);
  expect(s.sent.map(({ total }) => total)).toEqual(Array(count).fill(200 / count));
});

test.each([
  ['0s', 5],
  ['90s', 90],
  ['2h', 120 * minutes],
])(
  'with `warnings_after: %s`, a warning is sent after %i s, as `explain` says',
  (warnings_after, seconds) => {
    const s = scenarioWith({ warnings_after });
    const config = notifyConfigOf(settingsWith({ warnings_after }));
    const { Receivers } = explain(s.fsm.fsm.state, config, { node: 'web', check: 'disk' }, s.fsm.wallMs);
    expect(Receivers.filter(({ Severity }) => Severity === 'warning')).toMatchObject([
      { Receiver: 'ops', AfterMs: seconds * 1_000 },
    ]);
    s.disk('warning', seconds - 1);
    expect(s.titles()).toEqual([]);
    s.seconds(2);
    expect(s.titles()).toEqual(['ops disk on web has a warning']);
  },
);

test('with `warnings_after: never`, only the warnings that something is not monitored are sent', () => {
  const s = scenarioWith({ warnings_after: 'never' });
  s.disk('warning', 60 * minutes);
  expect(s.titles()).toEqual([]);
  s.check('_agent_data', { status: 'warning' });
  s.seconds(2 * minutes);
  expect(s.sent.map(({ receiver }) => receiver)).toEqual(['ops', 'pagerduty']);
});

test.each(['soon', '-5m', 15])('`warnings_after: %s` is refused', (warnings_after) => {
  expect(() => settingsWith({ warnings_after })).toThrow('or never');
});

test('the documents print the default routes', () => {
  const [block] = blocksOf(sectionOf(read('docs/reference/notifications.md'), 'Without routes'));
  expect(writtenRoutes(notifyConfigOf(settingsWith(parse(block!.text).notify)).routes)).toEqual(
    notifyConfigOf(settingsWith())
      .routes.filter((each) => !each.isLastResort)
      .map(({ nameable: _, ...route }) => route),
  );
});

test('each message counts from the time when the problem got its severity', () => {
  const s = new Scenario();
  s.traits = { isForPeople: true };
  s.restart();
  const told = () => s.sent.splice(0).map((queued) => `${s.render(queued).title}. ${s.render(queued).text}`);
  s.disk('warning', 3 * minutes);
  s.disk('critical', 30);
  s.disk('passing', 60 * minutes);
  expect(told()).toEqual([
    'disk on web is critical. Since 03:15 UTC',
    'disk on web has recovered after 30 s. Began at 03:15 UTC',
  ]);
  s.disk('warning', 60 * minutes);
  s.disk('critical', 10 * minutes);
  s.disk('warning', 60 * minutes);
  s.disk('critical', 5 * minutes);
  s.disk('passing', 1);
  expect(told()).toEqual([
    'disk on web has a warning. Since 04:15 UTC (15 min)',
    'disk on web is critical. Since 05:15 UTC',
    'disk on web has a warning. Since 05:25 UTC',
    'disk on web is critical. Since 06:25 UTC',
    'disk on web has recovered after 5 min. From 06:25 to 06:30 UTC',
  ]);
});
