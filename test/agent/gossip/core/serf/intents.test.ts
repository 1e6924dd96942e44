import { expect, test } from 'vitest';
import { Intents } from '../../../../../agent/gossip/core/serf/intents.ts';
import { LamportClock } from '../../../../../agent/gossip/core/serf/lamport.ts';
import { setup } from '../harness.ts';

function make() {
  const sim = setup();
  const { core } = sim;
  const log: string[] = [];
  const name = (number: number) => core.serfMembers.record(number).name;
  const lamport = new LamportClock();
  const intents = new Intents({
    ...core,
    clock: lamport,
    serfMembers: core.serfMembers,
    callbacks: {
      onLeaving: (number) => log.push(`${name(number)} is leaving`),
      onLeaveCancelled: (number) => {
        log.push(`${name(number)} stays`);
        core.serfMembers.setStatus(number, 'alive');
      },
      onLeft: (number) => log.push(`${name(number)} left`),
      onPruned: (number) => {
        log.push(`${name(number)} pruned`);
        core.serfMembers.remove(number);
      },
      onFalseLeave: () => log.push('that is wrong'),
    },
  });
  const join = (node: string, ltime: number) => intents.receive({ type: 'serf.join', node, ltime });
  const leave = (node: string, ltime: number, prune = false) =>
    intents.receive({ type: 'serf.leave', node, ltime, prune });
  return { ...sim, intents, log, lamport, join, leave };
}

test('only an intent with a higher Lamport time is applied and passed on', () => {
  const { join, lamport, leave, log, addMember, core } = make();
  const { number } = addMember('web');
  expect(leave('web', 5)).toBe(true);
  expect(leave('web', 5)).toBe(false);
  expect(join('web', 4)).toBe(false);
  expect(core.serfMembers.status(number)).toBe('leaving');
  expect(join('web', 6)).toBe(true);
  expect(core.serfMembers.status(number)).toBe('alive');
  expect(log).toEqual(['web is leaving', 'web stays']);
  expect(lamport.next).toBe(7);
});

test('a leave intent changes a failed member to left', () => {
  const { leave, log, addMember, core } = make();
  core.serfMembers.setStatus(addMember('web').number, 'failed');
  expect(leave('web', 5)).toBe(true);
  expect(log).toEqual(['web left']);
});

test('an intent that arrives before its member is applied later', () => {
  const { intents, join, leave, addMember, core } = make();
  expect(leave('web', 5)).toBe(true);
  expect(leave('web', 4)).toBe(false);
  const { number } = addMember('web');
  intents.onDiscovered(number);
  expect([core.serfMembers.status(number), core.serfMembers.ltime(number)]).toEqual(['leaving', 5]);
  expect(join('db', 8)).toBe(true);
  const db = addMember('db').number;
  intents.onDiscovered(db);
  expect([core.serfMembers.status(db), core.serfMembers.ltime(db)]).toEqual(['alive', 8]);
});

test('an old leave intent does not affect a new member', () => {
  const { clock, intents, leave, addMember, core } = make();
  leave('web', 5);
  clock.runFor(10_000);
  const { number } = addMember('web');
  intents.onDiscovered(number);
  expect([core.serfMembers.status(number), core.serfMembers.ltime(number)]).toEqual(['alive', 5]);
});

test('early intents expire and are limited', () => {
  const { clock, intents, leave, addMember, core } = make();
  for (let i = 0; i < core.config.queueMax + 10; i++) leave(`nobody ${i}`, 5);
  clock.runFor(core.config.recentIntentTimeoutMs);
  intents.dropOld();
  const { number } = addMember('nobody 1');
  intents.onDiscovered(number);
  expect(core.serfMembers.status(number)).toBe('alive');
});

test('a leave intent for this node is refuted', () => {
  const { join, leave, log, core } = make();
  expect(leave('me', 5)).toBe(false);
  expect(join('me', 6)).toBe(true);
  expect(log).toEqual(['that is wrong']);
  core.localNode.status = 'leaving';
  expect(leave('me', 7)).toBe(true);
  expect(core.serfMembers.status(core.localNode.number)).toBe('leaving');
});

test('prune removes a failed member at once and a leaving one after it has left', () => {
  const { clock, leave, log, addMember, core } = make();
  core.serfMembers.setStatus(addMember('dead').number, 'failed');
  leave('dead', 5, true);
  expect(log).toEqual(['dead left', 'dead pruned']);
  const { number } = addMember('leaver');
  leave('leaver', 6, true);
  core.serfMembers.setStatus(number, 'left');
  expect(log.slice(2)).toEqual(['leaver is leaving']);
  clock.runFor(6_100);
  expect(log.at(-1)).toBe('leaver pruned');
});

test('prune does not remove a member that cancelled its leave', () => {
  const { clock, leave, log, addMember } = make();
  addMember('web');
  leave('web', 5, true);
  clock.runFor(20_000);
  expect(log).toEqual(['web is leaving']);
});

test('a member that left at a Lamport time above the limit is ignored', () => {
  const { intents, addMember, core } = make();
  intents.receiveLeft('web', Number.MAX_SAFE_INTEGER);
  const { number } = addMember('web');
  intents.onDiscovered(number);
  expect(core.serfMembers.ltime(number)).toBe(0);
});

test('a member that appears right after a push/pull listed it as left is alive, not leaving', () => {
  const { intents, addMember, core } = make();
  intents.receiveLeft('web', 5);
  const { number } = addMember('web');
  intents.onDiscovered(number);
  expect(core.serfMembers.status(number)).toBe('alive');
});

test('an intent for a name that no member can have is neither kept nor gossiped on', () => {
  const { intents } = make();
  const receive = (length: number) =>
    intents.receive({ type: 'serf.join', ltime: 1, node: 'n'.repeat(length) });
  expect([255, 256].map(receive)).toEqual([true, false]);
});
