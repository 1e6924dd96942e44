import { expect, test } from 'vitest';
import type { RpcPeer } from '../../../../../proto/rpc/rpc.ts';
import { acknowledgementsOf } from '../../../../../server/notify/decide/alerts/acknowledgement.ts';
import { ackUrl, isSigned } from '../../../../../server/notify/word/ack-links.ts';
import { acknowledgementsMax } from '../../../../../server/state/fsm/problems/acknowledgements.ts';
import { listProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { encodeState, StateBuilder, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { TestCluster, until } from '../../../cluster.ts';
import { checkOf, FsmHarness, put, turned } from '../../../fsm-harness.ts';

function who(harness: FsmHarness): string | null {
  const { state } = harness.fsm;
  return (
    acknowledgementsOf(
      state,
      listProblems(state, harness).find(({ ended }) => ended === null)!,
      [],
      () => false,
    )[0]?.by ?? null
  );
}

function acknowledge(harness: FsmHarness, fields: { incident?: string; node?: string; check?: string }) {
  const target = { incident: '', node: '', check: '', ...fields };
  return harness.commit({ kind: 'notify.acknowledge', ...target, by: 'ann' });
}

test('an acknowledgement applies to the failure of its time, and not to the next one', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http')), turned(2, 'http', 'critical')]);
  acknowledge(harness, { node: 'web-1', check: 'http' });
  expect(who(harness)).toBe('ann');
  harness.journal('web-1', [turned(3, 'http', 'passing'), turned(4, 'http', 'critical')]);
  expect(who(harness)).toBeNull();
});

test('an acknowledged incident is part of a snapshot', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  acknowledge(harness, { incident: '1a2b3c4d-7' });
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(harness.fsm.state))) builder.addPiece(piece);
  expect(builder.finish().acknowledgements).toEqual(harness.fsm.state.acknowledgements);
});

test('the oldest acknowledgements are forgotten beyond the limit', () => {
  const harness = new FsmHarness();
  for (let i = 0; i <= acknowledgementsMax; i++) acknowledge(harness, { incident: `i-${i}` });
  const { acknowledgements } = harness.fsm.state;
  expect([acknowledgements.size, acknowledgements.has('i-0')]).toEqual([acknowledgementsMax, false]);
});

test('a link is valid only for its incident and its cluster', () => {
  const url = new URL(ackUrl('https://page.example', 'key', '1a2b3c4d-7'));
  expect(url.pathname).toBe('/v1/notify/ack');
  const signature = url.searchParams.get('signature')!;
  expect(isSigned('key', '1a2b3c4d-7', signature)).toBe(true);
  expect(isSigned('key', '1a2b3c4d-8', signature)).toBe(false);
  expect(isSigned('other', '1a2b3c4d-7', signature)).toBe(false);
  expect(isSigned('key', '1a2b3c4d-7', '')).toBe(false);
  const limited = new URL(ackUrl('x:', 'key', '1a2b3c4d-7', 'acme', true)).searchParams.get('signature')!;
  const isValidFor = (receiver?: string) => isSigned('key', '1a2b3c4d-7', limited, receiver);
  expect(['acme', 'ops', undefined].map(isValidFor)).toEqual([true, false, false]);
  // Before the leader has created a key, there are no links, and none is valid.
  expect(ackUrl('https://page.example', '', 'a')).toBe('');
  expect(isSigned('', '1a2b3c4d-7', new URL(ackUrl('x:', 'k', 'a')).searchParams.get('signature')!)).toBe(
    false,
  );
});

test('the leader creates one key for links, and accepts only links that it has signed', async () => {
  const cluster = new TestCluster('links');
  const leader = await cluster.grow(3);
  await cluster.settle(5_000);
  const keys = cluster.servers.map((server) => server.consensus!.fsm.state.linkKey);
  expect(keys[0]).toMatch(/^[0-9a-f]{64}$/);
  expect(new Set(keys).size).toBe(1);
  const peer: RpcPeer = { nodeId: 'a', node: 'web-1', kind: 'agent', clusterId: '' };
  const send = (fields: object) => {
    const params = { incident: '1a2b3c4d-7', node: '', check: '', by: 'ann', signature: null, ...fields };
    return until(cluster, leader.handlers!.calls['notify.acknowledge'](params, peer));
  };
  const signature = new URL(ackUrl('http://a', keys[0]!, '1a2b3c4d-7')).searchParams.get('signature');
  await expect(send({ signature })).rejects.toThrow('No open problem 1a2b3c4d-7');
  leader.consensus.fsm.state.notify.incidents.set('ops/1a2b3c4d-7', {
    id: '1a2b3c4d-7',
    alerts: [],
  } as never);
  await send({ signature });
  // The link takes ten people, and more only when the incident has a new failure.
  const { state } = leader.consensus.fsm;
  const { index } = state;
  expect(await send({ signature })).toEqual({ by: 'ann' });
  expect(state.index).toBe(index);
  for (let n = 2; n <= 10; n++) expect(await send({ signature, by: `p${n}` })).toEqual({ by: `p${n}` });
  expect(await send({ signature, by: 'bob' })).toEqual({ by: 'p10' });
  const alerts = [{ key: 'web-1/disk', notifiedOffset: state.events.last }];
  state.notify.incidents.set('ops/1a2b3c4d-7', { id: '1a2b3c4d-7', alerts } as never);
  expect(await send({ signature, by: 'bob' })).toEqual({ by: 'bob' });
  expect(await send({ by: 'eve' })).toEqual({ by: 'eve' });
  await expect(send({ signature, incident: '1a2b3c4d-8' })).rejects.toMatchObject({ status: 403 });
  expect([...leader.consensus!.fsm.state.acknowledgements.keys()]).toEqual(['1a2b3c4d-7']);
  await expect(send({ incident: '', node: 'x' })).rejects.toThrow('No node x');
  await expect(send({ incident: '', node: leader.name })).rejects.toThrow(
    /nothing to acknowledge: .* is alive/,
  );
});
