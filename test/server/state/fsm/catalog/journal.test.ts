import { expect, test } from 'vitest';
import { LocalState } from '../../../../../agent/local/local-state.ts';
import type { JournalRecord } from '../../../../../proto/schema/journal.ts';
import { checkOf, FsmHarness, put, serviceOf, startMs, turned } from '../../../fsm-harness.ts';

test('each journal record is applied once', () => {
  const harness = new FsmHarness();
  const records = [put(1, checkOf('http')), turned(2, 'http', 'critical'), turned(3, 'http', 'passing')];
  expect(harness.journal('web-1', records.slice(0, 2)).revision).toBe(2);
  expect(harness.journal('web-1', records).revision).toBe(3);
  expect(harness.journal('web-1', records).revision).toBe(3);
  expect(harness.newEvents()).toEqual([
    'node.joined >alive',
    'check.added >passing',
    'check.changed passing>critical',
    'check.changed critical>passing',
  ]);
});

test("a short failure between two deliveries has the agent's times", () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [
    put(1, checkOf('http')),
    turned(2, 'http', 'critical'),
    turned(3, 'http', 'passing'),
  ]);
  const changes = harness.events.filter((event) => event.Kind === 'check.changed');
  expect(changes.map((event) => Date.parse(event.ObservedAt) - startMs)).toEqual([2, 3]);
  expect(changes.map((event) => event.Revision)).toEqual([2, 3]);
  expect(changes[0]).toMatchObject({
    Node: 'web-1',
    Check: 'http',
    Output: 'run 2',
    Cause: 'check',
    Life: 1,
  });
  expect(harness.fsm.state.catalog.check('web-1', 'http')?.output).toBe('run 3');
});

test('records after a missing revision are not applied', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  harness.newEvents();
  expect(harness.journal('web-1', [turned(3, 'http', 'critical')]).revision).toBe(1);
  expect(harness.newEvents()).toEqual([]);
});

test('a new journal starts at 1; a known journal continues on a new catalog', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http')), turned(2, 'http', 'critical')]);
  harness.newEvents();
  expect(harness.journal('web-1', [turned(7, 'http', 'passing')], 'second').revision).toBe(0);
  expect(harness.journal('web-1', [turned(1, 'http', 'passing')], 'second').revision).toBe(1);
  expect(harness.newEvents()).toEqual(['check.changed critical>passing']);

  const fresh = new FsmHarness();
  expect(fresh.journal('web-1', [turned(58, 'http', 'critical')]).revision).toBe(58);
  expect(fresh.journal('web-1', [turned(58, 'http', 'critical')]).revision).toBe(58);
  expect(fresh.newEvents()).toEqual(['node.joined >alive', 'check.added >critical']);
});

test('writing an equal row changes no index and emits no event', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  const before = harness.fsm.state.catalog.check('web-1', 'http');
  harness.newEvents();
  harness.journal('web-1', [put(2, checkOf('http', { output: 'another output, same status' }))]);
  expect(harness.fsm.state.catalog.check('web-1', 'http')).toBe(before);
  expect(harness.newEvents()).toEqual([]);
});

test('a check has the current name and tags of its service', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [
    {
      kind: 'service.put',
      revision: 1,
      observedAtWallMs: startMs,
      service: serviceOf('shop', { tags: ['v1'] }),
    },
    put(2, checkOf('shop-http', { serviceId: 'shop' })),
  ]);
  expect(harness.newEvents()).toEqual(['node.joined >alive', 'service.registered >', 'check.added >passing']);
  harness.journal('web-1', [
    {
      kind: 'service.put',
      revision: 3,
      observedAtWallMs: startMs,
      service: serviceOf('shop', { tags: ['v2'] }),
    },
  ]);
  const check = harness.fsm.state.catalog.check('web-1', 'shop-http');
  expect(check).toMatchObject({ serviceName: 'shop', serviceTags: ['v2'], modifyIndex: 2 });
  harness.journal('web-1', [
    { kind: 'service.remove', revision: 4, observedAtWallMs: startMs, service: 'shop' },
  ]);
  expect(harness.fsm.state.catalog.check('web-1', 'shop-http')).toBeUndefined();
  expect(harness.newEvents()).toEqual([
    'service.updated >',
    'check.updated passing>passing',
    'check.removed passing>',
    'service.deregistered >',
  ]);
});

