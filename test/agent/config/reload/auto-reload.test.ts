import { expect, test } from 'vitest';
import { AutoReload } from '../../../../agent/config/reload/auto-reload.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';

function setUp() {
  const clock = new VirtualClock();
  const files = { signature: 'one', reads: 0, changes: 0 };
  const autoReload = new AutoReload({
    clock,
    signature: async () => {
      files.reads++;
      return files.signature;
    },
    onChange: () => {
      files.changes++;
    },
  });
  return { clock, autoReload, files };
}

test('a change is reported once, after two equal polls', async () => {
  const { clock, autoReload, files } = setUp();
  autoReload.set(true);
  await clock.settleFor(10_000);
  expect(files.changes).toBe(0);
  files.signature = 'half';
  await clock.settleFor(2_000);
  files.signature = 'two';
  await clock.settleFor(2_000);
  expect(files.changes).toBe(0);
  await clock.settleFor(2_000);
  expect(files.changes).toBe(1);
  await clock.settleFor(60_000);
  expect(files.changes).toBe(1);
});

test('changes made while auto-reload is off are not reported', async () => {
  const { clock, autoReload, files } = setUp();
  autoReload.set(true);
  await clock.settleFor(4_000);
  autoReload.set(false);
  const { reads } = files;
  files.signature = 'two';
  await clock.settleFor(60_000);
  expect(files.reads).toBe(reads);
  autoReload.set(true);
  autoReload.set(true);
  await clock.settleFor(60_000);
  expect(files.changes).toBe(0);
  expect(files.reads - reads).toBe(31);
  autoReload.stop();
});
