import { expect, test } from 'vitest';
import {
  encodeMeta,
  LocalNode,
  localProtocolVersions,
} from '../../../../../agent/gossip/core/members/local-node.ts';
import { MemberRecords } from '../../../../../agent/gossip/core/members/node-records.ts';

function make(host = '10.0.0.1') {
  const records = new MemberRecords({ defaultPort: 8301 });
  return new LocalNode({
    name: 'me',
    advertise: { host, port: 8302 },
    meta: encodeMeta({ id: 'x' }),
    records,
  });
}

test('the alive message has the fields and versions that stock agents expect', () => {
  const self = make();
  self.incarnation = 3;
  expect(self.aliveMessage()).toEqual({
    type: 'alive',
    node: 'me',
    incarnation: 3,
    addr: Uint8Array.of(10, 0, 0, 1),
    port: 8302,
    meta: encodeMeta({ id: 'x' }),
    vsn: localProtocolVersions,
  });
  expect(make('::1').aliveMessage().addr).toHaveLength(16);
});

test('new tags keep the member number', () => {
  const self = make();
  const { number } = self;
  self.setMeta(encodeMeta({ id: 'x', role: 'web' }));
  expect(self.number).toBe(number);
  expect(self.record.plainTags).toEqual({ id: 'x', role: 'web' });
});

test('tags that are too long are rejected with the name of the longest', () => {
  expect(() => encodeMeta({ id: 'x', notes: 'n'.repeat(600) })).toThrow('The longest tag is notes');
  expect(() => encodeMeta({ '': 'x' })).toThrow('a tag must have a name');
});
