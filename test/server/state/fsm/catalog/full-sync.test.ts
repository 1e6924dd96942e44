import { expect, test } from 'vitest';
import type { OwnCheck, OwnService } from '../../../../../proto/schema/catalog.ts';
import type { CommandResult } from '../../../../../server/state/fsm/outcome.ts';
import { checkOf, FsmHarness, identityOf, put, serviceOf, turned } from '../../../fsm-harness.ts';

function sync(
  harness: FsmHarness,
  revision: number,
  checks: OwnCheck[],
  services: OwnService[] = [],
): CommandResult {
  const body = { kind: 'sync' as const, v: 1 as const, identity: identityOf('web-1') };
  return harness.commit({ ...body, journalId: 'journal-web-1', revision, services, checks });
}

test('corrections of anti-entropy have the cause sync', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http')), put(2, checkOf('old'))]);
  harness.newEvents();
  const checks = [checkOf('http', { status: 'critical', serviceId: 'shop' }), checkOf('new')];
  expect(sync(harness, 2, checks, [serviceOf('shop')])).toMatchObject({ repairs: 4, revision: 2 });
  expect(new Set(harness.events.map((event) => event.Cause))).toEqual(new Set(['sync']));
  expect(harness.newEvents()).toEqual([
    'check.removed passing>',
    'service.registered >',
    // The check `http` moves to the service.
    'check.removed passing>',
    'check.added >passing',
    'check.changed passing>critical',
    'check.added >passing',
  ]);
  expect(sync(harness, 2, checks, [serviceOf('shop')])).toMatchObject({ repairs: 0 });
  expect(harness.newEvents()).toEqual([]);
});

test('a comparison older than the journal is ignored', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http')), turned(2, 'http', 'critical')]);
  expect(sync(harness, 1, [checkOf('http')])).toMatchObject({ repairs: 0, revision: 2 });
  expect(harness.fsm.state.catalog.check('web-1', 'http')?.status).toBe('critical');
});

test('a new catalog learns the journal revision from a comparison', () => {
  const harness = new FsmHarness();
  expect(sync(harness, 57, [checkOf('http')])).toMatchObject({ repairs: 1, revision: 57 });
  harness.newEvents();
  expect(harness.journal('web-1', [turned(58, 'http', 'warning')]).revision).toBe(58);
  expect(harness.newEvents()).toEqual(['check.changed passing>warning']);
});

test('anti-entropy does not change rows of the leader', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  sync(harness, 0, []);
  expect(harness.fsm.state.catalog.check('web-1', 'serfHealth')?.status).toBe('passing');
});

test.each([
  checkOf('_node_maintenance', { status: 'passing' }),
  checkOf('_node_maintenance', { status: 'critical', serviceId: 'shop' }),
  checkOf('_service_maintenance:payroll', { status: 'critical', serviceId: 'shop' }),
  checkOf('_agent_sync', { status: 'passing' }),
  checkOf('http', { status: 'critical', type: 'maintenance' }),
])('an agent cannot forge a built-in check: $id, $status, type $type', (check) => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, check)]);
  expect(harness.fsm.state.catalog.check('web-1', check.id)).toBeUndefined();
  sync(harness, 1, [check]);
  expect(harness.fsm.state.catalog.check('web-1', check.id)).toBeUndefined();
});

test('at the limit of rows, no service is left without a check, and fleet checks still fit', () => {
  const harness = new FsmHarness();
  const services = Array.from({ length: 70 }, (_, at) => serviceOf(`shop-${at}`));
  const checks = services.flatMap(({ id }) =>
    ['http', 'tcp'].map((type) => checkOf(`${id}-${type}`, { serviceId: id })),
  );
  harness.fsm.state.applied.fleet_checks.set('disk', {
    kind: 'fleet_checks',
    name: 'disk',
    source: '{}',
    revision: 1,
  });
  checks.push(checkOf('disk', { definition: { FleetCheck: true } }));
  const head = { kind: 'sync', identity: identityOf('web-1'), journalId: 'j', revision: 0 } as const;
  const limit = { rowsMax: 100, bytesMax: 10_000_000, servicesMax: 100 };
  harness.commit({ ...head, services, checks, limit });
  const { catalog } = harness.fsm.state;
  const checked = new Set(catalog.checksOf('web-1').map(({ serviceId }) => serviceId));
  checked.delete('');
  expect(checked.size).toBeGreaterThan(20);
  expect(new Set(catalog.servicesOf('web-1').map(({ id }) => id))).toEqual(checked);
  expect(catalog.check('web-1', 'disk')).toBeDefined();
  expect(harness.commit({ ...head, services, checks, limit })).toMatchObject({ repairs: 0 });
});
