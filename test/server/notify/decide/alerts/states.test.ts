import { expect, test } from 'vitest';
import { stateOf } from '../../../../../server/notify/decide/alerts/states.ts';
import { acknowledge } from '../../commands.ts';
import { Scenario } from '../../scenario.ts';

/** Returns the states of the alerts of `ops`, and the notifications since the last call. */
function step(run: Scenario): string {
  const states = [...run.fsm.fsm.state.notify.incidents.values()].flatMap(({ receiver, alerts }) =>
    receiver === 'ops' ? alerts.map(stateOf) : [],
  );
  const sent = run.sent.splice(0).map(({ receiver, number, kind }) => `${receiver} ${number} ${kind}`);
  return `${states.join()} | ${sent.join()}`;
}

test('the example of docs/internals/notifier.md', () => {
  const run = new Scenario({ receiver: 'ops', repeat: '10m', escalate_after: '15m', escalate_to: 'boss' });
  run.disk('critical', 2);
  expect(step(run)).toBe(' | ');
  run.seconds(1);
  expect(step(run)).toBe('firing | ops 1 firing');
  run.seconds(600);
  expect(step(run)).toBe('firing | ops 2 repeat');
  run.seconds(117);
  run.write(acknowledge({ node: 'web', check: 'disk' }));
  run.seconds(480);
  expect(step(run)).toBe('acknowledged | ops 3 acknowledged');
  run.disk('warning', 300);
  expect(step(run)).toBe('firing | ops 4 firing');
  run.disk('passing', 1);
  expect(step(run)).toBe(' | ops 5 resolved');
});

test('a flapping alert is recovered and flapping in turn, until it keeps failing', () => {
  const run = new Scenario();
  for (const status of ['critical', 'passing', 'critical', 'passing'] as const) run.disk(status, 10);
  step(run);
  run.disk('critical', 10);
  expect(step(run)).toBe('flapping | ops 1 flapping');
  run.disk('passing', 10);
  expect(step(run)).toBe('recovered | ');
  run.disk('critical', 59);
  expect(step(run)).toBe('flapping | ');
  run.seconds(2);
  expect(step(run)).toBe('firing | ops 2 firing');
});

test('in a group, an alert is worsened or improved until the next notification lists it', () => {
  const run = new Scenario({ receiver: 'ops', group: 'node' });
  run.disk('warning', 60);
  step(run);
  run.disk('critical', 1);
  expect(step(run)).toBe('worsened | ');
  run.seconds(60);
  expect(step(run)).toBe('firing | ops 2 firing');
  run.disk('warning', 10);
  expect(step(run)).toBe('improved | ');
  run.seconds(30);
  expect(step(run)).toBe('firing | ops 3 firing');
});

test('a warning in a group is replaced when it is told as critical by another route', () => {
  const run = new Scenario(
    { receiver: 'ops', match: { severity: 'critical' } },
    { receiver: 'ops', group: 'node' },
  );
  run.check('load', { status: 'warning', definition: { StartPeriodMs: 0 } });
  run.disk('warning', 60);
  step(run);
  run.disk('critical', 10);
  expect(step(run)).toBe('firing,replaced,firing | ops 1 firing');
});
