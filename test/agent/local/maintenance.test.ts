import { expect, test } from 'vitest';
import { LocalState } from '../../../agent/local/local-state.ts';
import { Maintenance, type SavedMaintenance } from '../../../agent/local/maintenance.ts';
import { ExpectedError } from '../../../proto/errors.ts';
import type { JournalDraft } from '../../../proto/schema/journal.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';

function setUp(
  kept: { value: SavedMaintenance | undefined } = { value: undefined },
  clock = new VirtualClock(),
) {
  const askTimeLeft = () => Promise.reject(new ExpectedError('NO_LEADER'));
  const records: JournalDraft[] = [];
  const state = new LocalState({ wallMs: () => 0, record: (draft) => void records.push(draft) });
  const maintenance = new Maintenance({
    clock,
    state,
    askTimeLeft,
    maintenance: {
      read: () => kept.value,
      write: (value) => {
        kept.value = value;
      },
      saved: async () => {},
    },
  });
  state.putService({
    ...{ id: 'shop', name: 'shop', tags: [], address: '', port: 0, meta: {}, taggedAddresses: {} },
    ...{ weights: { passing: 1, warning: 1 }, enableTagOverride: false, kind: '' },
  });
  return { state, maintenance, kept, records };
}

test('maintenance of node and service survives a restart, with its reason', () => {
  const { maintenance, kept } = setUp();
  maintenance.set(null, true, '');
  maintenance.set('shop', true, 'new shelves');
  const { state, maintenance: again } = setUp(kept);
  again.restore();
  expect(state.ownChecks().map(({ id, notes, status }) => [id, notes.split(',')[0], status])).toEqual([
    ['_node_maintenance', 'Maintenance mode is enabled for this node', 'critical'],
    ['_service_maintenance:shop', 'new shelves', 'critical'],
  ]);
});

test('enabling it again records nothing, and a disabled maintenance is not restored', () => {
  const { maintenance, kept, records, state } = setUp();
  for (let round = 0; round < 3; round++) maintenance.set('shop', true, 'x');
  expect(records.map(({ kind }) => kind)).toEqual(['service.put', 'check.put']);
  maintenance.set('shop', false, '');
  expect(kept.value).toEqual({});
  maintenance.set('shop', true, 'y');
  state.removeService('shop');
  maintenance.save();
  expect(kept.value).toEqual({});
});

test('an unknown service cannot be in maintenance', () => {
  const { maintenance, state } = setUp();
  maintenance.set('nope', true, '');
  expect(state.ownChecks()).toEqual([]);
});

test('without servers, a time limit continues after a restart, and enabling again replaces the limit', async () => {
  const clock = new VirtualClock();
  const { maintenance, kept } = setUp(undefined, clock);
  maintenance.set(null, true, '', 600_000);
  maintenance.set('shop', true, '', 60_000);
  maintenance.set('shop', true, 'for ever');
  await clock.settleFor(100_000);
  maintenance.stop();
  await clock.settleFor(100_000);
  const { state, maintenance: again } = setUp(kept, clock);
  again.restore();
  await clock.settleFor(399_000);
  expect(state.ownChecks()).toHaveLength(2);
  await clock.settleFor(2_000);
  expect(kept.value).toEqual({ shop: { reason: 'for ever' } });
});
