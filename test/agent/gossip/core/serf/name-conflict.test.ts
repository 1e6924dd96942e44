import { expect, test } from 'vitest';
import { ConflictVote } from '../../../../../agent/gossip/core/serf/name-conflict.ts';
import { Serf } from '../../../../../agent/gossip/core/serf/serf.ts';
import type { SerfQuery } from '../../../../../proto/gossip/messages.ts';
import { decodeSerf, encodeSerf } from '../../../../../proto/gossip/serf/serf-codec.ts';
import { aliveOf, setup } from '../harness.ts';

const otherAlive = aliveOf('me', { host: 66, tags: { id: 'other-id' } });

function make() {
  const sim = setup();
  const { addMember, core } = sim;
  for (const name of ['a', 'b', 'c', 'd']) addMember(name);
  const serf = new Serf({ ...core, reconnect: () => {} });
  const log: string[] = [];
  const vote = new ConflictVote({
    ...core,
    serf,
    onEvent: (event) => {
      if (event.kind === 'name-conflict') log.push(`kept: ${event.other.address}`);
      if (event.kind !== 'name-taken') return;
      const { name, address, id } = event.other;
      log.push(`taken: ${name} ${address} ${id}`);
    },
  });
  const conflict = () => vote.start(otherAlive);
  /** Votes for this node and for the other one. */
  const answer = (forUs: number, forOther: number) => {
    const queued = core.sender.broadcasts.queries.size;
    expect(queued).toBe(1);
    const [bytes] = core.sender.broadcasts.take(1_000, 0);
    const query = decodeSerf(bytes!.subarray(1)).message as SerfQuery;
    const { addr: ours, port } = core.localNode.record;
    for (let i = 0; i < forUs + forOther; i++) {
      const addr = i < forUs ? ours : otherAlive.addr;
      const member = {
        name: 'me',
        addr,
        port,
        tags: new Map(),
        status: 1 as const,
        protocolMin: 1,
        protocolMax: 5,
        protocolCur: 2,
        delegateMin: 2,
        delegateMax: 5,
        delegateCur: 5,
      };
      const payload = encodeSerf({ type: 'serf.conflictResponse', member });
      const { id, ltime } = query;
      serf.receive(encodeSerf({ type: 'serf.queryResponse', id, ltime, from: `m${i}`, flags: 0, payload }));
    }
    sim.clock.runFor(10_000);
  };
  return { ...sim, conflict, answer, log };
}

test('a new agent that loses the vote gives up its name', () => {
  const { answer, conflict, log, core } = make();
  conflict();
  answer(1, 2);
  expect(log).toEqual(['taken: me 10.0.1.66:8301 other-id']);
  expect(core.counters.get('name_votes_lost')).toBe(1);
});

test('an agent needs more than half of the votes to keep its name', () => {
  const half = make();
  half.conflict();
  half.answer(2, 2);
  expect(half.log[0]).toContain('taken');
  const more = make();
  more.conflict();
  more.answer(3, 2);
  expect(more.log).toEqual(['kept: 10.0.1.66:8301']);
});

test('an older agent keeps its name and reports the conflict', () => {
  const { answer, clock, conflict, log } = make();
  clock.runFor(61_000);
  conflict();
  answer(0, 3);
  expect(log).toEqual(['kept: 10.0.1.66:8301']);
});

test('without any response the agent keeps its name', () => {
  const { answer, conflict, log } = make();
  conflict();
  answer(0, 0);
  expect(log).toEqual(['kept: 10.0.1.66:8301']);
});

test('a lasting conflict is put to the vote once a minute', () => {
  const { clock, conflict, core } = make();
  conflict();
  conflict();
  expect(core.sender.broadcasts.queries.size).toBe(1);
  clock.runFor(60_000);
  conflict();
  expect(core.sender.broadcasts.queries.size).toBe(2);
});
