import { expect, test, vi } from 'vitest';
import { expireProblems } from '../../../server/leader/expire-problems.ts';
import { deadlinesPerCommandMax, dueCommand } from '../../../server/state/fsm/problems/deadlines.ts';
import { allRows } from '../../../server/state/fsm/problems/state.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { ProblemsHarness } from '../state/fsm/problems/harness.ts';

/**
 * A cluster in which this many checks were registered as critical just now, so they are in their start
 * period.
 */
function withFailingChecks(count: number): ProblemsHarness {
  const cluster = new ProblemsHarness();
  for (let node = 0; node < count / 10; node++) {
    for (let check = 0; check < 10; check++)
      cluster.addCheck(`node-${node}`, `check-${check}`, { status: 'critical' });
  }
  return cluster;
}

/** Removes all checks, and lets the 30 s pass after which their problems end. */
function removeChecks(cluster: ProblemsHarness): void {
  // A changed problem moves to the end of the indexes, but keeps its place in a snapshot.
  for (const { node, check } of cluster.open().toReversed())
    cluster.send(node, { kind: 'check.remove', check });
  cluster.clusterMs += 30_000;
}

test('when many deadlines pass together, one run ends all problems in commands of a limited size', async () => {
  const cluster = withFailingChecks(2 * deadlinesPerCommandMax + 50);
  removeChecks(cluster);
  const clock = new VirtualClock();
  const stop = new AbortController();
  const ended: number[] = [];
  const leader = {
    clock,
    state: () => cluster.fsm.state,
    onChange: () => () => {},
    clusterMs: () => cluster.clusterMs,
    propose: async (body: Parameters<typeof cluster.apply>[0]) => {
      const before = cluster.open().length;
      cluster.apply(body);
      ended.push(before - cluster.open().length);
    },
  };
  void expireProblems(leader, stop.signal);
  await clock.settleFor(5_500);
  stop.abort();
  expect(ended).toEqual([deadlinesPerCommandMax, deadlinesPerCommandMax, 50]);
});

test('a server that has loaded a snapshot ends the same problems in each command', () => {
  const [leader, follower] = [false, true].map((loadsSnapshots) => {
    const cluster = withFailingChecks(deadlinesPerCommandMax + 50);
    removeChecks(cluster);
    if (loadsSnapshots) cluster.loadOwnSnapshot();
    cluster.apply({ kind: 'problems.expire' });
    return cluster.open().map(({ key }) => key);
  });
  expect(leader).toHaveLength(50);
  expect(follower).toEqual(leader);
});

test('while no deadline has passed, the leader reads no stored problem, whether starting, open or ended', () => {
  const cluster = withFailingChecks(100);
  cluster.wait(62);
  for (let node = 0; node < 10; node++) {
    cluster.set(`node-${node}`, 'check-0', 'passing');
    cluster.addCheck(`node-${node}`, 'new', { status: 'critical' });
  }
  const { state } = cluster.fsm;
  const read = vi.fn((value: unknown) => value);
  for (const row of allRows(state)) {
    for (const [key, value] of Object.entries(row))
      Object.defineProperty(row, key, { get: () => read(value) });
  }
  expect(dueCommand(state, cluster)).toBeNull();
  expect(read).not.toHaveBeenCalled();
  expect(dueCommand(state, { clusterMs: cluster.clusterMs + 700_000 })).not.toBeNull();
  expect(read).toHaveBeenCalled();
});
