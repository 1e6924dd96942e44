import { expect, test } from 'vitest';
import { MemberRecords } from '../../../../../agent/gossip/core/members/node-records.ts';
import { aliveOf } from '../harness.ts';

test('equal announcements share one record', () => {
  const records = new MemberRecords({ defaultPort: 8301 });
  const first = records.intern(aliveOf('web'))!;
  expect(records.intern(aliveOf('web'))).toBe(first);
  const moved = records.intern(aliveOf('web', { host: 99 }))!;
  expect(moved).not.toBe(first);
  expect(moved.number).toBe(first.number);
  expect(moved.sameAddress(first)).toBe(false);
  expect(records.numberOf('web')).toBe(first.number);
});

test('a record copies the bytes of the packet', () => {
  const records = new MemberRecords({ defaultPort: 8301 });
  const alive = aliveOf('web', { tags: { id: 'x' } });
  const record = records.intern(alive)!;
  alive.meta.fill(0);
  expect(record.id).toBe('x');
  expect(record.plainTags).toEqual({ id: 'x' });
});

test('port 0 becomes the default port', () => {
  const records = new MemberRecords({ defaultPort: 7946 });
  expect(records.intern({ ...aliveOf('old'), port: 0 })?.endpoint.port).toBe(7946);
});

test('an address of a wrong length gets no record', () => {
  const records = new MemberRecords({ defaultPort: 1 });
  expect(records.intern({ ...aliveOf('odd'), addr: new Uint8Array(5) })).toBeUndefined();
  expect(records.size).toBe(0);
});

test('a released member number is used again, except for shared records', () => {
  const records = new MemberRecords({ defaultPort: 1 });
  const one = records.intern(aliveOf('one'))!;
  records.release(one);
  expect(records.numberOf('one')).toBeUndefined();
  expect(records.intern(aliveOf('two'))?.number).toBe(one.number);
  expect(records.size).toBe(1);

  const shared = new MemberRecords({ defaultPort: 1, shared: true });
  const kept = shared.intern(aliveOf('one'))!;
  shared.release(kept);
  expect(shared.numberOf('one')).toBe(kept.number);
});

test('records with the same id have the same owner; without an id they do not', () => {
  const records = new MemberRecords({ defaultPort: 1 });
  const at = (host: number, tags: Record<string, string>) => records.intern(aliveOf('web', { host, tags }))!;
  expect(at(1, { id: 'x' }).hasSameOwner(at(2, { id: 'x' }))).toBe(true);
  expect(at(1, { id: 'x' }).hasSameOwner(at(2, { id: 'y' }))).toBe(false);
  expect(at(1, {}).hasSameOwner(at(2, {}))).toBe(false);
});

test('different announcements have different hashes', () => {
  const records = new MemberRecords({ defaultPort: 1 });
  const one = records.intern(aliveOf('web'))!;
  const other = records.intern(aliveOf('web', { tags: { id: 'y' } }))!;
  expect(other.nameHash).toBe(one.nameHash);
  expect(other.hash).not.toBe(one.hash);
});
