import { expect, test } from 'vitest';
import { LocalState } from '../../../agent/local/local-state.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import type { JournalDraft } from '../../../proto/schema/journal.ts';

const shop: OwnService = {
  id: 'shop',
  name: 'shop',
  tags: [],
  address: '',
  port: 80,
  meta: {},
  taggedAddresses: {},
  weights: { passing: 1, warning: 1 },
  enableTagOverride: false,
  kind: '',
};

const door: OwnCheck = {
  id: 'door',
  name: 'the door opens',
  notes: '',
  status: 'pending',
  output: '',
  serviceId: 'shop',
  type: 'tcp',
  definition: {},
};

function newState(saved?: ConstructorParameters<typeof LocalState>[1]) {
  const records: JournalDraft[] = [];
  const ports = { wallMs: () => 1_000, record: (draft: JournalDraft) => void records.push(draft) };
  return { state: new LocalState(ports, saved), records };
}

test('only changes are recorded, with their time', () => {
  const { state, records } = newState();
  state.putService(shop);
  state.putService({ ...shop });
  state.putCheck(door);
  state.changeStatus('door', 'passing', 'open', 'check');
  state.changeStatus('door', 'passing', 'still open', 'check');
  state.changeStatus('door', 'critical', 'stuck', 'check');
  expect(records.map(({ kind }) => kind)).toEqual([
    'service.put',
    'check.put',
    'check.status',
    'check.status',
  ]);
  expect(records[3]).toEqual({
    kind: 'check.status',
    check: 'door',
    service: { id: 'shop', name: 'shop' },
    status: 'critical',
    output: 'stuck',
    cause: 'check',
    observedAtWallMs: 1_000,
  });
});

test('the output is that of the last status change', () => {
  const { state } = newState();
  state.putCheck(door);
  state.changeStatus('door', 'passing', 'open', 'check');
  state.changeStatus('door', 'passing', 'open since noon', 'check');
  expect(state.check('door')?.output).toBe('open');
});

test('a new definition keeps the status', () => {
  const { state, records } = newState();
  state.putCheck(door);
  state.changeStatus('door', 'passing', 'open', 'check');
  state.putCheck({ ...door, notes: 'ask Ann' });
  expect(records.at(-1)).toMatchObject({
    kind: 'check.put',
    check: { status: 'passing', output: 'open', notes: 'ask Ann' },
  });
});

test('a service is removed with its checks, in one record', () => {
  const { state, records } = newState({
    services: [shop],
    checks: [door, { ...door, id: 'disk', serviceId: '' }],
  });
  state.removeService('shop');
  expect(state.ownChecks().map(({ id }) => id)).toEqual(['disk']);
  expect(records).toMatchObject([{ kind: 'service.remove', service: 'shop' }]);
});

test('after a restart only differences are recorded', () => {
  const before = newState();
  before.state.putService(shop);
  before.state.putCheck(door);
  const saved = { services: before.state.ownServices(), checks: before.state.ownChecks() };
  const { state, records } = newState(saved);
  state.putService({ ...shop, port: 81 });
  state.putCheck(door);
  expect(records).toMatchObject([{ kind: 'service.put', service: { port: 81 } }]);
});

test('removing unknown services and checks records nothing', () => {
  const { state, records } = newState();
  state.removeCheck('nope');
  state.removeService('nope');
  expect(records).toEqual([]);
});

test('listeners get each status change once, with the old status', () => {
  const { state } = newState();
  state.putService(shop);
  state.putCheck(door);
  const changes: string[] = [];
  const end = state.onStatusChange(({ check, from, to, cause, observedAtWallMs }) =>
    changes.push(`${check.serviceId}/${check.id} ${from}→${to} by ${cause} at ${observedAtWallMs}`),
  );
  state.changeStatus('door', 'critical', 'refused', 'check');
  state.changeStatus('door', 'critical', 'refused again', 'check');
  end();
  state.changeStatus('door', 'passing', '', 'check');
  expect(changes).toEqual(['shop/door pending→critical by check at 1000']);
});
