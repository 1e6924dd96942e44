import { expect, test } from 'vitest';
import { ExpectedError } from '../../../proto/errors.ts';
import { startTask } from '../../../proto/runtime/tasks/tasks.ts';
import type { RetentionLimits } from '../../../server/leader/context.ts';
import { trimEvents } from '../../../server/leader/retention.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import type { EventCount } from '../../../server/state/fsm/core-state.ts';
import type { State } from '../../../server/state/fsm/state.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { TestCluster, until } from '../cluster.ts';

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;

/** A log whose event n was written on day n − 1. */
function run(
  { first, last }: { first: number; last: number },
  limits: Partial<RetentionLimits>,
  days: number,
) {
  const clock = new VirtualClock();
  const proposed: CommandBody[] = [];
  const hours = Array.from({ length: last }, (_, day) => ({ offset: day + 1, clusterMs: day * dayMs }));
  const events: EventCount = { logId: 'log', first, last, gaps: [], wallMs: 0, hours };
  const propose = async (body: CommandBody) => {
    proposed.push(body);
    throw new ExpectedError('NOT_LEADER');
  };
  const clusterMs = () => clock.nowMs();
  const leader = { clock, clusterMs, retention: limits, state: () => ({ events }) as State, propose };
  const lead = () => startTask((signal) => trimEvents(leader, signal));
  return { clock, lead, proposed, start: () => clock.settleFor(days * dayMs) };
}

test('the oldest events are trimmed when there are too many', async () => {
  const full = run({ first: 1, last: 1_010 }, { eventsMax: 1_000, ageMs: 1e15 }, 0);
  full.lead();
  await full.clock.settleFor(minuteMs);
  expect(full.proposed).toEqual([]);
  const over = run({ first: 1, last: 1_011 }, { eventsMax: 1_000, ageMs: 1e15 }, 0);
  over.lead();
  await over.clock.settleFor(minuteMs);
  expect(over.proposed).toEqual([{ kind: 'events.trim', firstKept: 12 }]);
});

test('old events are trimmed', async () => {
  const { lead, proposed, start, clock } = run({ first: 1, last: 50 }, { ageMs: 30 * dayMs }, 40);
  await start();
  lead();
  await clock.settleFor(minuteMs);
  expect(proposed).toEqual([{ kind: 'events.trim', firstKept: 11 }]);
});

test('a clock that is a year ahead deletes no events, neither after a step nor after a start', async () => {
  const cluster = new TestCluster('retention');
  const server = await cluster.grow(1);
  const restart = async () => {
    await server.stop();
    await server.start();
    cluster.updateGossip();
    await cluster.leader();
  };
  /** Moves the cluster time forward, and restarts the server, whose election is an event. */
  const runFor = async (ms: number) => {
    const { fsm, raftNode } = server.consensus;
    Object.assign(fsm.state, { clusterMs: raftNode.clusterMs + ms });
    await until(
      cluster,
      raftNode.propose({ kind: 'cursor.remove', name: 'none' }).catch(() => {}),
    );
    await cluster.settle(11_000);
    await restart();
  };
  const firstKept = async () => {
    await cluster.settle(minuteMs + 5_000);
    return server.consensus.fsm.state.events.first;
  };
  await runFor(dayMs);
  server.wallOffsetMs += 365 * dayMs;
  expect(await firstKept()).toBe(1);
  await server.stop();
  server.wallOffsetMs += 365 * dayMs;
  await server.start();
  expect(await firstKept()).toBe(1);
  await runFor(31 * dayMs);
  expect(await firstKept()).toBeGreaterThan(1);
});

test('a server that is no longer leader trims nothing', async () => {
  const { lead, proposed, start } = run({ first: 1, last: 5_000 }, { eventsMax: 10 }, 1);
  const stop = lead();
  await stop();
  await start();
  expect(proposed).toEqual([]);
});
