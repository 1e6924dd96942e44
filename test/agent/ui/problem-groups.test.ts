import { expect, test } from 'vitest';
import { describeNodes, groupProblems } from '../../../agent/ui/data/problem-groups.ts';
import type { Problem } from '../../../agent/ui/data/problems.ts';

function failed(name: string, sinceMs: number, meta: Record<string, string>): Problem {
  const node = { name, address: '', meta, state: 'failed', sinceMs, checks: new Map(), services: [] };
  return { node, check: undefined, status: 'failed', sinceMs, output: '', expected: undefined };
}

test('an outage is one entry with the metadata that its nodes share; an older failure is not part of it', () => {
  const outage = Array.from({ length: 200 }, (_, at) =>
    failed(`host-${at}`, 86_400_000 - at * 5_000, { zone: 'b', rack: `r${at % 4}` }),
  );
  const groups = groupProblems([...outage, failed('old', 0, { zone: 'a' })]);
  expect(groups.map(({ problems }) => problems.length)).toEqual([200, 1]);
  expect(describeNodes(groups[0]!.problems)).toEqual(['All have zone=b']);
});
