import { expect, test } from 'vitest';
import type { Member, MembershipChange } from '../../../../agent/gossip/core/membership.ts';
import type { GossipMembership } from '../../../../agent/gossip/runtime/gossip-client.ts';
import { DeferredGossipView } from '../../../../agent/run/daemon/gossip-adapter.ts';
import type { GossipChange } from '../../../../server/gossip-view.ts';

const member: Member = {
  name: 'server-1',
  address: { host: '10.0.0.1', port: 8301 },
  tags: { id: 'f00', dc: 'dc1', rc_port: '8300', rc_expect: '3' },
  state: 'alive',
  incarnation: 4,
  sinceWallMs: 0,
  vsn: [1, 5, 2, 2, 5, 4],
};

function fakeMembership() {
  const listeners: Array<(change: MembershipChange) => void> = [];
  const membership = {
    members: () => [member],
    member: (name: string) => (name === member.name ? member : undefined),
    onChange: (listener: (change: MembershipChange) => void) => listeners.push(listener),
    onSuspect: () => () => {},
    onUserEvent: () => () => {},
  } as unknown as GossipMembership;
  return {
    membership,
    emit: (change: MembershipChange) => listeners.forEach((listener) => void listener(change)),
  };
}

test('the gossip view is empty before gossip starts, and has the members afterwards', () => {
  const view = new DeferredGossipView({ unit: () => 0 });
  expect(view.members()).toEqual([]);
  view.attach(fakeMembership().membership);
  expect(view.member('server-1')).toEqual({
    name: 'server-1',
    id: 'f00',
    isRollcall: false,
    host: '10.0.0.1',
    port: 8301,
    datacenter: 'dc1',
    state: 'alive',
    incarnation: 4,
    sinceWallMs: 0,
    server: { rpc: { host: '10.0.0.1', port: 8300 }, expect: 3 },
  });
  expect(view.member('nobody')).toBeUndefined();
});

test('a listener that was added before gossip started gets changes and evidence until it is removed', () => {
  const view = new DeferredGossipView({ unit: () => 0 });
  const { membership, emit } = fakeMembership();
  const changes: GossipChange[] = [];
  const stop = view.onChange((change) => void changes.push(change));
  view.attach(membership);
  emit({ kind: 'failed', member: { ...member, state: 'failed' }, evidence: { Accuser: 'web-1' } });
  stop();
  emit({ kind: 'recovered', member, evidence: null });
  expect(changes).toMatchObject([
    { member: { name: 'server-1', state: 'failed' }, evidence: { Accuser: 'web-1' } },
  ]);
});
