import { expect, test } from 'vitest';
import { Members } from '../../../../../agent/gossip/core/members/member-table.ts';
import { ageOf, localMergeRules, mergeRules } from '../../../../../agent/gossip/core/members/merge-rules.ts';
import { MemberRecords } from '../../../../../agent/gossip/core/members/node-records.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { aliveOf } from '../harness.ts';

function table(names: readonly string[]) {
  const records = new MemberRecords({ defaultPort: 8301 });
  const members = new Members(new SeededRandom('members'));
  const known = names.map((name) => records.intern(aliveOf(name))!);
  for (const record of known) members.setAlive(record, 1, 0);
  return { members, known };
}

test('a message with a lower incarnation is ignored', () => {
  for (const rules of [...Object.values(mergeRules), ...Object.values(localMergeRules)]) {
    for (const byAge of Object.values(rules)) expect(byAge.older).toBe('ignore');
  }
});

test('only a higher incarnation makes a suspect, dead or left member alive', () => {
  for (const belief of ['suspect', 'dead', 'left'] as const) {
    expect(mergeRules[belief].alive).toEqual({ older: 'ignore', same: 'ignore', newer: 'apply' });
  }
});

test('at the same incarnation suspect beats alive and dead beats suspect', () => {
  expect(mergeRules.alive.suspect.same).toBe('apply');
  expect(mergeRules.suspect.suspect.same).toBe('confirm');
  expect(mergeRules.suspect.dead.same).toBe('apply');
  for (const type of ['suspect', 'dead', 'left'] as const) {
    expect(mergeRules.unknown[type].newer).toBe('ignore');
    expect(mergeRules.dead[type].newer).toBe('ignore');
    expect(mergeRules.left[type].newer).toBe('ignore');
  }
});

test('suspect and dead messages are refuted, except our own leave message', () => {
  for (const type of ['suspect', 'dead', 'left'] as const)
    expect(localMergeRules.present[type].same).toBe('refute');
  expect(localMergeRules.leaving.dead.same).toBe('apply');
  expect(localMergeRules.leaving.suspect.same).toBe('refute');
  expect(localMergeRules.left.suspect.newer).toBe('ignore');
});

test('messages are compared by incarnation', () => {
  expect([ageOf(1, 2), ageOf(2, 2), ageOf(3, 2)]).toEqual(['older', 'same', 'newer']);
});

test('reserving space does not change the table', () => {
  const { members, known } = table(['a', 'b']);
  members.reserve(1_000);
  members.reserve(1);
  expect(known.map(({ number }) => members.state(number))).toEqual(['alive', 'alive']);
  expect(members.state(999)).toBe('unknown');
  expect(members.count).toBe(2);
});

test('the table keeps state, incarnation and time of each member', () => {
  const { members, known } = table(['a', 'b']);
  const { number } = known[0]!;
  members.setState(number, 'suspect', 4, 70);
  const { belief, incarnation, sinceMs } = {
    belief: members.state(number),
    incarnation: members.incarnation(number),
    sinceMs: members.sinceMs(number),
  };
  expect([belief, incarnation, sinceMs]).toEqual(['suspect', 4, 70]);
  members.setState(number, 'suspect', 5, 90);
  expect(members.sinceMs(number)).toBe(70);
  expect(members.aliveCount).toBe(1);
  members.setAlive(known[0]!, 6, 100);
  expect([members.state(number), members.sinceMs(number), members.aliveCount]).toEqual(['alive', 100, 2]);
});

test('a reaped member is unknown, and the probe order of the others stays', () => {
  const { members, known } = table(['a', 'b', 'c', 'd', 'e']);
  const gone = known[1]!;
  members.setState(gone.number, 'dead', 7, 0);
  const before = [...members.order];
  const reaped = members.reap((number) => members.state(number) === 'dead');
  expect(reaped).toEqual([{ record: gone, incarnation: 7 }]);
  expect([...members.order]).toEqual(before.filter((number) => number !== gone.number));
  expect([members.state(gone.number), members.incarnation(gone.number)]).toEqual(['unknown', 0]);
  expect(() => members.record(gone.number)).toThrow('not in the table');
  expect([members.count, members.aliveCount]).toEqual([4, 4]);
});

test('new members get a random place, and shuffling loses no member', () => {
  const { members } = table(Array.from({ length: 40 }, (_, index) => `n${index}`));
  const sorted = (order: Iterable<number>) => [...order].sort((a, b) => a - b);
  expect([...members.order]).not.toEqual(sorted(members.order));
  const before = [...members.order];
  members.shuffle();
  expect([...members.order]).not.toEqual(before);
  expect(sorted(members.order)).toEqual(sorted(before));
});

test('pickRandom returns different members that pass the filter, or all of them', () => {
  const { members, known } = table(['a', 'b', 'c', 'd', 'e', 'f']);
  const drawn = new Map<number, number>();
  for (let draw = 0; draw < 600; draw++) {
    const only = known[draw % known.length]!.number;
    expect(members.pickRandom(3, (number) => number === only)).toEqual([only]);
    const two = members.pickRandom(2, (number) => number !== only);
    expect(new Set(two).size).toBe(2);
    for (const number of members.pickRandom(1, () => true)) drawn.set(number, (drawn.get(number) ?? 0) + 1);
  }
  expect(members.pickRandom(50, () => true)).toHaveLength(6);
  expect(members.pickRandom(3, () => false)).toEqual([]);
  expect([...drawn.values()].every((times) => times > 60 && times < 140)).toBe(true);
  expect(drawn.size).toBe(6);
});
