/** A target with a loopback address stays with one host. */
import { expect, test } from 'vitest';
import { planEdit } from '../../../../server/leader/applied/edit-plan.ts';
import { effectsOf } from '../../../../server/leader/applied/effects.ts';
import { commandOf, planApply } from '../../../../server/leader/applied/plan.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { finish, sourcesOf } from './sources.ts';

const target = (check: object, keys: object = {}) => ({
  name: 'grafana',
  checks: [{ id: 'a', interval: '1m', ...check }],
  ...keys,
});
const local = { http: 'http://localhost:3000/' };
const on = (node: string) => ({ select: { node } });

function cluster() {
  const harness = new FsmHarness();
  /** Applies the target through the agent of a host. An agent of release 1.3 has no `through`. */
  const apply = (definition: object, through?: string) => {
    const { state } = harness.fsm;
    const plan = finish(planApply(state, sourcesOf({ targets: [definition] }), false, null, false, through));
    const { warnings } = finish(effectsOf(state, plan));
    harness.commit({ kind: 'definitions.store', ...commandOf(plan, { by: '', token: '' }, 'dc1') });
    const stored = JSON.parse(state.applied.targets.get('grafana')!.source);
    return { stored, from: stored.from, isChanged: plan.changed.length > 0, warning: warnings[0] };
  };
  return { harness, apply };
}

test.each([local, { tcp: '127.8.9.10:80' }, { icmp: '::1' }, { http: 'http://[::1]:3000/' }])(
  '%j stays with the first host, whoever applies it again',
  (check) => {
    const { apply } = cluster();
    const first = apply(target(check), 'one');
    expect(first).toMatchObject({ from: on('one'), warning: expect.stringContaining('only one checks it') });
    expect(apply(target(check), 'two')).toMatchObject({ isChanged: false, warning: first.warning });
    expect(apply(first.stored, 'two').isChanged).toBe(false);
    expect(apply(target(check)).isChanged).toBe(false);
    expect(apply(target({ ...check, interval: '5m' }), 'two').from).toEqual(on('one'));
  },
);

test('a written from wins, and another address needs no host', () => {
  const { apply } = cluster();
  apply(target(local), 'one');
  expect(apply(target(local, { from: on('three') }), 'two').from).toEqual(on('three'));
  expect(apply(target(local, { From: { agents: 2 } }), 'two').stored).not.toHaveProperty('from');
  expect(apply(target({ http: 'https://example.com/' }), 'two').from).toBeUndefined();
  expect(apply(target(local), 'two').from).toEqual(on('two'));
});

test('a target with another address loses a from that is no longer written', () => {
  const { apply } = cluster();
  const remote = { http: 'https://example.com/' };
  apply(target(remote, { from: on('one') }), 'one');
  expect(apply(target(remote), 'one')).toMatchObject({ isChanged: true, from: undefined });
});

test('a target of release 1.3 keeps its agents, also when it is changed', () => {
  const { apply } = cluster();
  apply(target(local));
  expect(apply(target(local), 'two').isChanged).toBe(false);
  expect(apply(target({ ...local, interval: '5m' }), 'two')).toMatchObject({
    from: undefined,
    warning: expect.stringContaining('each agent checks its own host'),
  });
});

test('the web page stores the host that serves it', () => {
  const { plan } = finish(planEdit(cluster().harness.fsm.state, 'targets', target(local), null, null, 'one'));
  expect(JSON.parse(plan.changed[0]!.source).from).toEqual(on('one'));
});
