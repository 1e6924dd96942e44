import { expect, test } from 'vitest';
import type { Member } from '../../../../agent/gossip/core/membership.ts';
import { localTags } from '../../../../agent/gossip/runtime/member-tags.ts';
import { knownServers, otherDatacenterReason } from '../../../../agent/link/servers/known-servers.ts';

function server(name: string, datacenter: string): Member {
  return {
    name,
    address: { host: '192.0.2.1', port: 8301 },
    tags: localTags({
      nodeId: name,
      datacenter,
      server: { port: 8300, expect: 1 },
    }),
    ...{ state: 'alive', incarnation: 1, sinceWallMs: 0, vsn: [] },
  };
}

test('an agent that joined servers of another datacenter says which', () => {
  const membership = { members: () => [server('s1', 'east')] };
  expect(knownServers(membership, 'dc1')).toEqual([]);
  expect(otherDatacenterReason(membership, 'dc1')).toBe(
    'server s1 is in datacenter "east" and this agent is in "dc1": set datacenter to the same name',
  );
  expect(otherDatacenterReason(membership, 'east')).toBe('');
});
