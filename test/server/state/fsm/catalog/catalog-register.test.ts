import { expect, test } from 'vitest';
import type { Body } from '../../../../../server/state/fsm/command.ts';
import { checkOf, FsmHarness, membershipOf, put, serviceOf } from '../../../fsm-harness.ts';

type Fields = Partial<Omit<Body<'catalog.register'>, 'kind' | 'v' | 'node'>>;

function register(name: string, fields: Fields = {}, id = ''): Body<'catalog.register'> {
  const host = { address: '10.1.0.1', datacenter: 'dc1', taggedAddresses: null, meta: null };
  const node = { name, id, ...host, skipUpdate: false };
  return { kind: 'catalog.register', node, service: null, checks: [], ...fields };
}

function externalCheck(id: string, status: string, serviceId = '') {
  return { ...checkOf(id, { status, serviceId }), node: 'db', serviceName: '', serviceTags: [] };
}

test('registering an external node twice emits its events once', () => {
  const harness = new FsmHarness();
  const body = register('db', {
    service: serviceOf('pg', { tags: ['a'] }),
    checks: [externalCheck('up', 'passing', 'pg')],
  });
  harness.commit(body);
  const { catalog } = harness.fsm.state;
  const before = { node: catalog.node('db'), check: catalog.check('db', 'up') };
  expect(before.node).toMatchObject({ external: true, state: 'alive', life: 1, createIndex: 1 });
  expect(before.check).toMatchObject({ serviceName: 'pg', serviceTags: ['a'] });
  harness.commit(body);
  expect({ node: catalog.node('db'), check: catalog.check('db', 'up') }).toEqual(before);
  expect(harness.newEvents()).toEqual(['node.joined >alive', 'service.registered >', 'check.added >passing']);
});

test('the catalog has the newest output of an external check', () => {
  const harness = new FsmHarness();
  harness.commit(register('db', { checks: [externalCheck('up', 'passing')] }));
  harness.newEvents();
  harness.commit(register('db', { checks: [{ ...externalCheck('up', 'passing'), output: '3 ms' }] }));
  expect(harness.newEvents()).toEqual([]);
  expect(harness.fsm.state.catalog.check('db', 'up')).toMatchObject({
    output: '3 ms',
    modifyIndex: 2,
    createIndex: 1,
  });
  harness.commit(register('db', { checks: [externalCheck('up', 'critical')] }));
  expect(harness.events).toMatchObject([
    { Kind: 'check.changed', From: 'passing', To: 'critical', Cause: 'operator' },
  ]);
});

test('a rejected registration changes nothing', () => {
  const harness = new FsmHarness();
  const outcome = harness.commit(register('db', { checks: [externalCheck('up', 'passing', 'pg')] }));
  expect(outcome.error?.message).toBe('failed inserting check: Missing service registration on node "db"');
  expect(harness.fsm.state.catalog.names()).toEqual([]);
  expect(harness.newEvents()).toEqual([]);
});

test('the name of a running agent cannot be registered', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  expect(harness.commit(register('web-1', {}, 'another-id')).error?.code).toBe('NAME_TAKEN');
  expect(harness.commit(register('web-1')).error).toBeNull();
  expect(harness.fsm.state.catalog.node('web-1')).toMatchObject({ address: '10.0.0.1', external: false });
});

test('a known node id with a new name renames the node', () => {
  const harness = new FsmHarness();
  harness.commit(register('db', { service: serviceOf('pg') }, 'uuid-1'));
  harness.commit(register('db-new', {}, 'uuid-1'));
  expect(harness.fsm.state.catalog.names()).toEqual(['db-new']);
  expect(harness.events.slice(2)).toMatchObject([
    { Kind: 'service.deregistered', Node: 'db', Cause: 'cascade' },
    { Kind: 'node.reaped', Node: 'db' },
    { Kind: 'node.joined', Node: 'db-new' },
  ]);
});

test('deregister removes a check, a service or a node; unknown ids are ignored', () => {
  const harness = new FsmHarness();
  const checks = [externalCheck('up', 'passing', 'pg'), externalCheck('disk', 'passing')];
  harness.commit(register('db', { service: serviceOf('pg'), checks }));
  harness.newEvents();
  const deregister = (serviceId: string, checkId: string) =>
    harness.commit({ kind: 'catalog.deregister', node: 'db', serviceId, checkId });
  deregister('', 'disk');
  deregister('pg', '');
  deregister('', '');
  deregister('', '');
  expect(harness.newEvents()).toEqual([
    'check.removed passing>',
    'check.removed passing>',
    'service.deregistered >',
    'node.reaped alive>',
  ]);
});

test('gossip does not change external nodes', () => {
  const harness = new FsmHarness();
  harness.commit(register('db'));
  harness.newEvents();
  harness.failed('db');
  harness.commit({ kind: 'node.left', node: 'db', life: 1, cause: 'operator' });
  harness.commitMembership(membershipOf(['id-s1']));
  expect(harness.newEvents()).toEqual([]);
});

test.each([
  ['alive', '_agent_reachability', ['check.added >warning']],
  ['failed', '_agent_reachability', []],
  ['left', '_agent_sync', []],
  ['unknown', '_agent_stalled', []],
])('for a node that is %s, a warning %s of the leader has the events %j', (state, id, events) => {
  const harness = new FsmHarness();
  if (state !== 'unknown') harness.alive('db');
  if (state === 'failed') harness.failed('db');
  if (state === 'left') harness.commit({ kind: 'node.left', node: 'db', life: 1, cause: 'leave' });
  harness.newEvents();
  harness.commit(register('db', { checks: [externalCheck(id, 'warning')] }, 'id-db'));
  expect(harness.newEvents()).toEqual(events);
});
