import { expect, test } from 'vitest';
import { describeNodes, groupProblems } from '../../../agent/ui/data/problem-groups.ts';
import { problem } from './problem.ts';

function failed(Node: string, sinceMs: number) {
  return problem({ Kind: 'node', Status: 'failed', Node, Since: new Date(sinceMs).toISOString() });
}

test('an outage is one entry with the metadata that its nodes share; an older failure is not part of it', () => {
  const outage = Array.from({ length: 200 }, (_, at) => failed(`host-${at}`, 86_400_000 - at * 5_000));
  const nodes = new Map(
    outage.map(({ Node }, at) => [Node, { meta: { zone: 'b', rack: `r${at % 4}` }, services: [] }]),
  );
  const groups = groupProblems([...outage, failed('old', 0)]);
  expect(groups.map(({ problems }) => problems.length)).toEqual([200, 1]);
  expect(describeNodes(groups[0]!.problems, nodes)).toEqual(['All have zone=b']);
});

test('the same failure on many nodes becomes one entry, also if the checks have different ids', () => {
  const http = [1, 2, 3, 4, 4].map((n, at) =>
    problem({ Node: `web-${n}`, CheckID: `task-${at}`, CheckName: 'http' }),
  );
  const groups = groupProblems([...http, problem({ CheckID: 'disk', CheckName: 'disk' })]);
  expect(groups.map(({ problems }) => problems.length)).toEqual([5, 1]);
  expect(groups[0]!.title).toBe('http on 4 nodes');
});
