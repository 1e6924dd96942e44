import { expect, test } from 'vitest';
import { groupsIn } from '../../../agent/ui/text/groups.ts';

test('groups with a problem come first, then the others by name, and then the rows without a group', () => {
  const rows = [
    { Status: 'critical', group: 'Shop' },
    { Status: 'warning', group: 'Mail' },
    { Status: 'maintenance', group: 'Rack 10' },
    { Status: 'passing' },
    { Status: 'passing', group: 'Rack 2' },
    { Status: 'passing', group: 'Shop' },
  ];
  const groups = groupsIn(rows, ({ group }) => group).map(([name, members]) => `${name}: ${members.length}`);
  expect(groups).toEqual(['Shop: 2', 'Mail: 1', 'Rack 2: 1', 'Rack 10: 1', ': 1']);
});
