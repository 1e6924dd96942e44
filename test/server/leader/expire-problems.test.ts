import { expect, test, vi } from 'vitest';
import { deadlinesPerCommandMax, dueCommand } from '../../../server/fsm/problems/deadlines.ts';
import { isProblemEventDue } from '../../../server/fsm/problems/events.ts';
import { allRows } from '../../../server/fsm/problems/state.ts';
import { expireProblems } from '../../../server/leader/expire-problems.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { ProblemsHarness } from '../fsm/problems/harness.ts';

/** A cluster in which this many checks were registered as critical just now, so they are in their start period. */
function withFailingChecks(count: number): ProblemsHarness {
  const cluster = new ProblemsHarness();
  for (let node = 0; node < count / 10; node++) {
    for (let check = 0; check < 10; check++)
      cluster.addCheck(`node-${node}`, `check-${check}`, { status: 'critical' });
  }
  return cluster;
}

test('when many start periods end together, one run opens all problems in commands of a limited size', async () => {
  const cluster = withFailingChecks(2 * deadlinesPerCommandMax + 50);
  cluster.clusterMs += 60_000;
  cluster.newEvents();
  const clock = new VirtualClock();
  const stop = new AbortController();
  const opened: number[] = [];
  const leader = {
    clock,
    state: () => cluster.fsm.state,
    clusterMs: () => cluster.clusterMs,
    propose: async (body: Parameters<typeof cluster.apply>[0]) => {
      const before = cluster.fsm.state.countedProblems.size;
      cluster.apply(body);
      opened.push(cluster.fsm.state.countedProblems.size - before);
    },
  };
  void expireProblems(leader, stop.signal);
  await clock.settleFor(5_500);
  stop.abort();
  expect(opened).toEqual([deadlinesPerCommandMax, deadlinesPerCommandMax, 50]);
});

test('a server that has loaded a snapshot opens and ends the same problems in each command', () => {
  const [leader, follower] = [false, true].map((loadsSnapshots) => {
    const cluster = withFailingChecks(deadlinesPerCommandMax + 50);
    const nodes = cluster.fsm.state.catalog.names().toReversed();
    const expireAfter = (delayMs: number) => {
      cluster.clusterMs += delayMs;
      return [0, 1].map(() => {
        // Only the leader asks whether an event is due, which changes its index.
        if (loadsSnapshots) cluster.loadOwnSnapshot();
        else isProblemEventDue(cluster.fsm.state, cluster, []);
        cluster.log.length = 0;
        cluster.apply({ kind: 'problems.expire', v: 1 });
        return cluster.log.map(({ Kind, Node, Check }) => `${Kind} ${Node}/${Check}`);
      });
    };
    // A changed problem moves to the end of the indexes, but keeps its place in a snapshot.
    for (const node of nodes) cluster.set(node, 'check-0', 'warning');
    const opened = expireAfter(60_000);
    for (const node of nodes) {
      for (let check = 0; check < 10; check++)
        cluster.send(node, { kind: 'check.remove', check: `check-${check}` });
    }
    return [...opened, ...expireAfter(30_000)];
  });
  expect(leader!.map(({ length }) => length)).toEqual([
    deadlinesPerCommandMax,
    50,
    deadlinesPerCommandMax,
    50,
  ]);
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
  expect(isProblemEventDue(state, cluster, [])).toBe(false);
  expect(read).not.toHaveBeenCalled();
  expect(isProblemEventDue(state, { ...cluster, clusterMs: cluster.clusterMs + 60_000 }, [])).toBe(true);
  expect(read).toHaveBeenCalled();
});
