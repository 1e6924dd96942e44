import { expect, test } from 'vitest';
import { withNodeIn } from '../../../proto/status-page/published-nodes.ts';

test.each([
  ['b', 'Jobs', 'New', 'Web: a; Jobs: New c'],
  ['b', 'jobs', '', 'Web: a; Jobs: Old c'],
  ['b', 'Web', '', 'Web: a Old; Jobs: c'],
  ['a', 'Other', '', 'Jobs: Old c; Other: a'],
  ['d', 'web', '', 'Web: a d; Jobs: Old c'],
])('%s under %s with the name %j gives %s', (node, heading, name, expected) => {
  const groups = [
    { name: 'Web', services: [{ node: 'a' }] },
    { name: 'Jobs', services: [{ node: 'b', name: 'Old' }, { node: 'c' }] },
  ];
  const shown = withNodeIn(groups, node, heading, name).map(
    (group) => `${group.name}: ${group.services.map((entry) => entry.name ?? entry.node).join(' ')}`,
  );
  expect(shown.join('; ')).toBe(expected);
});
