import { expect, test } from 'vitest';
import { builtInChecks } from '../../../../proto/schema/built-in-checks.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { problemSentence } from '../../../../proto/wording/problem-sentence.ts';
import { shortOutput } from '../../../../server/notify/alert-list.ts';
import { isSigned } from '../../../../server/notify/word/ack-links.ts';
import { notificationOf } from '../../../../server/notify/word/render.ts';
import { CoreHarness } from '../decide/decider-harness.ts';
import { webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

test('a notification has a link that acknowledges its incident, unless that is over', () => {
  const settings = { page_url: 'https://page.example', receivers: [webhook('ops')] };
  const harness = new CoreHarness(settings);
  harness.set('web 1', 'critical');
  harness.pass(3_000);
  harness.set('web 1', 'passing');
  const keys = { logId: 'log-1234', linkKey: 'key' };
  const [firing, resolved] = harness.sent.map((queued) =>
    notificationOf(queued, notifyConfigOf(settings), keys),
  );
  const link = new URL(firing!.ackUrl);
  expect(link.origin + link.pathname).toBe('https://page.example/v1/notify/ack');
  expect(link.searchParams.get('incident')).toBe(firing!.incident);
  expect(link.searchParams.get('receiver')).toBe(firing!.receiver);
  expect(isSigned('key', firing!.incident, link.searchParams.get('signature')!)).toBe(true);
  expect(resolved!.ackUrl).toBe('');
});

test('the title of a long summary for one node does not suggest further nodes', () => {
  const run = new Scenario();
  run.disk('critical', 5);
  const first = run.sent[0]!;
  const alerts = Array.from({ length: 100 }, (_, n) => ({ ...first.alerts[0]!, check: `disk-${n}` }));
  expect(run.render({ ...first, kind: 'summary', alerts, total: 100 }).title).toMatch(/^web: 100 checks /);
});

test('a line of a group does not end inside the mark of a shortened output', () => {
  const run = new Scenario();
  run.disk('critical', 5);
  const first = run.sent[0]!;
  const alerts = ['a', 'b'].map((node) => ({
    ...first.alerts[0]!,
    node,
    output: shortOutput('x'.repeat(300), 'group'),
  }));
  expect(run.render({ ...first, alerts, total: 2 }).text).toMatch(
    /- disk on a .*x …\n- disk on b .*x …\nSince/,
  );
});

test('the end of a refusal of services has a title that names what has recovered', () => {
  const names = { node: 'web', serviceName: '', checkName: builtInChecks.serviceRefused.name };
  expect(problemSentence(names, 'passing')).toBe('web: Service registration has recovered');
});
