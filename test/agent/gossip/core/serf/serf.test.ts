import { expect, test } from 'vitest';
import { Serf } from '../../../../../agent/gossip/core/serf/serf.ts';
import { queryFlagNoBroadcast, type SerfMessage } from '../../../../../proto/gossip/messages.ts';
import { decodeSerf, encodeSerf } from '../../../../../proto/gossip/serf/serf-codec.ts';
import { setup } from '../harness.ts';

function make() {
  const sim = setup();
  const { core, takeSent } = sim;
  const changes: string[] = [];
  const serf = new Serf({
    ...core,
    reconnect: () => {},
    onEvent: (event) => {
      if (event.kind === 'member') changes.push(`${event.member.name} is ${event.member.state}`);
      if (event.kind !== 'change') return;
      const { kind, member } = event.change;
      changes.push(`${member.name} ${kind} (${member.state})`);
    },
  });
  const broadcasted = (): SerfMessage[] => {
    const messages = core.sender.broadcasts.take(1_000, 0);
    return messages.map((bytes) => decodeSerf(bytes.subarray(1)).message!);
  };
  return { ...sim, serf, changes, broadcasted, takeSent };
}

test('joining, failing, recovering, leaving and reaping are reported', () => {
  const { changes, addMember, core, serf } = make();
  const web = addMember('web');
  const { number } = web;
  core.serfMembers.remove(number);
  serf.onAlive(number);
  core.members.setState(number, 'dead', 1, 0);
  serf.onDead(number, null);
  core.members.setAlive(web, 2, 0);
  serf.onAlive(number);
  serf.onUpdated(number);
  serf.receive(encodeSerf({ type: 'serf.leave', ltime: 5, node: 'web', prune: false }));
  core.members.setState(number, 'dead', 2, 0);
  serf.onDead(number, null);
  expect(changes).toEqual([
    'web joined (alive)',
    'web failed (failed)',
    'web recovered (alive)',
    'web updated (alive)',
    'web is leaving',
    'web left (left)',
  ]);
});

test('a member that left without a leave intent has not failed', () => {
  const { changes, addMember, core, serf } = make();
  const { number } = addMember('web');
  core.members.setState(number, 'left', 1, 0);
  serf.onDead(number, null);
  expect(changes).toEqual(['web left (left)']);
});

test('a Serf message is passed on once and unchanged', () => {
  const { addMember, serf, broadcasted } = make();
  addMember('web');
  const messages: SerfMessage[] = [
    { type: 'serf.join', ltime: 5, node: 'web' },
    { type: 'serf.userEvent', ltime: 5, name: 'deploy', payload: null, cc: true },
  ];
  for (const message of messages) for (let i = 0; i < 3; i++) serf.receive(encodeSerf(message));
  expect(broadcasted()).toEqual(messages);
});

test('a query with the no-broadcast flag is not passed on', () => {
  const { serf, broadcasted } = make();
  const query = {
    type: 'serf.query' as const,
    ltime: 4,
    id: 1,
    addr: Uint8Array.of(10, 0, 0, 9),
    port: 8301,
    sourceNode: 'x',
    filters: [],
    flags: queryFlagNoBroadcast,
    relayFactor: 0,
    timeoutNs: 1e9,
    name: 'load',
    payload: null,
  };
  serf.receive(encodeSerf(query));
  serf.receive(encodeSerf({ ...query, id: 2, flags: 0 }));
  expect(broadcasted()).toMatchObject([{ type: 'serf.query', id: 2 }]);
});

test('a relay message is forwarded to its destination', () => {
  const { addMember, serf, takeSent } = make();
  const web = addMember('web');
  const inner = encodeSerf({ type: 'serf.join', ltime: 1, node: 'x' });
  const relay = { type: 'serf.relay' as const, destZone: '', destName: 'web', inner };
  serf.receive(encodeSerf({ ...relay, destAddr: web.addr, destPort: 8301 }));
  serf.receive(encodeSerf({ ...relay, destAddr: new Uint8Array(2), destPort: 8301 }));
  expect(takeSent('web')).toEqual([{ type: 'user', payload: inner }]);
});

test('invalid and misplaced Serf messages are counted', () => {
  const { core, serf } = make();
  serf.receive(Uint8Array.of(77));
  serf.receive(encodeSerf({ type: 'serf.keyRequest', key: new Uint8Array(16) }));
  expect(core.counters.get('serf_rejected_unknown-type')).toBe(1);
  expect(core.counters.get('serf_rejected_misplaced')).toBe(1);
});

test('own messages take the next Lamport time', () => {
  const { addMember, core, serf, broadcasted } = make();
  core.serfMembers.setStatus(addMember('dead').number, 'failed');
  addMember('web');
  serf.broadcastJoin();
  serf.forceLeave('dead', true);
  expect(broadcasted()).toEqual([
    { type: 'serf.leave', ltime: 2, node: 'dead', prune: true },
    { type: 'serf.join', ltime: 1, node: 'me' },
  ]);
  expect(core.serfMembers.ltime(core.localNode.number)).toBe(1);
});

test('a full member list removes the members that failed first', () => {
  const { changes, clock, addMember, core, serf } = make();
  for (const name of ['old', 'older', 'new', 'here']) addMember(name);
  for (const name of ['older', 'old', 'new']) {
    const number = core.records.numberOf(name)!;
    core.serfMembers.setStatus(number, name === 'old' ? 'left' : 'failed');
    clock.runFor(1_000);
  }
  expect(core.serfMembers.oldestGone(2).map((number) => core.serfMembers.record(number).name)).toEqual([
    'older',
    'old',
  ]);
  serf.reapOldest();
  expect(changes).toEqual(['older reaped (failed)', 'old reaped (left)', 'new reaped (failed)']);
  expect(core.serfMembers.count).toBe(2);
});
