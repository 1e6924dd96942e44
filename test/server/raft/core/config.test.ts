import { expect, test } from 'vitest';
import { completeConfig } from '../../../../server/raft/core/config.ts';

test('the defaults are those in docs/internals/raft.md', () => {
  expect(completeConfig()).toEqual({
    electionTicks: 10,
    heartbeatTicks: 1,
    leaseTicks: 5,
    appendBytesMax: 1024 * 1024,
    inflightMax: 256,
    inflightBytesMax: 8 * 1024 * 1024,
    uncommittedBytesMax: 64 * 1024 * 1024,
    applyBytesMax: 4 * 1024 * 1024,
    readsMax: 100_000,
    snapshotTicks: 600,
  });
});

test('the lease is half the election timeout and cannot be longer', () => {
  expect(completeConfig({ electionTicks: 7 }).leaseTicks).toBe(3);
  expect(() => completeConfig({ electionTicks: 10, leaseTicks: 6 })).toThrow('at most half');
});

test.each([
  [{ electionTicks: 1 }, 'electionTicks is larger'],
  [{ heartbeatTicks: 0 }, 'heartbeatTicks is at least 1'],
  [{ inflightMax: 0 }, 'inflightMax is at least 1'],
  [{ appendBytesMax: 0.5 }, 'whole number'],
])('%j is rejected', (config, reason) => {
  expect(() => completeConfig(config)).toThrow(reason);
});
