import { expect, test } from 'vitest';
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
