import { expect, test } from 'vitest';
import { fullAccess } from '../../../../../proto/acl/access.ts';
import { catalogRead } from '../../../../../server/state/reads/catalog.ts';
import { resultOf } from '../../../../../server/state/reads/read.ts';
import { checkOf, FsmHarness, identityOf, serviceOf } from '../../../fsm-harness.ts';

function announced() {
  const harness = new FsmHarness();
  const { state } = harness.fsm;
  const sync = (status: string, services = [serviceOf('shop')]) => {
    const checks = services.map(({ id }) => checkOf(id, { status, serviceId: id }));
    harness.commit({
      kind: 'sync',
      identity: identityOf('web-1'),
      journalId: 'j',
      revision: state.index,
      services,
      checks,
    });
  };
  harness.alive('web-1');
  sync('passing');
  harness.commit({ kind: 'restart.begin', node: 'web-1' });
  const read = (forDns = true) =>
    resultOf(catalogRead, state, { of: 'service', name: 'shop', forDns }, fullAccess);
  const isInDns = (forDns = true) => {
    const { services, checks } = read(forDns).rows;
    return services.length === 1 && checks.every(({ status }) => status === 'passing');
  };
  const leave = () => harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
  return { harness, sync, read, isInDns, leave };
}

test('an instance stays in DNS at each step of a restart, while other readers see the stop', () => {
  const { harness, sync, isInDns, leave } = announced();
  const steps = [leave, () => harness.alive('web-1'), () => sync('pending'), () => sync('passing')];
  const seen = steps.map((step) => {
    step();
    return [isInDns(), isInDns(false)];
  });
  expect(seen).toEqual([
    [true, false],
    [true, false],
    [true, false],
    [true, true],
  ]);
});

test('so does the instance of an agent that stops without leaving', () => {
  const { harness, isInDns } = announced();
  harness.failed('web-1');
  expect([isInDns(), isInDns(false)]).toEqual([true, false]);
});

test('a crash soon after the restart takes the instance out', () => {
  const { harness, sync, isInDns, leave } = announced();
  leave();
  harness.alive('web-1');
  sync('passing');
  harness.commit({ kind: 'node.failed', node: 'web-1', life: 2, evidence: null });
  expect(isInDns()).toBe(false);
});

test('a restart that does not end takes the instance out, and wakes the readers', () => {
  const { harness, read, isInDns, leave } = announced();
  leave();
  const { index } = read();
  harness.commit({ kind: 'restart.expire' });
  expect(isInDns()).toBe(true);
  harness.clusterMs += 20_000;
  harness.commit({ kind: 'restart.expire' });
  expect(isInDns()).toBe(false);
  expect(read().index).toBeGreaterThan(index);
});

test.each([
  ['fails', 'critical', 'shop'],
  ['is no longer registered', 'passing', 'blog'],
])('an instance that %s after the restart leaves at once', (_, status, service) => {
  const { harness, sync, isInDns, leave } = announced();
  leave();
  harness.alive('web-1');
  sync(status, [serviceOf(service)]);
  expect(isInDns()).toBe(false);
});
