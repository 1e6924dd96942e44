import { expect, test } from 'vitest';
import { OrphanReaper } from '../../../checks/script/orphan-reaper.ts';
import type { ScriptProcess } from '../../../proto/runtime/check-host.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

/** A host with a process table that the test fills. */
class FakeHost {
  readonly clock = new VirtualClock();
  processes: ScriptProcess[] = [];
  readonly reported: string[] = [];
  readonly unkillable = new Set<number>();
  readonly groupCalls: string[] = [];
  readonly reaper = new OrphanReaper({
    processes: {
      find: async () => [...this.processes],
      kill: ({ pid }) => {
        if (this.unkillable.has(pid)) return false;
        this.processes = this.processes.filter((process) => process.pid !== pid);
        return true;
      },
    },
    group: {
      enter: async () => this.groupCalls.push('enter') > 0,
      members: async () => new Set(),
      leave: async () => void this.groupCalls.push('leave'),
    },
    clock: this.clock,
    random: new SeededRandom('orphans'),
    owner: 'node-1',
    onUnmarkedOrphan: ({ pid }, killed) => this.reported.push(`${pid} ${killed ? 'killed' : 'not killed'}`),
  });

  /** `run` null: the process has removed the variable and was found in the control group. */
  add(pid: number, run: string | null): void {
    this.processes.push({ pid, startTicks: pid, parentPid: 1, name: 'x', argv: ['x'], run });
  }

  pids(): number[] {
    return this.processes.map(({ pid }) => pid);
  }
}

test('the agent enters its control group before the first run and leaves it at the end', async () => {
  const { reaper, groupCalls } = new FakeHost();
  const run = await reaper.startRun();
  expect(groupCalls).toEqual(['enter']);
  await reaper.endRun(run, false);
  await reaper.stop();
  expect(groupCalls).toEqual(['enter', 'leave']);
});

test('a process that a run left behind is killed when that run is over, not earlier', async () => {
  const host = new FakeHost();
  const { reaper } = host;
  const [first, second] = [await reaper.startRun(), await reaper.startRun()];
  host.add(11, first);
  host.add(12, second);
  await reaper.endRun(first, true);
  expect(host.pids()).toEqual([12]);
  expect(reaper.killed).toBe(1);
  expect(host.reported).toEqual([]);
});

test('a run that starts no daemons causes a scan only if a process waits for the end of that run', async () => {
  const host = new FakeHost();
  const { reaper, clock } = host;
  host.add(11, null);
  await reaper.endRun(await reaper.startRun(), false, false);
  await clock.settleFor(10_000);
  expect(host.pids()).toEqual([11]);

  const run = await reaper.startRun();
  await reaper.killOrphans();
  expect(host.pids()).toEqual([11]);
  await reaper.endRun(run, false, false);
  await clock.settleFor(10_000);
  expect(host.pids()).toEqual([]);
});

test('a process without the variable is killed and reported when all runs that may have started it are over', async () => {
  const host = new FakeHost();
  const { reaper } = host;
  const [first, second] = [await reaper.startRun(), await reaper.startRun()];
  host.add(11, null);
  await reaper.endRun(first, true);
  expect(host.pids()).toEqual([11]);
  const later = await reaper.startRun();
  await reaper.endRun(second, true);
  expect(host.pids()).toEqual([]);
  expect(host.reported).toEqual(['11 killed']);
  expect(reaper.killed).toBe(1);
  await reaper.endRun(later, false);
});

test('orphans are killed within 10 seconds of the end of a run', async () => {
  const host = new FakeHost();
  const { reaper } = host;
  const [first, second] = [await reaper.startRun(), await reaper.startRun()];
  host.add(11, null);
  await reaper.endRun(first, true);
  await reaper.endRun(second, false);
  await host.clock.settleFor(10_000);
  expect(host.pids()).toEqual([]);
});

test('a script that leaves a process behind with every run is reported once', async () => {
  const host = new FakeHost();
  for (const pid of [11, 12, 13]) {
    const run = await host.reaper.startRun();
    host.add(pid, null);
    await host.reaper.endRun(run, true);
  }
  expect(host.reported).toEqual(['11 killed']);
  expect(host.reaper.killed).toBe(3);
});

test('processes from before a restart of the agent are killed', async () => {
  const host = new FakeHost();
  host.add(11, null);
  host.add(12, 'node-1:before:7');
  await host.reaper.killOrphans();
  expect(host.pids()).toEqual([]);
});

test('a process that cannot be killed is reported once and not counted', async () => {
  const host = new FakeHost();
  host.add(11, null);
  host.unkillable.add(11);
  await host.reaper.killOrphans();
  await host.reaper.killOrphans();
  expect(host.reported).toEqual(['11 not killed']);
  expect(host.reaper.killed).toBe(0);
});
