import { expect, test } from 'vitest';
import { recordsOf } from '../../../server/fsm/tables/notify.ts';
import type { Notice } from '../../../server/notify/records.ts';
import { webhook } from './receivers.ts';
import { Scenario, settingsOf } from './scenario.ts';

const delivered = () => ({ kind: 'delivered', detail: '' }) as const;

test('a renamed receiver gets the end of its open incident, and no second start', () => {
  const run = new Scenario({ receiver: 'ops', group: 'node' });
  run.disk('critical', 10);
  run.restart({ receivers: [webhook('pd')], routes: [{ receiver: 'pd', group: 'node' }] });
  run.seconds(60);
  run.disk('passing');
  expect(run.sent[1]!.incident).toBe(run.sent[0]!.incident);
  expect(run.take()).toEqual(['ops firing 1: web (1)', 'pd resolved 2: web (1)']);
});

function withTwoWaiting(): Scenario {
  const run = new Scenario();
  run.answer = () => ({ kind: 'retry', reason: 'HTTP 503' });
  run.disk('critical', 10);
  run.disk('passing', 1_200);
  run.take();
  run.answer = delivered;
  return run;
}

test('a renamed receiver gets the notifications that were waiting, once', () => {
  const run = withTwoWaiting();
  for (let n = 0; n < 2; n++) {
    run.restart({ receivers: [webhook('new')] });
    run.seconds(5);
  }
  expect(run.take()).toEqual(['new firing 1: web (1)', 'new resolved 2: web (1)']);
});

test('notifications for a removed receiver are listed as failed, and are sent when it is configured again', () => {
  const run = withTwoWaiting();
  run.restart({ receivers: [{ ...webhook('other'), url: 'https://example.com/other' }] });
  run.seconds(5);
  expect(recordsOf(run.fsm.fsm.state.notify, 'failed')).toHaveLength(2);
  run.restart(settingsOf());
  run.seconds(5);
  expect(run.take()).toEqual(['ops firing 1: web (1)', 'ops resolved 2: web (1)']);
});

test.each(['disk', 'c99'])(
  'under the rate limit of ntfy, the critical check %s is the next message and the rest is combined',
  (id) => {
    const run = new Scenario({ receiver: 'ops' });
    run.traits = { isForPeople: true, waitingMax: 50 };
    run.restart();
    const accepted: Notice[] = [];
    let tokens = 0;
    run.answer = (notice) => {
      if (accepted.length >= tokens) return { kind: 'retry', reason: 'HTTP 429', rateLimited: true };
      accepted.push(notice);
      return delivered();
    };
    for (const status of ['passing', 'warning', 'passing'] as const) {
      for (let n = 0; n < 100; n++) {
        run.check(`c${n}`, { status });
        run.seconds(0.1);
      }
    }
    run.check(id, { status: 'critical' });
    for (; tokens < 10; tokens++) run.seconds(5);
    expect(accepted).toMatchObject([
      { kind: 'firing', severity: 'critical', alerts: [{ check: id }] },
      { kind: 'summary', total: id === 'disk' ? 100 : 99 },
    ]);
    expect(run.render(accepted[1]!).title).toMatch(/\(summary, all ended\)$/);
    expect(recordsOf(run.fsm.fsm.state.notify, 'notice')).toEqual([]);
  },
);

test('after HTTP 401 the whole receiver is probed minutes apart', () => {
  const run = new Scenario();
  run.answer = () => ({ kind: 'retry', reason: 'HTTP 401', unauthorized: true });
  for (const id of ['a', 'b', 'c', 'd']) run.check(id, { status: 'critical' });
  run.seconds(1_800);
  expect(run.take().length).toBeLessThan(20);
  run.answer = delivered;
  run.seconds(240);
  expect(run.take()).toHaveLength(4);
});

test('a mail that one recipient keeps deferring does not hold back the next one for the others', () => {
  const run = new Scenario({ receiver: 'ops' });
  run.answer = () => ({ kind: 'retry', reason: '452 mailbox full', accepted: ['oncall@example.com'] });
  run.disk('warning', 5);
  run.disk('critical', 40);
  expect(run.titles()).toContain('ops web: disk is critical');
});
