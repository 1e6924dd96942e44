import { expect, test } from 'vitest';
import type { HealthEvent } from '../../../../agent/api/client/event-types.ts';
import { withMissedEvents } from '../../../../agent/api/client/follow-open.ts';
import { ReceivedProblems } from '../../../../agent/api/client/received-problems.ts';
import { acknowledge, silence } from '../commands.ts';
import { webhook } from '../receivers.ts';
import { Scenario } from '../scenario.ts';
import { CoreHarness } from './decider-harness.ts';

const gap = { From: 1, To: 1_000_000, Reason: 'restored' };

/**
 * `still`, `again` and `ended` fail in the backup, and `again` is acknowledged. Then `again` and `ended`
 * recover, `later` fails, and the servers return to the backup. `again` has failed once more by then, so its
 * agent has no difference to report.
 */
function restoredCluster() {
  const scenario = new Scenario();
  const set = (status: 'passing' | 'critical', ...checks: string[]) => {
    for (const check of checks) {
      scenario.check(check, { status, definition: { StartPeriodMs: 0 } });
      scenario.seconds(5);
    }
  };
  set('critical', 'still', 'again', 'ended');
  scenario.write(acknowledge({ node: 'web', check: 'again' }));
  scenario.seconds(200);
  const backup = scenario.fsm.fsm.copy();
  set('passing', 'again', 'ended');
  set('critical', 'later');
  scenario.write(acknowledge({ node: 'web', check: 'still' }));
  scenario.seconds(5);
  const sentBefore = scenario.sent.splice(0);
  scenario.fsm.fsm.replace(backup.state);
  scenario.restart();
  scenario.settle();
  scenario.write({ kind: 'events.skip', to: gap.To, reason: gap.Reason });
  scenario.seconds(20);
  const sync = () => {
    set('passing', 'ended');
    set('critical', 'later');
    scenario.hasComparedAll = true;
    scenario.seconds(20);
  };
  const told = () => scenario.sent.map(({ kind, alerts }) => `${kind} ${alerts[0]!.check}`).sort();
  return { scenario, set, sync, told, sentBefore };
}

test('the message about a restore lists what is open, and nothing else', () => {
  const { scenario, sync } = restoredCluster();
  sync();
  scenario.seconds(120);
  const { title, text } = scenario.render(scenario.sent.at(-1)!);
  expect(title).toBe('rollcall was restored to an earlier state');
  expect(text.match(/^- \w+/gm)!.sort()).toEqual(['- again', '- later', '- still']);
});

test('each problem that its agent confirms is notified once more, and no key repeats', () => {
  const { scenario, sync, told, sentBefore } = restoredCluster();
  expect(told()).toEqual([]);
  sync();
  const expected = ['firing again', 'firing later', 'firing still', 'resolved ended'];
  expect(told()).toEqual(expected);
  scenario.restart();
  scenario.seconds(600);
  scenario.restart();
  scenario.seconds(600);
  expect(told()).toEqual([...expected, 'restored still']);
  expect(scenario.sent.map((queued) => scenario.render(queued).title)).toContain(
    'ended on web has recovered',
  );
  const keys = [...sentBefore, ...scenario.sent].map((queued) => scenario.render(queued).key);
  expect(keys).toEqual([...new Set(keys)]);
});

test('problems that no agent confirms are notified after 90 s', () => {
  const { scenario, told } = restoredCluster();
  scenario.seconds(69);
  expect(told()).toEqual([]);
  scenario.seconds(2);
  expect(told()).toEqual(['firing again', 'firing ended', 'firing still']);
});

test.each(['alert.', 'problem.'])(
  'a script for %s* gets one end for each beginning, and no beginning of what has ended',
  async (prefix) => {
    const { scenario, set, sync } = restoredCluster();
    const take = () =>
      scenario.fsm.log.splice(0).filter(({ Kind }) => Kind.startsWith(prefix)) as HealthEvent[];
    async function* records() {
      yield* [...take(), { Gap: gap }];
      sync();
      set('passing', 'still', 'again', 'later');
      scenario.seconds(400);
      yield* take();
    }
    // When the gap arrives, the servers have confirmed no problem and have written no event.
    const client = { openProblems: async () => ({ events: [], after: gap.To, log: '' }), async *read() {} };
    const heard: HealthEvent[] = [];
    for await (const record of withMissedEvents(records(), {
      client,
      selection: {},
      received: new ReceivedProblems(),
    }))
      if ('Kind' in record) heard.push(record);
    const opened = heard.filter(({ Ref }) => Ref === 0);
    expect(
      opened
        .filter(({ Offset }) => Offset > gap.To)
        .map(({ Check }) => Check)
        .sort(),
    ).toEqual(['again', 'later', 'still']);
    expect(heard.flatMap(({ Ref }) => Ref || []).sort()).toEqual(opened.map(({ Offset }) => Offset).sort());
    expect(new Set(heard.map(({ Offset }) => Offset)).size).toBe(heard.length);
  },
);

test('neither an acknowledgement nor a check without a result opens a problem from the backup again', () => {
  const { scenario } = restoredCluster();
  scenario.fsm.log.length = 0;
  scenario.write(acknowledge({ node: 'web', check: 'still' }));
  for (const check of ['still', 'again', 'ended']) scenario.check(check, { status: 'pending' });
  scenario.hasComparedAll = true;
  scenario.seconds(20);
  expect(scenario.fsm.log.filter(({ Kind }) => Kind.endsWith('.opened'))).toEqual([]);
});

test('subscribers learn of a silence for a problem from the backup, although its host is shut down', () => {
  const { scenario } = restoredCluster();
  scenario.shutDown();
  scenario.seconds(120);
  const ofStill = () =>
    scenario.fsm.log.filter(({ Kind, Check }) => Kind === 'problem.opened' && Check === 'still');
  expect(ofStill()).toHaveLength(1);
  scenario.write(silence('work', { check: 'still' }));
  scenario.seconds(5);
  expect(ofStill().map(({ Suppressed }) => Suppressed)).toEqual(['', 'silence: upgrade (ann)']);
});

test('a message about a group does not list a member that may have recovered in the lost time', () => {
  const run = new CoreHarness({ receivers: [webhook('ops')], routes: [{ receiver: 'ops', group: 'check' }] });
  run.set('web', 'critical');
  run.pass(400_000);
  run.write({ kind: 'events.skip', to: gap.To, reason: gap.Reason });
  run.set('db', 'critical');
  run.pass(60_000);
  run.hasComparedAll = true;
  run.pass(400_000);
  const ofGroup = run.sent.filter(({ kind }) => kind !== 'restored');
  expect(ofGroup.map(({ alerts }) => alerts.map(({ node }) => node).sort())).toEqual([
    ['web'],
    ['db'],
    ['db', 'web'],
  ]);
});
