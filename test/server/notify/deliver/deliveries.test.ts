import { expect, test } from 'vitest';
import { Deliveries } from '../../../../server/notify/deliver/deliveries.ts';
import { tablesFor } from '../../../../server/notify/records/receivers.ts';
import { RecordChanges } from '../../../../server/notify/records/records.ts';
import type { QueuedNotification } from '../../../../server/state/fsm/notify/notifications.ts';
import { emptyState } from '../../../../server/state/fsm/state.ts';
import { webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';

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

test.each(['disk', 'c99'])(
  'under the rate limit of ntfy, the critical check %s is the next message and the rest is combined',
  (id) => {
    const run = new Scenario({ receiver: 'ops' });
    run.traits = { isForPeople: true, waitingMax: 50 };
    run.restart();
    const accepted: QueuedNotification[] = [];
    let tokens = 0;
    run.answer = (queued) => {
      if (accepted.length >= tokens) return { kind: 'retry', reason: 'HTTP 429', rateLimited: true };
      accepted.push(queued);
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
    expect([...run.fsm.fsm.state.notify.queued]).toEqual([]);
  },
);

test('after each Raft command, a saved incident has either its notification or the summary that replaces it', () => {
  const run = new Scenario();
  run.disk('critical', 10);
  const first: QueuedNotification = { ...run.sent[0]!, severity: 'warning' };
  const now = { clusterMs: 0, wallMs: 0 };
  const traits = { refreshMs: null, refreshResolvedMs: 0, ungrouped: false, isForPeople: true };
  const options = {
    receivers: [{ ...traits, name: 'chat', waitingMax: 3 }],
    state: () => emptyState('log'),
    logId: 'log',
    random: () => 0,
  };
  const changes = new RecordChanges();
  const deliveries = new Deliveries(
    options,
    tablesFor(emptyState('log'), { ...options, defaults: [] }, changes, now),
    changes,
    now,
  );
  for (const id of ['a', 'b', 'c']) {
    // Two of these incidents do not fit into one command.
    changes.put('incidents', `chat/${id}`, { scope: 'x'.repeat(300_000) } as never);
    deliveries.add({ ...first, receiver: 'chat', incident: id, lane: id }, now);
  }
  deliveries.combine(now);
  const lanes = new Map<string, string | undefined>();
  const waiting = Array.from(changes.take(), ({ rows }) => {
    for (const [table, key, row] of rows) if (table === 'queued') lanes.set(key, row?.lane);
    return [...lanes.values()].filter((lane) => lane !== undefined);
  });
  expect(waiting).toEqual([['a'], ['a', 'b'], ['(summary)']]);
});

test('after HTTP 401 the whole receiver is probed minutes apart', () => {
  const run = new Scenario();
  run.answer = () => ({ kind: 'retry', reason: 'HTTP 401', unauthorized: true });
  for (const id of ['a', 'b', 'c', 'd']) run.check(id, { status: 'critical' });
  run.seconds(1_800);
  expect(run.take().length).toBeLessThan(25);
  run.answer = delivered;
  run.seconds(240);
  expect(run.take()).toHaveLength(4);
});

test('the pauses grow while a rate limit lasts', () => {
  const run = new Scenario();
  run.answer = () => ({ kind: 'retry', reason: 'HTTP 429', rateLimited: true });
  run.disk('critical', 600);
  expect(run.take().length).toBeLessThan(15);
  run.answer = delivered;
  run.seconds(240);
  expect(run.take()).toHaveLength(1);
});

test('a notification that a filter refuses does not hold back a new one for minutes', () => {
  const run = new Scenario();
  run.answer = ({ alerts }) =>
    alerts[0]!.check === 'disk' ? { kind: 'retry', reason: 'HTTP 403', unauthorized: true } : delivered();
  run.disk('critical', 1_800);
  while (run.take().length > 0) run.seconds(1);
  while (run.take().length === 0) run.seconds(1);
  run.check('load', { status: 'critical' });
  run.seconds(61);
  expect(run.titles()).toEqual(expect.arrayContaining(['ops load on web is critical']));
});

test('a mail that one recipient keeps deferring does not hold back the next one for the others', () => {
  const run = new Scenario({ receiver: 'ops' });
  run.answer = () => ({ kind: 'retry', reason: '452 mailbox full', accepted: ['oncall@example.com'] });
  run.disk('warning', 5);
  run.disk('critical', 40);
  expect(run.titles()).toContain('ops disk on web is critical');
});

test('a recovery that is not sent because its failure was rejected is listed with its own title', () => {
  const run = new Scenario();
  run.answer = () => ({ kind: 'rejected', reason: 'HTTP 400' });
  run.disk('critical', 20);
  run.disk('passing', 20);
  const recent = [...run.fsm.fsm.state.notify.recent.values()];
  expect(recent.find(({ kind }) => kind === 'resolved')?.title).toBe('disk on web has recovered after 20 s');
});
