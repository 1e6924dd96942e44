/** The rules for remote hosts, including those that run Kubernetes nodes. */
import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { explain } from '../../../../server/notify/decide/explain.ts';
import { Scenario, settingsOf } from '../scenario.ts';

test('short failures behind a remote parent are told only when three of them add up to its verdict of 70 s', () => {
  const run = new Scenario();
  run.fleet.addHost('branch', { site: '' });
  const set = (status: 'passing' | 'critical', seconds: number) => {
    run.fleet.setCheck('web', 'vpn', status, { depends_on: [{ node: 'branch' }] });
    run.seconds(seconds);
  };
  set('passing', 90);
  const counts = [1, 2, 3].map(() => {
    set('critical', 30);
    set('passing', 90);
    return run.take().length;
  });
  expect(counts).toEqual([0, 0, 2]);
});

test('the recovery of a remote host waits 5 s for its journal, and lists the checks that failed meanwhile', () => {
  const run = new Scenario();
  run.fleet.addHost('branch', { site: '' });
  run.fleet.setCheck('branch', 'ups', 'passing');
  run.fleet.fail('branch');
  run.seconds(120);
  run.take();
  run.fleet.start('branch');
  run.seconds(2);
  for (const status of ['critical', 'passing'] as const) run.fleet.setCheck('branch', 'ups', status);
  run.seconds(2);
  expect(run.sent).toEqual([]);
  run.seconds(2);
  expect(run.sent.map(({ alerts }) => alerts[0]!.output)).toEqual([
    expect.stringContaining('Checks that failed and recovered meanwhile: branch (ups).'),
  ]);
});

test('Kubernetes nodes that fail within 12 s are one notification, and explain knows that wait', () => {
  const run = new Scenario();
  for (const node of ['worker-1', 'worker-2']) run.fleet.addHost(node, { site: '', isNode: true });
  const config = notifyConfigOf(settingsOf());
  const { Receivers } = explain(run.fsm.fsm.state, config, { node: 'worker-1', check: '' }, run.fsm.wallMs);
  expect(Receivers).toMatchObject([{ AfterMs: 12_000 }]);
  run.fleet.fail('worker-1');
  run.seconds(10);
  run.fleet.fail('worker-2');
  run.seconds(1);
  expect(run.take()).toEqual([]);
  run.seconds(1);
  expect(run.take()).toEqual(['ops firing 1: worker-1 worker-2 (2)']);
});
