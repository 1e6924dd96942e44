import { expect, test } from 'vitest';
import { LocalNodeUpdates } from '../../../../../agent/gossip/core/detector/refute.ts';
import { aliveOf, deadOf, type HarnessOptions, setup, suspectOf } from '../harness.ts';

function make(options: HarnessOptions = {}) {
  const sim = setup(options);
  const { core } = sim;
  const log: string[] = [];
  const localUpdates = new LocalNodeUpdates({
    ...core,
    onUpdated: () => log.push(`I am ${core.localNode.incarnation}`),
    onConflict: ({ addr, node }) => log.push(`conflict about ${node}: ${addr.join('.')}`),
  });
  const broadcasted = () => {
    const peer = sim.addMember('listener');
    while (core.sender.broadcasts.size > 0) core.sender.gossip(peer);
    const all = sim.takeSent('listener');
    return [...new Map(all.map((message) => [JSON.stringify(message), message])).values()];
  };
  return { ...sim, log, localUpdates, broadcasted };
}

test('each announcement raises the incarnation', () => {
  const { log, localUpdates, broadcasted } = make();
  localUpdates.announce();
  expect(log).toEqual(['I am 2']);
  expect(broadcasted()).toMatchObject([{ type: 'alive', node: 'me', incarnation: 2 }]);
});

test('the leave message is also sent directly to reachable members', () => {
  const { addMember, localUpdates, core, takeSent } = make();
  for (const name of ['here', 'doubtful', 'gone']) addMember(name);
  const mark = (name: string, belief: 'suspect' | 'dead') =>
    core.members.setState(core.records.numberOf(name)!, belief, 1, 0);
  mark('doubtful', 'suspect');
  mark('gone', 'dead');
  localUpdates.leave(() => {});
  expect(['here', 'doubtful', 'gone'].map((name) => takeSent(name).length)).toEqual([1, 1, 0]);
});

test('suspect and dead messages are refuted with a higher incarnation', () => {
  const { log, localUpdates, core, broadcasted } = make();
  localUpdates.suspectOrDead('suspect', suspectOf('me', 'accuser', 0));
  expect(log).toEqual([]);
  localUpdates.suspectOrDead('suspect', suspectOf('me', 'accuser', 1));
  localUpdates.suspectOrDead('dead', deadOf('me', 'accuser', 41));
  localUpdates.suspectOrDead('left', deadOf('me', 'me', 42));
  expect(log).toEqual(['I am 2', 'I am 42', 'I am 43']);
  expect(broadcasted()).toMatchObject([{ type: 'alive', node: 'me', incarnation: 43 }]);
  expect(core.awareness.score).toBe(3);
});

test('a suspicion at the highest incarnation cannot be refuted and does no harm', () => {
  const { log, localUpdates, core } = make();
  localUpdates.suspectOrDead('suspect', suspectOf('me', 'accuser', 0xffff_ffff));
  expect(log).toEqual([]);
  expect(core.counters.get('refutations_impossible')).toBe(1);
});

test('old tags and old addresses of this agent are refuted', () => {
  const { log, localUpdates } = make();
  const me = {
    ...aliveOf('me', { tags: { id: 'my-id', rc_gossip: '1' } }),
    addr: Uint8Array.of(10, 0, 0, 1),
  };
  localUpdates.aliveNode(me);
  expect(log).toEqual([]);
  localUpdates.aliveNode({ ...me, meta: aliveOf('x', { tags: { id: 'my-id' } }).meta });
  localUpdates.aliveNode({ ...me, incarnation: 7, addr: Uint8Array.of(10, 0, 0, 2) });
  expect(log).toEqual(['I am 2', 'I am 8']);
});

test('another agent with our name is reported as a conflict', () => {
  const { log, localUpdates } = make();
  localUpdates.aliveNode(aliveOf('me', { incarnation: 9, tags: { id: 'another id' }, host: 77 }));
  expect(log).toEqual(['conflict about me: 10.0.1.77']);
});

test('nothing is refuted after this node has left', () => {
  const { log, localUpdates, core, broadcasted } = make();
  let received = false;
  localUpdates.leave(() => {
    received = true;
  });
  localUpdates.suspectOrDead('suspect', suspectOf('me', 'x'));
  localUpdates.aliveNode({ ...core.localNode.aliveMessage(), incarnation: 9 });
  expect(log).toEqual([]);
  expect(core.members.state(core.localNode.number)).toBe('left');
  expect(broadcasted()).toMatchObject([deadOf('me', 'me')]);
  expect(received).toBe(true);
});
