import { expect, test } from 'vitest';
import type { Member } from '../../../../agent/gossip/core/membership.ts';
import { localTags, serverAddressFromTags } from '../../../../agent/gossip/runtime/member-tags.ts';
import { encodeTags } from '../../../../proto/gossip/serf/tags.ts';
import { isReachable } from '../../../../proto/schema/member-report.ts';

const nodeId = '2b3907a7-c3a9-4fe3-a3a0-efccd427824d';

function member(tags: Readonly<Record<string, string>>, state: Member['state'] = 'alive'): Member {
  const address = { host: '10.0.0.7', port: 8301 };
  return { name: 'web-1', address, tags, state, incarnation: 1, sinceWallMs: 0, vsn: [1, 5, 2, 2, 5, 4] };
}

test('the tags look like those of a Consul client, not of a Consul server', () => {
  const tags = localTags({ nodeId, datacenter: 'dc1', server: { port: 8300, expect: 3 } });
  expect(tags).toMatchObject({ role: 'node', dc: 'dc1', segment: '', id: nodeId, vsn: '2', acls: '0' });
  expect(tags.build).toMatch(/^1\.8\.7:/);
  expect(tags.port).toBeUndefined();
});

test('a server has tags with its RPC address', () => {
  const tags = localTags({ nodeId, datacenter: 'dc1', server: { port: 8300, expect: 3 } });
  expect(serverAddressFromTags(member(tags))).toEqual({ rpc: { host: '10.0.0.7', port: 8300 }, expect: 3 });
});

test.each([
  ['a plain agent', localTags({ nodeId, datacenter: 'dc1', server: null })],
  ['a Consul server', { role: 'consul', port: '8300', dc: 'dc1' }],
  ['a port that is none', { rc_port: '0' }],
  ['a port that is not a number', { rc_port: 'rpc' }],
])('%s is no server of ours', (_, tags) => {
  expect(serverAddressFromTags(member(tags))).toBeNull();
});

test('an invalid bootstrap_expect counts as 0', () => {
  expect(serverAddressFromTags(member({ rc_port: '8300', rc_expect: '-1' }))?.expect).toBe(0);
});

test('the tags of a server fit into 512 bytes', () => {
  const tags = localTags({
    nodeId,
    datacenter: 'a-datacenter-with-a-long-name',
    server: { port: 65_535, expect: 7 },
  });
  expect(encodeTags(new Map(Object.entries(tags))).length).toBeLessThan(300);
});

test('a suspect member is reachable', () => {
  const states = ['alive', 'suspect', 'failed', 'leaving', 'left'] as const;
  expect(states.filter((state) => isReachable(member({}, state)))).toEqual(['alive', 'suspect']);
});