test('maintenance events have the reason', () => {
  const harness = new FsmHarness();
  const row = checkOf('_service_maintenance:shop', {
    status: 'critical',
    notes: 'new disks',
    serviceId: 'shop',
    type: 'maintenance',
  });
  harness.journal('web-1', [put(1, checkOf('_node_maintenance', { status: 'critical' })), put(2, row)]);
  expect(harness.events.at(-1)).toMatchObject({ Service: 'shop', Output: 'new disks', Cause: 'maintenance' });
  harness.journal('web-1', [
    { kind: 'check.remove', revision: 3, observedAtWallMs: startMs, check: '_service_maintenance:shop' },
  ]);
  expect(harness.newEvents()).toEqual([
    'node.joined >alive',
    'maintenance.started >maintenance',
    'maintenance.started >maintenance',
    'maintenance.ended maintenance>',
  ]);
});

test('maintenance events have an author', () => {
  const Evidence = { By: '', AccessorID: 'token-1' };
  const harness = new FsmHarness();
  const common = { observedAtWallMs: startMs, accessorId: 'token-1' };
  harness.journal('web-1', [
    {
      kind: 'check.put',
      revision: 1,
      ...common,
      check: checkOf('_node_maintenance', { status: 'critical' }),
    },
    { kind: 'check.remove', revision: 2, ...common, check: '_node_maintenance' },
  ]);
  const events = harness.events.filter(({ Kind }) => Kind.startsWith('maintenance.'));
  expect(events.map((event) => event.Evidence)).toEqual([Evidence, Evidence]);
});

test('an agent cannot write rows of the leader', () => {
  const harness = new FsmHarness();
  harness.alive('web-1');
  harness.newEvents();
  harness.journal('web-1', [
    turned(1, 'serfHealth', 'critical'),
    { kind: 'check.remove', revision: 2, observedAtWallMs: startMs, check: 'serfHealth' },
    put(3, checkOf('serfHealth', { status: 'critical' })),
    { kind: 'service.put', revision: 4, observedAtWallMs: startMs, service: serviceOf('consul') },
  ]);
  expect(harness.newEvents()).toEqual([]);
  expect(harness.fsm.state.catalog.check('web-1', 'serfHealth')?.status).toBe('passing');
  expect(harness.fsm.state.catalog.servicesOf('web-1')).toEqual([]);
});

test('a status change of a removed check is still an event', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  harness.commit({ kind: 'catalog.deregister', node: 'web-1', serviceId: '', checkId: 'http' });
  harness.newEvents();
  harness.journal('web-1', [turned(2, 'http', 'critical')]);
  expect(harness.newEvents()).toEqual(['check.added >critical']);

  harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
  harness.journal('web-1', [turned(3, 'http', 'passing'), put(4, checkOf('late'))]);
  expect(harness.newEvents()).toEqual([
    'check.removed critical>',
    'node.left alive>left',
    'check.changed >passing',
  ]);
  expect(harness.fsm.state.catalog.checksOf('web-1')).toEqual([]);
});

test('dropped records and agent notices are events', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [
    { kind: 'lost', revision: 1, observedAtWallMs: startMs, count: 12, sinceWallMs: startMs - 5000 },
    {
      kind: 'event',
      revision: 2,
      observedAtWallMs: startMs,
      event: 'security.rejected',
      output: '40 packets',
      evidence: { top: ['10.9.9.9'] },
    },
  ]);
  expect(harness.events.slice(1)).toMatchObject([
    { Kind: 'journal.lost', Evidence: { Count: 12, Since: '2026-11-22T03:11:55.000Z' }, Cause: 'overflow' },
    { Kind: 'security.rejected', Output: '40 packets', Cause: 'security', Revision: 2 },
  ]);
});

