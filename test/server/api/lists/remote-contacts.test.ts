import { expect, test } from 'vitest';
import type { ListedNode } from '../../../../proto/schema/lists.ts';
import { type AskServers, withContacts } from '../../../../server/api/lists/remote-contacts.ts';

const row = (Name: string, State: string, isRemote = true) =>
  ({ Name, State, ...(isRemote && { Remote: { ID: Name, Server: '', LastContact: '' } }) }) as ListedNode;

test('each remote host that is alive gets the newest contact of any server', async () => {
  const rows = [
    row('web', 'alive', false),
    row('dead', 'failed'),
    row('moved', 'alive'),
    row('new', 'alive'),
  ];
  const heard = { s1: { moved: 40_000, dead: 90_000, web: 1 }, s2: { moved: 2_000 }, s3: {} };
  const ask: AskServers = async (hosts) =>
    Object.entries<Record<string, number>>(heard).map(([server, byNode]) => ({
      server,
      agoMs: hosts.map(({ node }) => byNode[node]),
    }));
  const listed = await withContacts(rows, ask, Date.parse('2027-01-01T10:00:02Z'));
  expect(listed.map(({ Remote }) => Remote && [Remote.Server, Remote.LastContact])).toEqual([
    undefined,
    ['', ''],
    ['s2', '2027-01-01T10:00:00.000Z'],
    ['', ''],
  ]);
});
