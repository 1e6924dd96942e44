import { expect, test } from 'vitest';
import { JournalReplay, reconcileCheckStates } from '../../../agent/local/restore-state.ts';
import type { SavedCheck } from '../../../checks/saved-check.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import type { JournalDraft, JournalRecord } from '../../../proto/schema/journal.ts';

function check(id: string, status = 'passing', serviceId = ''): OwnCheck {
  return { id, name: id, notes: '', status, output: '', serviceId, type: 'ttl', definition: {} };
}

const shop: OwnService = {
  ...{ id: 'shop', name: 'shop', tags: [], address: '', port: 0, meta: {}, taggedAddresses: {} },
  ...{ weights: { passing: 1, warning: 1 }, enableTagOverride: false, kind: '' },
};

type Draft = JournalDraft extends infer D ? (D extends unknown ? Omit<D, 'observedAtWallMs'> : never) : never;

function record(revision: number, draft: Draft): JournalRecord {
  return { ...draft, revision, observedAtWallMs: 0 } as JournalRecord;
}

function turned(revision: number, id: string, status: 'passing' | 'critical') {
  return record(revision, { kind: 'check.status', check: id, status, output: `${revision}`, cause: 'check' });
}

test('only records that are newer than the saved state are applied', () => {
  const replay = new JournalReplay({ services: [], checks: [check('a')], journalId: 'j', revision: 2 });
  replay.apply('j', turned(1, 'a', 'critical'));
  replay.apply('j', turned(2, 'a', 'passing'));
  expect(replay.rows('j').checks).toEqual([check('a')]);
  replay.apply('j', turned(3, 'a', 'critical'));
  expect(replay.rows('j').checks).toMatchObject([{ status: 'critical', output: '3' }]);
});

test('all records of a new journal are applied', () => {
  const replay = new JournalReplay({ services: [], checks: [check('a')], journalId: 'old', revision: 900 });
  replay.apply('new', turned(1, 'a', 'critical'));
  expect(replay.rows('new').checks).toMatchObject([{ status: 'critical' }]);
});

test('records of a journal that was replaced before the last save are not applied', () => {
  const saved = { services: [], checks: [check('a')], journalId: 'new', revision: 0 };
  const replay = new JournalReplay(saved);
  replay.apply('old', turned(1, 'a', 'critical'));
  expect(replay.rows('new').checks).toEqual([check('a')]);

  const longer = new JournalReplay(saved);
  longer.apply('old', record(1, { kind: 'check.put', check: check('b') }));
  longer.apply('new', turned(1, 'a', 'critical'));
  expect(longer.rows('new').checks).toMatchObject([{ id: 'a', status: 'critical' }]);
});

test('services and checks are added and removed, a service with its checks', () => {
  const replay = new JournalReplay({ services: [], checks: [check('a')] });
  replay.apply('j', record(1, { kind: 'service.put', service: shop }));
  replay.apply('j', record(2, { kind: 'check.put', check: check('b', 'pending', 'shop') }));
  replay.apply('j', record(3, { kind: 'check.put', check: check('c') }));
  expect(replay.rows('j')).toMatchObject({
    services: [shop],
    checks: [{ id: 'a' }, { id: 'b' }, { id: 'c' }],
  });
  replay.apply('j', record(4, { kind: 'check.remove', check: 'a' }));
  replay.apply('j', record(5, { kind: 'service.remove', service: 'shop' }));
  replay.apply('j', turned(6, 'gone', 'critical'));
  expect(replay.rows('j')).toEqual({ services: [], checks: [check('c')] });
});

test('an older check state gets the status of the catalog entry, and its counters are reset', () => {
  const state: SavedCheck = {
    ...{ id: 'a', fingerprint: 'f', status: 'passing', result: 'critical', successes: 0, failures: 1 },
    ...{ output: 'x', changedWallMs: 5, resultWallMs: 6, statusForMs: 7 },
  };
  const rows = { services: [], checks: [{ ...check('a', 'critical'), output: 'down' }, check('b')] };
  expect(reconcileCheckStates([state, { ...state, id: 'b' }], rows, 7)).toEqual([
    {
      ...state,
      status: 'critical',
      output: 'down',
      result: null,
      failures: 0,
      statusForMs: 0,
    },
    { ...state, id: 'b' },
  ]);
});

test('a check without saved state gets the status of the catalog entry', () => {
  const rows = { services: [], checks: [{ ...check('a', 'critical'), output: 'down' }] };
  expect(reconcileCheckStates([], rows, 7)).toMatchObject([
    { id: 'a', fingerprint: '', status: 'critical', output: 'down', changedWallMs: 7, resultWallMs: null },
  ]);
});