test.each([
  ['right behind what the catalog holds', 3, 1],
  ['partly applied already', 5, 1],
  ['applied as a whole', 10, 0],
  ['with a hole before it', 2, 0],
])('a range of dropped records, %s', (_, held, times) => {
  const harness = new FsmHarness();
  const before = Array.from({ length: held }, (__, index) => turned(index + 1, 'http', 'passing'));
  harness.journal('web-1', before);
  const gap = {
    kind: 'lost',
    revision: 10,
    observedAtWallMs: startMs,
    count: 7,
    sinceWallMs: startMs,
  } as const;
  harness.journal('web-1', [gap]);
  harness.journal('web-1', [gap]);
  expect(harness.events.filter((event) => event.Kind === 'journal.lost')).toHaveLength(times);
  expect(harness.fsm.state.catalog.node('web-1')?.revision).toBe(times === 1 ? 10 : held);
});

test('the event of a check that the catalog has lost still names its service', () => {
  const harness = new FsmHarness();
  const record = { ...turned(1, 'http', 'critical'), service: { id: 'shop-1', name: 'shop' } };
  harness.journal('web-1', [record as ReturnType<typeof turned>]);
  expect(harness.events.at(-1)).toMatchObject({ Check: 'http', Service: 'shop-1', ServiceName: 'shop' });
});

test('a check that fails right after its agent returns keeps its labels and start period', () => {
  const harness = new FsmHarness();
  const definition = { StartPeriodMs: 0, Labels: { team: 'shop' } };
  const records: JournalRecord[] = [];
  const agent = new LocalState({
    wallMs: () => startMs,
    record: (draft) => void records.push({ ...draft, revision: records.length + 1 }),
  });
  agent.putCheck({ ...checkOf('http'), status: 'passing', definition });
  harness.journal('web-1', records);
  harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
  harness.alive('web-1');

  agent.changeStatus('http', 'critical', 'refused', 'check');
  harness.journal('web-1', records);
  expect(harness.fsm.state.problems.get('web-1')?.get('http')).toMatchObject({
    subject: { labels: { team: 'shop' } },
    start: { periodMs: 0 },
  });
});

test.each(['_node_maintenance', '_agent_sync'])('a status change does not create the check %s', (id) => {
  const harness = new FsmHarness();
  harness.journal('web-1', [turned(1, id, 'passing')]);
  expect(harness.fsm.state.catalog.check('web-1', id)).toBeUndefined();
});

test('a new output reaches the problem without an event, unless it is for another status or a built-in check', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('db')), turned(2, 'db', 'critical')]);
  harness.newEvents();
  const record = { kind: 'check.output', observedAtWallMs: startMs, check: 'db' } as const;
  harness.journal('web-1', [
    { ...record, revision: 3, status: 'critical', output: 'is not running' },
    { ...record, revision: 4, status: 'warning', output: 'outdated' },
    { ...record, revision: 5, check: 'serfHealth', status: 'passing', output: 'forged' },
  ]);
  const { problems, catalog } = harness.fsm.state;
  expect(problems.get('web-1')?.get('db')?.output).toBe('is not running');
  expect(catalog.check('web-1', 'serfHealth')!.output).not.toBe('forged');
  expect(harness.newEvents()).toEqual([]);
});

test('maintenance keeps its length if it begins before a host with a wrong clock has rejoined', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, checkOf('http'))]);
  harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });
  const TimeLimit = { ID: 1, DurationMs: 60_000, UntilMs: 60_000 };
  const check = { ...checkOf('_node_maintenance'), type: 'maintenance', status: 'critical' } as const;
  const record = put(2, { ...check, definition: { TimeLimit } });
  harness.journal('web-1', [{ ...record, observedAtWallMs: 0, ageMs: 0 }]);
  expect(harness.fsm.state.maintenanceLimits.get('web-1')?.get(check.id)?.durationMs).toBe(60_000);
});
