import { expect, test } from 'vitest';
import { leaveLine, readSnapshot, writeSnapshot } from '../../../../../agent/gossip/core/serf/snapshot.ts';

// Serf's format: each program can start from the other's file.
test('a snapshot gives the alive members and the Lamport times', () => {
  const text =
    '# a comment\nalive: web 1 10.0.0.1:7946\nclock: 3\nalive: db [::1]:8301\nalive: gone 10.0.0.9:7946\n' +
    'not-alive: gone\nevent-clock: 8\nquery-clock: 2\ncoordinate: {"old":1}\nclock: 5\n';
  expect(readSnapshot(text)).toEqual({
    alive: new Map([
      ['web 1', { host: '10.0.0.1', port: 7946 }],
      ['db', { host: '::1', port: 8301 }],
    ]),
    clocks: { member: 5, event: 8, query: 2 },
  });
});

test('a leave line removes all members', () => {
  const text = `alive: web 10.0.0.1:1\nclock: 4\nevent-clock: 4\nquery-clock: 4\n${leaveLine}`;
  expect(readSnapshot(text)).toEqual({ alive: new Map(), clocks: { member: 0, event: 0, query: 0 } });
});

test('incomplete and unknown lines are ignored', () => {
  const text =
    'alive: web 10.0.0.1:1\nalive: nowhere\nalive: bad 10.0.0.1:99999999\nclock: many\nalive: cut 10.0.0.2:2';
  const { alive, clocks } = readSnapshot(text);
  expect([...alive.keys()]).toEqual(['web']);
  expect(clocks.member).toBe(0);
  expect(readSnapshot('').alive.size).toBe(0);
});

test('a written snapshot can be read', () => {
  const content = {
    alive: new Map([['web', { host: 'fe80::1', port: 8301 }]]),
    clocks: { member: 1, event: 2, query: 3 },
  };
  expect(readSnapshot(writeSnapshot(content))).toEqual(content);
});
