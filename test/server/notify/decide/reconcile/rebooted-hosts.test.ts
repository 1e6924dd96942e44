/** A service whose instance is out of DNS after a reboot, because its check has not passed yet. */
import { expect, test } from 'vitest';
import type { OwnCheck } from '../../../../../proto/schema/catalog.ts';
import { Teams } from '../../teams.ts';

function report(run: Teams, status: OwnCheck['status'], seconds: number, output = 'a text'): string[] {
  run.fleet.addService('w1', 'shop');
  run.check('port', { serviceId: 'shop', status, output }, 'w1');
  run.seconds(seconds);
  return run.firstLines();
}

function started(): Teams {
  const run = new Teams();
  run.fleet.addHost('w1');
  report(run, 'passing', 100);
  return run;
}

function reboot(run: Teams): void {
  run.shutDown('w1');
  run.seconds(20);
  run.fleet.start('w1');
}

test('three reboots tell nobody, even if the check is pending for longer than its start period', () => {
  const run = started();
  for (let count = 0; count < 3; count++) {
    reboot(run);
    expect([...report(run, 'pending', 110), ...report(run, 'passing', 10)]).toEqual([]);
  }
});

test('a check that does not pass after the reboot is one message', () => {
  const run = started();
  reboot(run);
  report(run, 'pending', 110);
  expect(report(run, 'critical', 60)).toEqual(['ops: shop on w1 is down: a text']);
});

test('a new check without a result is still told after its start period', () => {
  const run = started();
  reboot(run);
  expect(report(run, 'pending', 110, '')).toEqual(['ops: shop is down']);
});

test('a warning stays the same problem', () => {
  const run = started();
  expect(report(run, 'warning', 1_000)).toHaveLength(1);
  reboot(run);
  expect([...report(run, 'pending', 90), ...report(run, 'warning', 1_000)]).toEqual([]);
  expect(report(run, 'passing', 1_000)).toEqual([expect.stringContaining('recovered')]);
});

test('a service that has lost all its hosts recovers only when a check has passed', () => {
  const run = started();
  run.fleet.addHost('w2');
  run.fleet.addService('w2', 'shop');
  for (const host of ['w1', 'w2']) run.shutDown(host);
  run.seconds(90);
  expect(run.firstLines()).toEqual(['ops: shop is down']);
  run.fleet.start('w1');
  run.check('port', { serviceId: 'shop', status: 'pending', output: 'a text' }, 'w1');
  expect(report(run, 'pending', 90)).toEqual([]);
  expect(report(run, 'passing', 10)).toEqual([expect.stringContaining('shop has recovered')]);
});
