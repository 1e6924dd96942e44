import { expect, test } from 'vitest';
import {
  bucketOf,
  decodeBucketHashes,
  diffBuckets,
  digestOf,
  encodeBucketHashes,
  hashBuckets,
  inBuckets,
} from '../../../../../agent/gossip/core/push-pull/digest.ts';
import { LamportClock } from '../../../../../agent/gossip/core/serf/lamport.ts';
import { UserEvents } from '../../../../../agent/gossip/core/serf/user-events.ts';
import { setup } from '../harness.ts';

function table(names: readonly string[]) {
  const { addMember, core } = setup();
  for (const name of names) addMember(name);
  const events = new UserEvents({
    config: core.config,
    clock: new LamportClock(),
    counters: core.counters,
    onEvent: () => {},
  });
  const number = (name: string) => core.records.numberOf(name)!;
  return { core, events, number, sums: () => hashBuckets(core.members, core.serfMembers, events) };
}

const names = Array.from({ length: 50 }, (_, index) => `n${index}`);

test('equal member lists have equal digests in any order', () => {
  const one = table(names);
  const other = table([...names].reverse());
  expect(digestOf(other.sums())).toEqual(digestOf(one.sums()));
  expect(digestOf(one.sums())).toHaveLength(8);
});

test('each change of a member changes the digest and only its own bucket', () => {
  const { events, number, core, sums } = table(names);
  const changes: [string, () => void][] = [
    ['n1', () => core.members.setState(number('n1'), 'suspect', 1, 0)],
    ['n1', () => core.members.setState(number('n1'), 'dead', 2, 0)],
    ['n2', () => core.serfMembers.setLtime(number('n2'), 5)],
    ['n3', () => core.serfMembers.setStatus(number('n3'), 'left')],
  ];
  for (const [name, change] of changes) {
    const before = sums();
    change();
    const { buckets, events: eventsToo } = diffBuckets(before, sums());
    const selected = names.filter((other) => inBuckets(buckets, core.serfMembers.record(number(other))));
    expect(selected).toContain(name);
    expect(new Set(selected.map((other) => bucketOf(core.serfMembers.record(number(other))))).size).toBe(1);
    expect(eventsToo).toBe(false);
  }
  const before = sums();
  events.fire('deploy', new Uint8Array(0), false);
  expect(diffBuckets(before, sums()).events).toBe(true);
});

test('bucket hashes are decoded as they were encoded', () => {
  const sums = table(names).sums();
  expect(decodeBucketHashes(encodeBucketHashes(sums))).toEqual(sums);
  expect(decodeBucketHashes(new Uint8Array(12))).toBeUndefined();
});
