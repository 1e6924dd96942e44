import { expect, test } from 'vitest';
import { LeaderTasks, type LeaderTasksOptions } from '../../../server/leader/leader-tasks.ts';
import type { SoftState } from '../../../server/raft/core/ready.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

test('a new leader accepts no journal before it has compared the nodes', () => {
  const lastLeader = { moment: { wallMs: 0 } };
  const indexNotifier = { anyChange: {} };
  const consensus = { raftNode: { readBarrier: () => new Promise(() => {}) }, lastLeader, indexNotifier };
  const tasks = new LeaderTasks(
    {
      clock: new VirtualClock(),
      consensus,
      mayHaveLostEntries: () => false,
    } as unknown as LeaderTasksOptions,
    {},
  );
  tasks.onSoftState({ role: 'leader', leader: 's1', term: 2 } as SoftState);
  expect(() => tasks.liveness()).toThrow(expect.objectContaining({ code: 'NO_LEADER' }));
});
