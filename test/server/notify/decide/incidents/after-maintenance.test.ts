import { expect, test } from 'vitest';
import { builtInChecks } from '../../../../../proto/schema/built-in-checks.ts';
import { Teams, target } from '../../teams.ts';

test('what still fails after maintenance names it, and calls no parent down that was only in maintenance', () => {
  const run = new Teams([target('blog', { depends_on: [{ node: 'web' }] })]);
  run.fleet.setMaintenance('web', true);
  run.turn('blog', 'critical', 0);
  run.check('backup', { status: 'critical', definition: { AffectsDiscovery: false } });
  run.seconds(120);
  run.fleet.setMaintenance('web', false);
  run.seconds(120);
  const messages = run.messages();
  expect(messages).toEqual([
    expect.stringContaining('Still failing after maintenance: upgrade'),
    expect.stringContaining('Still failing after maintenance: node web'),
  ]);
  expect(messages.join()).not.toContain('down too');
});

test('maintenance without a reason adds no default sentence to the message', () => {
  const run = new Teams([]);
  run.fleet.setMaintenance('web', true, '', builtInChecks.nodeMaintenance.notes);
  run.check('backup', { status: 'critical', definition: { AffectsDiscovery: false } });
  run.seconds(120);
  run.fleet.setMaintenance('web', false);
  run.seconds(120);
  expect(run.messages()).toEqual([expect.stringMatching(/Still failing after maintenance(?!:)/)]);
});

test('what the maintenance of a host holds back is listed as in maintenance, until that ends', () => {
  const run = new Teams([target('blog', { depends_on: [{ node: 'web' }] })]);
  run.fleet.setMaintenance('web', true);
  run.turn('blog', 'critical', 120);
  expect(run.listed('port')).toMatchObject({ isExpected: true, withheld: { reason: 'maintenance' } });
  run.fleet.setMaintenance('web', false);
  run.seconds(120);
  expect(run.listed('port')).toMatchObject({ isExpected: false, notified: ['ops'] });
});

test.each([true, false])(
  'force-leave is advised only if maintenance has no end (with an end: %s)',
  (hasEnd) => {
    const run = new Teams([target('blog', { depends_on: [{ node: 'web' }] })]);
    const plan = { node: 'web', reason: 'patch day', by: 'ann', untilWallMs: run.fsm.wallMs + 600_000 };
    if (hasEnd) run.write({ kind: 'maintenance.setPlanned', nodes: [plan] });
    else run.fleet.setMaintenance('web', true);
    run.shutDown();
    run.turn('blog', 'critical', 60);
    const { text } = run.listed('port').withheld!;
    expect(text).toContain('there is maintenance on node web');
    expect(text.includes('force-leave')).toBe(!hasEnd);
  },
);
