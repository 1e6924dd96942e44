import { expect, test, vi } from 'vitest';
import { MemberUpdates } from '../../../../../agent/gossip/core/detector/member-updates.ts';
import { LocalNodeUpdates } from '../../../../../agent/gossip/core/detector/refute.ts';
import type { Suspicion } from '../../../../../agent/gossip/core/detector/suspicion.ts';
import type { PushNodeState } from '../../../../../proto/gossip/messages.ts';
import { aliveOf, deadOf, type HarnessOptions, setup, suspectOf } from '../harness.ts';

function make(options: HarnessOptions = {}) {
  const sim = setup(options);
  const { core } = sim;
  const log: string[] = [];
  const timedOut: Suspicion[] = [];
  const name = (number: number) => core.members.record(number).name;
  const memberUpdates = new MemberUpdates({
    ...core,
    localUpdates: new LocalNodeUpdates({
      ...core,
      onUpdated: () => log.push(`I am ${core.localNode.incarnation}`),
      onConflict: () => log.push('conflict about me'),
    }),
    callbacks: {
      onFull: () => log.push('full'),
      onAlive: (number) => log.push(`${name(number)} is here`),
      onUpdated: (number) => log.push(`${name(number)} is another`),
      onSuspicion: (number) => log.push(`${name(number)} ${core.members.state(number)}`),
      onSuspicionTimeout: (suspicion) => timedOut.push(suspicion),
      onDead: (number, failure) =>
        log.push(`${name(number)} ${core.members.state(number)} ${failure?.reason ?? ''}`),
    },
  });
  const stateOf = (node: string) => core.members.state(core.records.numberOf(node) ?? -1);
  const broadcasted = () => {
    const peer = sim.addMember('listener');
    while (core.sender.broadcasts.size > 0) core.sender.gossip(peer);
    const all = sim.takeSent('listener');
    return [...new Map(all.map((message) => [JSON.stringify(message), message])).values()];
  };
  return { ...sim, memberUpdates, log, timedOut, stateOf, broadcasted };
}

test('an alive message adds a new member and is passed on', () => {
  const { memberUpdates, log, stateOf, broadcasted } = make();
  memberUpdates.aliveNode(aliveOf('web'));
  expect(log).toEqual(['web is here']);
  expect(stateOf('web')).toBe('alive');
  expect(broadcasted()).toMatchObject([{ type: 'alive', node: 'web', incarnation: 1 }]);
  memberUpdates.aliveNode(aliveOf('web'));
  expect(log).toHaveLength(1);
});

test('an alive message with an invalid version or incarnation is neither accepted nor passed on', () => {
  const { memberUpdates, log, core, broadcasted } = make();
  memberUpdates.aliveNode({ ...aliveOf('web'), vsn: new Uint8Array(0) });
  memberUpdates.aliveNode({ ...aliveOf('web'), vsn: Uint8Array.of(0, 5, 2, 2, 5, 4) });
  memberUpdates.aliveNode({ ...aliveOf('web'), vsn: Uint8Array.of(3, 2, 2, 2, 5, 4) });
  memberUpdates.aliveNode({ ...aliveOf('web'), vsn: Uint8Array.of(1, 5, 2, 0, 0, 0) });
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 0 }));
  memberUpdates.aliveNode({ ...aliveOf('web'), addr: new Uint8Array(3) });
  memberUpdates.aliveNode({ ...aliveOf('web'), meta: new Uint8Array(513) });
  memberUpdates.aliveNode({ ...aliveOf('web'), node: '' });
  memberUpdates.aliveNode({ ...aliveOf('web'), node: 'x'.repeat(256) });
  expect(log).toEqual([]);
  expect(core.counters.get('alive_rejected')).toBe(9);
  expect(broadcasted()).toEqual([]);
});

test('members beyond the limit are rejected', () => {
  const { memberUpdates, core, stateOf } = make({ config: { membersMax: 2 } });
  for (const name of ['a', 'b', 'c']) memberUpdates.aliveNode(aliveOf(name));
  expect([stateOf('a'), stateOf('b'), stateOf('c')]).toEqual(['alive', 'unknown', 'unknown']);
  expect(core.counters.get('members_rejected')).toBe(2);
});

test('a full member list asks for old failed members to be removed', () => {
  const { memberUpdates, log, core } = make({ config: { membersMax: 2 } });
  memberUpdates.aliveNode(aliveOf('a'));
  core.serfMembers.setStatus(core.records.numberOf('a')!, 'alive');
  memberUpdates.aliveNode(aliveOf('b'));
  expect(log).toEqual(['a is here', 'full']);
  // Updates of known members need no space.
  memberUpdates.aliveNode(aliveOf('a', { incarnation: 2, tags: { id: 'id-of-a', role: 'db' } }));
  expect(log.at(-1)).toBe('a is another');
});

test('new tags need a higher incarnation', () => {
  const { memberUpdates, log } = make();
  memberUpdates.aliveNode(aliveOf('web'));
  memberUpdates.aliveNode(aliveOf('web', { tags: { id: 'id-of-web', role: 'db' } }));
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 2, tags: { id: 'id-of-web', role: 'db' } }));
  expect(log).toEqual(['web is here', 'web is another']);
});

test('a higher incarnation refutes a suspicion and stops its timer', () => {
  const { memberUpdates, clock, log, stateOf, timedOut, broadcasted } = make();
  memberUpdates.aliveNode(aliveOf('web'));
  memberUpdates.suspectNode(suspectOf('web', 'accuser'));
  expect(stateOf('web')).toBe('suspect');
  memberUpdates.aliveNode(aliveOf('web'));
  expect(stateOf('web')).toBe('suspect');
  expect(broadcasted()).toMatchObject([suspectOf('web', 'accuser')]);
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 2 }));
  expect(log).toEqual(['web is here', 'web suspect', 'web alive']);
  clock.runFor(120_000);
  expect(timedOut).toEqual([]);
});

