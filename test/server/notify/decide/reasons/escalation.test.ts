import { expect, test } from 'vitest';
import { withLabels } from '../../../../../proto/schema/check-labels.ts';
import { acknowledge, silenceNodes } from '../../commands.ts';
import { Scenario } from '../../scenario.ts';

const definition = withLabels({ dependsOn: [{ node: 'db', service: '', check: 'tcp' }] });

/** The check `app` depends on the check `tcp` of another host. */
function started() {
  const run = new Scenario({ receiver: 'ops', escalate_after: '10m', escalate_to: 'boss' });
  const parent = (status, seconds) => {
    run.check('tcp', { status }, 'db');
    run.seconds(seconds);
  };
  const app = (status, seconds) => {
    run.check('app', { definition, status });
    run.seconds(seconds);
  };
  parent('passing', 0);
  app('passing', 600);
  const escalated = () => run.titles().filter((title) => title.startsWith('boss app'));
  return { run, parent, app, escalated };
}

test.each([false, true])(
  'a parent that fails for a moment every few minutes does not put off the escalation; silenced: %s',
  (isSilenced) => {
    const { run, parent, app, escalated } = started();
    if (isSilenced) run.write(silenceNodes('db'));
    app('critical', 240);
    for (const seconds of [240, 110]) {
      parent('critical', 1);
      parent('passing', seconds);
    }
    expect(escalated()).toEqual([]);
    parent('passing', 30);
    expect(escalated()).toHaveLength(1);
  },
);

test('an escalation that is due while the parent is down waits until the problem has had time to recover', () => {
  const { parent, app, escalated } = started();
  app('critical', 240);
  parent('critical', 900);
  parent('passing', 25);
  expect(escalated()).toEqual([]);
  parent('passing', 10);
  expect(escalated()).toHaveLength(1);
});

test('receivers that learn of the problem only after the parent has recovered get their whole time', () => {
  const { parent, app, escalated } = started();
  app('critical', 1);
  parent('critical', 900);
  parent('passing', 620);
  expect(escalated()).toEqual([]);
  parent('passing', 20);
  expect(escalated()).toHaveLength(1);
});

test.each([
  [
    'an acknowledgement',
    acknowledge({ node: 'web', check: 'app' }),
    { kind: 'notify.release', keys: ['web/app'], by: 'ann', token: '' },
  ],
  ['a silence', silenceNodes('web'), { kind: 'silence.remove', id: 'web' }],
])(
  'the time begins again after %s, and a parent that fails before or after it changes nothing',
  (_, begin, end) => {
    const { run, parent, app, escalated } = started();
    app('critical', 60);
    parent('critical', 1);
    run.write(begin);
    run.seconds(900);
    parent('passing', 40);
    run.write(end);
    run.seconds(120);
    parent('critical', 1);
    parent('passing', 440);
    expect(escalated()).toEqual([]);
    run.seconds(60);
    expect(escalated()).toHaveLength(1);
  },
);
