import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import { parseAppliedDefinition, type Target } from '../../../../proto/schema/definitions/applied.ts';
import { type AvailableAgent, planMoves } from '../../../../server/leader/targets/assign.ts';

function targetsOf(count: number, more: object = {}): Target[] {
  const parsed = parseAppliedDefinition('targets', {
    name: 't',
    checks: [{ id: 'c', tcp: 'h:1', interval: '1m' }],
    ...more,
  });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return Array.from({ length: count }, (_, n) => ({ ...parsed.definition, name: `t${n}` }));
}

function agent(name: string, row: Partial<NodeRow> = {}, isSettled = true): AvailableAgent {
  return { row: { name, meta: {}, ...row } as NodeRow, isSettled };
}

const agentsOf = (count: number) => Array.from({ length: count }, (_, n) => agent(`a${n}`));

/** Plans until nothing moves, as the leader does. Returns how often an agent got a target. */
function settle(
  assigned: Map<string, readonly string[]>,
  targets: readonly Target[],
  agents: readonly AvailableAgent[],
  refusing: ReadonlySet<string> = new Set(),
): number {
  let starts = 0;
  for (let rounds = 0; rounds < 20; rounds++) {
    const now = targets.map((target) => ({
      target,
      agents: assigned.get(target.name) ?? [],
      mayMove: true,
      refusing,
    }));
    const moves = runAtOnce(planMoves(now, agents, () => false));
    if (moves.length === 0) return starts;
    for (const [name, next] of moves) {
      starts += next.filter((node) => !assigned.get(name)?.includes(node)).length;
      assigned.set(name, next);
    }
  }
  throw new Error('the moves do not end');
}

function loadsOf(
  assigned: ReadonlyMap<string, readonly string[]>,
  agents: readonly AvailableAgent[],
): number[] {
  return agents.map(({ row }) => [...assigned.values()].filter((nodes) => nodes.includes(row.name)).length);
}

test('targets are spread evenly, and only those of a lost agent move', () => {
  const [assigned, targets, agents] = [new Map(), targetsOf(300), agentsOf(10)];
  expect(settle(assigned, targets, agents)).toBe(900);
  expect(loadsOf(assigned, agents)).toEqual(Array(10).fill(90));
  expect(settle(assigned, targets, agents.slice(1))).toBeLessThanOrEqual(90 + 9);
  expect(loadsOf(assigned, agents)).toEqual([0, ...Array(9).fill(100)]);
});

test('a new agent gets its share once it has settled, and no other targets move', () => {
  const [assigned, targets, agents] = [new Map(), targetsOf(300), agentsOf(10)];
  settle(assigned, targets, agents.slice(1));
  expect(settle(assigned, targets, [agent('a0', {}, false), ...agents.slice(1)])).toBe(0);
  expect(settle(assigned, targets, agents)).toBeLessThanOrEqual(90 + 9);
  expect(loadsOf(assigned, agents)).toEqual(Array(10).fill(90));
});

test('spread comes before the load, and is repaired when a zone returns', () => {
  const [assigned, targets] = [
    new Map<string, readonly string[]>(),
    targetsOf(20, { from: { spread: 'zone' } }),
  ];
  const agents = ['a1', 'a2', 'a3', 'a4', 'b1', 'c1'].map((name) =>
    agent(name, { meta: { zone: name[0]! } }),
  );
  const zones = () =>
    new Set(
      [...assigned.values()].map((nodes) =>
        nodes
          .map(([zone]) => zone)
          .sort()
          .join(''),
      ),
    );
  settle(assigned, targets, agents.slice(0, -1));
  expect(zones()).toEqual(new Set(['aab']));
  settle(assigned, targets, agents);
  expect(zones()).toEqual(new Set(['abc']));
});

test('only selected agents that allow all checks get a target', () => {
  const from = { select: { node: '!db-*' } };
  const targets = targetsOf(1, { from, checks: [{ id: 'c', args: ['/bin/true'], interval: '1m' }] });
  const allowing = (enabled: boolean) => ({ settings: { appliedChecks: { enabled, allow: ['programs'] } } });
  const assigned = new Map();
  settle(assigned, targets, [
    agent('default'),
    agent('db-1', allowing(true)),
    agent('off', allowing(false)),
    agent('on', allowing(true)),
  ]);
  expect(assigned.get('t0')).toEqual(['on']);
});

test('an agent that refuses a target is replaced while there are others, and stays if there are none', () => {
  const [assigned, targets, agents] = [new Map([['t0', ['a0', 'a1', 'a2']]]), targetsOf(1), agentsOf(5)];
  settle(assigned, targets, agents, new Set(['a0', 'a1']));
  expect(assigned.get('t0')!.toSorted()).toEqual(['a2', 'a3', 'a4']);
  expect(settle(assigned, targets, agents, new Set(['a0', 'a1', 'a2', 'a3', 'a4']))).toBe(0);
});