test('a suspicion without refutation times out, and the member can be declared failed', () => {
  const { memberUpdates, clock, log, stateOf, timedOut, broadcasted } = make();
  memberUpdates.aliveNode(aliveOf('web'));
  memberUpdates.suspectNode(suspectOf('web', 'accuser'));
  clock.runFor(120_000);
  const [suspicion] = timedOut;
  const evidence = {
    atWallMs: 0,
    address: '',
    timeoutMs: 500,
    intervalMs: 500,
    helpers: [],
    tcp: 'refused' as const,
  };
  memberUpdates.declareFailed({ suspicion: suspicion!, reason: 'refused', evidence });
  expect(stateOf('web')).toBe('dead');
  expect(log.at(-1)).toBe('web dead refused');
  expect(broadcasted()).toMatchObject([deadOf('web', 'me')]);
  // The second call does nothing.
  memberUpdates.declareFailed({ suspicion: suspicion!, reason: 'refused', evidence });
  expect(log).toHaveLength(3);
});

test('confirmations are passed on until there are enough', () => {
  const { memberUpdates, addMember, broadcasted } = make();
  for (const name of ['a', 'b', 'c', 'd', 'e']) addMember(name);
  memberUpdates.suspectNode(suspectOf('a', 'b'));
  memberUpdates.suspectNode(suspectOf('a', 'c'));
  expect(broadcasted()).toMatchObject([suspectOf('a', 'c')]);
  memberUpdates.suspectNode(suspectOf('a', 'd'));
  memberUpdates.suspectNode(suspectOf('a', 'e'));
  expect(broadcasted()).toMatchObject([suspectOf('a', 'd')]);
});

test('a dead message from the member itself means that it left', () => {
  const { memberUpdates, log } = make();
  for (const name of ['web', 'db']) memberUpdates.aliveNode(aliveOf(name));
  memberUpdates.deadNode(deadOf('web', 'web'));
  memberUpdates.deadNode(deadOf('db', 'web'));
  memberUpdates.deadNode(deadOf('db', 'db'));
  expect(log.slice(2)).toEqual(['web left ', 'db dead ']);
});

test('messages about this node are refuted, not applied', () => {
  const { memberUpdates, log, core, stateOf } = make();
  memberUpdates.suspectNode(suspectOf('me', 'accuser', 1));
  memberUpdates.deadNode(deadOf('me', 'accuser', 41));
  memberUpdates.deadNode(deadOf('me', 'me', 42));
  memberUpdates.aliveNode({ ...core.localNode.aliveMessage(), incarnation: 50 });
  expect(log).toEqual(['I am 2', 'I am 42', 'I am 43', 'I am 51']);
  expect(stateOf('me')).toBe('alive');
});

test('a name moves to another address only if the member is dead or left, or has the same id and a higher incarnation', () => {
  const { memberUpdates, log, core, stateOf } = make();
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 5 }));
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 6, host: 90, tags: { id: 'another id' } }));
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 5, host: 90 }));
  expect(log.slice(1)).toEqual([]);
  expect(core.counters.get('name_conflicts')).toBe(2);
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 6, host: 90 }));
  expect(log.at(-1)).toBe('web is another');
  memberUpdates.deadNode(deadOf('web', 'x', 6));
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 1, host: 91, tags: { id: 'another id' } }));
  expect([stateOf('web'), log.at(-1)]).toEqual(['alive', 'web is here']);
  expect(core.members.incarnation(core.records.numberOf('web')!)).toBe(1);
});

test('a member that is dead in a push/pull is only suspected, as is a left one that has just joined', () => {
  const { memberUpdates, stateOf, clock } = make();
  for (const name of ['a', 'b', 'c', 'd']) memberUpdates.aliveNode(aliveOf(name));
  clock.runFor(10_000);
  memberUpdates.aliveNode(aliveOf('f'));
  const record = (name: string, state: PushNodeState['state']): PushNodeState => {
    const { addr, port, meta, vsn } = aliveOf(name);
    return { name, addr, port, meta, vsn, incarnation: 1, state };
  };
  memberUpdates.mergeState([
    record('a', 'dead'),
    record('b', 'suspect'),
    record('c', 'left'),
    record('d', 'unknown'),
    record('e', 'alive'),
    record('f', 'left'),
  ]);
  const states = ['a', 'b', 'c', 'd', 'e', 'f'].map(stateOf);
  expect(states).toEqual(['suspect', 'suspect', 'left', 'alive', 'alive', 'suspect']);
});

test('a member that restarted with a low incarnation gets a dead message, so that it refutes', () => {
  const { memberUpdates, clock, takeSent } = make();
  memberUpdates.aliveNode(aliveOf('web', { incarnation: 3 }));
  memberUpdates.deadNode(deadOf('web', 'web', 3));
  memberUpdates.aliveNode(aliveOf('web'));
  expect(takeSent('web')).toEqual([]);
  clock.runFor(20_000);
  memberUpdates.aliveNode(aliveOf('web'));
  memberUpdates.aliveNode(aliveOf('web'));
  expect(takeSent('web')).toEqual([deadOf('web', 'web', 3)]);
});

test('one push/pull changes a member only once', () => {
  const { memberUpdates } = make();
  const aliveNode = vi.spyOn(memberUpdates, 'aliveNode');
  memberUpdates.mergeState(
    [1, 2].map((incarnation) => ({ ...aliveOf('a'), name: 'a', incarnation, state: 'alive' })),
  );
  expect(aliveNode.mock.calls).toMatchObject([[{ incarnation: 2 }]]);
});
