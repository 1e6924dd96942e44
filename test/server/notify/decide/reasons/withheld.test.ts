/** A reason to withhold a notification lasts as long as it is true, and no longer. */
import { expect, test } from 'vitest';
import { acknowledge, silence } from '../../commands.ts';
import { Scenario } from '../../scenario.ts';

test.each([{ service: 'shop' }, { tag: 'blue' }])(
  'the silence %j still applies when the host is shut down',
  (match) => {
    const run = new Scenario();
    run.instance('a', 'passing', 'web', { tags: ['blue'] });
    run.write(silence('upgrade', match));
    run.instance('a', 'critical', 'web', { tags: ['blue'] });
    run.seconds(20);
    run.shutDown();
    run.seconds(120);
    expect(run.titles()).toEqual([]);
  },
);

test('an instance that is stopped in maintenance and then deregistered is not notified', () => {
  const run = new Scenario();
  run.instance('a', 'passing');
  run.check('_service_maintenance:a', { serviceId: 'a', status: 'critical', type: 'maintenance' });
  run.instance('a', 'critical');
  run.seconds(20);
  run.record({ kind: 'service.remove', service: 'a' });
  run.seconds(120);
  expect(run.titles()).toEqual([]);
});

test('a service is notified when each of its causes ends before the delay', () => {
  const run = new Scenario({ receiver: 'ops', delay: '5m' });
  run.instance('a', 'passing');
  run.disk('critical', 200);
  run.instance('a', 'critical');
  run.disk('passing', 110);
  expect(run.titles()).toEqual(['ops shop is down']);
});

test('a receiver that knows one failed instance is told when a failed node takes the last one', () => {
  const run = new Scenario({ receiver: 'ops', match: { service: 'shop' } });
  for (const node of ['web', 'other']) run.instance('a', 'passing', node);
  run.instance('a', 'critical');
  run.seconds(600);
  expect(run.titles()).toHaveLength(1);
  run.fsm.failed('other');
  run.seconds(5);
  expect(run.titles()).toEqual(['ops shop is down']);
});

test('rare critical moments of a lasting warning do not add up to the delay', () => {
  const run = new Scenario({ receiver: 'ops', match: { severity: 'critical' }, delay: '1m' });
  for (let round = 0; round < 5; round++) {
    run.disk('warning', 600);
    run.disk('critical', 20);
  }
  expect(run.titles()).toEqual([]);
  run.disk('warning', 10);
  run.disk('critical', 40);
  expect(run.titles()).toEqual(['ops disk on web is critical (flapping)']);
});

test('when an acknowledged warning turns critical, there is time to acknowledge it before it escalates', () => {
  const run = new Scenario({ receiver: 'ops', escalate_after: '1m', escalate_to: 'boss' });
  run.disk('warning', 10);
  run.write(acknowledge({ node: 'web', check: 'disk' }));
  run.seconds(600);
  run.titles();
  run.disk('critical', 55);
  expect(run.titles()).toEqual(['ops disk on web is critical']);
  run.restart();
  run.seconds(10);
  expect(run.titles()).toEqual(['boss disk on web is critical']);
});

test('a service that has just recovered is not notified when its instance is critical while it stops', () => {
  const run = new Scenario({ receiver: 'ops', delay: '30s' });
  run.instance('a', 'passing');
  run.disk('critical', 100);
  run.disk('passing', 10);
  run.titles();
  run.instance('a', 'critical');
  run.seconds(0.2);
  run.record({ kind: 'service.remove', service: 'a' });
  run.seconds(60);
  expect(run.titles()).toEqual([]);
});
