import { expect, test } from 'vitest';
import { MemberUpdates } from '../../../../../agent/gossip/core/detector/member-updates.ts';
import { LocalNodeUpdates } from '../../../../../agent/gossip/core/detector/refute.ts';
import { NodeStates } from '../../../../../agent/gossip/core/push-pull/node-states.ts';
import { Serf } from '../../../../../agent/gossip/core/serf/serf.ts';
import { decodeSerf } from '../../../../../proto/gossip/serf/serf-codec.ts';
import { setup } from '../harness.ts';

function make() {
  const sim = setup();
  const { core } = sim;
  const ignore = () => {};
  const serf = new Serf({ ...core, reconnect: ignore });
  const localUpdates = new LocalNodeUpdates({ ...core, onUpdated: ignore, onConflict: ignore });
  const memberUpdates = new MemberUpdates({
    ...core,
    localUpdates,
    callbacks: {
      onFull: ignore,
      onAlive: (number) => serf.onAlive(number),
      onUpdated: ignore,
      onSuspicion: ignore,
      onSuspicionTimeout: ignore,
      onDead: ignore,
    },
  });
  return { ...sim, serf, table: new NodeStates({ ...core, memberUpdates, serf, onMissedMembers: ignore }) };
}

test('a push/pull has the states of all members, with this node', () => {
  const { addMember, core, table } = make();
  addMember('web', { incarnation: 4 });
  core.members.setState(addMember('db').number, 'dead', 2, 0);
  const { join, nodes, userState } = table.local(true);
  expect(join).toBe(true);
  const listed = nodes.map(({ name, state, incarnation }) => `${name} ${state} ${incarnation}`);
  expect(listed.sort()).toEqual(['db dead 2', 'me alive 1', 'web alive 4']);
  const state = decodeSerf(userState).message;
  expect(state?.type === 'serf.pushPull' && [...state.statusLtimes.keys()].sort()).toEqual([
    'db',
    'me',
    'web',
  ]);
});

test('a partial push/pull has only the selected members', () => {
  const { addMember, table } = make();
  addMember('web');
  addMember('db');
  const part = table.local(false, { includes: ({ name }) => name === 'db', events: false });
  expect(part.nodes.map(({ name }) => name)).toEqual(['db']);
});

test('incompatible members are skipped and do not prevent a join', () => {
  const { core, table } = make();
  const other = make();
  other.addMember('db');
  const message = other.table.local(false);
  const odd = { ...message.nodes[0]!, name: 'plain', vsn: Uint8Array.of(1, 5, 2, 0, 0, 0) };
  const nodes = [odd, ...message.nodes];
  expect(table.mergeRemote({ ...message, nodes }, nodes, false)).toBeNull();
  expect(core.members.state(core.records.numberOf('db')!)).toBe('alive');
  expect(core.members.has(core.records.numberOf('plain'))).toBe(false);

  expect(table.mergeRemote({ ...message, nodes: [odd] }, [odd], false)).toContain(
    '"plain" uses a protocol version',
  );
  expect(core.counters.get('push_pulls_incompatible')).toBe(1);
});

test('an invalid Serf state is counted and ignored', () => {
  const { core, table } = make();
  table.mergeRemote({ type: 'pushPull', join: false, nodes: [], userState: Uint8Array.of(9, 9) }, [], false);
  table.mergeRemote({ type: 'pushPull', join: false, nodes: [], userState: new Uint8Array(0) }, [], false);
  expect(core.counters.get('serf_states_rejected')).toBe(1);
});
