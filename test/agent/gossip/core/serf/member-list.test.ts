import { expect, test } from 'vitest';
import { wallStartMs } from '../../../../sim/machine/clock.ts';
import { setup } from '../harness.ts';

test('a member has the state of Serf and of the failure detector combined', () => {
  const { clock, addMember, core } = setup();
  const { number } = addMember('web', { incarnation: 4, tags: { id: 'x' } });
  clock.runFor(2_000);
  core.members.setState(number, 'suspect', 4, core.timers.nowMs());
  expect(core.serfMembers.member(number)).toEqual({
    name: 'web',
    address: core.members.record(number).endpoint,
    tags: { id: 'x' },
    state: 'suspect',
    incarnation: 4,
    sinceWallMs: wallStartMs + 2_000,
    vsn: [1, 5, 2, 2, 5, 5],
  });
  core.serfMembers.setStatus(number, 'leaving');
  expect(core.serfMembers.member(number).state).toBe('leaving');
});

test('the member list keeps members that the failure detector has reaped', () => {
  const { addMember, core } = setup();
  const { number } = addMember('web', { incarnation: 4 });
  core.members.setState(number, 'dead', 4, 0);
  core.serfMembers.setStatus(number, 'failed');
  const [reaped] = core.members.reap((other) => other === number);
  core.serfMembers.onReaped(reaped!);
  expect(core.serfMembers.member(number)).toMatchObject({ name: 'web', state: 'failed', incarnation: 4 });
  expect(core.serfMembers.numberOf('web')).toBe(number);
  expect([...core.serfMembers.failed]).toEqual([number]);

  core.serfMembers.remove(number);
  expect(core.serfMembers.numberOf('web')).toBeUndefined();
  expect(core.records.numberOf('web')).toBeUndefined();
  expect(() => core.serfMembers.member(number)).toThrow('not in the member list');
});

test('a member number is released only when both lists have removed it', () => {
  const { addMember, core } = setup();
  const { number } = addMember('web');
  core.serfMembers.setStatus(number, 'left');
  core.serfMembers.remove(number);
  expect(core.records.numberOf('web')).toBe(number);
  const [reaped] = core.members.reap((other) => other === number);
  core.serfMembers.onReaped(reaped!);
  expect(core.records.numberOf('web')).toBeUndefined();
});

test('a member is in at most one of the sets failed, leaving and left', () => {
  const { addMember, core } = setup();
  const { serfMembers } = core;
  const { number } = addMember('web');
  for (const [status, lists] of [
    ['leaving', [1, 0, 0]],
    ['left', [0, 1, 0]],
    ['failed', [0, 0, 1]],
    ['alive', [0, 0, 0]],
  ] as const) {
    serfMembers.setStatus(number, status);
    expect([serfMembers.leaving.size, serfMembers.left.size, serfMembers.failed.size]).toEqual(lists);
  }
  expect(serfMembers.count).toBe(2);
});

test('a left member that sent a join intent is not sent to others as left', () => {
  const { addMember, core } = setup();
  const { number } = addMember('web');
  core.serfMembers.setStatus(number, 'left');
  expect(core.serfMembers.hasLeft(number)).toBe(true);
  core.serfMembers.markRejoining(number, 9);
  expect(core.serfMembers.hasLeft(number)).toBe(false);
  expect(core.serfMembers.status(number)).toBe('left');
  core.serfMembers.setStatus(number, 'alive');
  core.serfMembers.setStatus(number, 'left');
  expect(core.serfMembers.hasLeft(number)).toBe(true);
});
