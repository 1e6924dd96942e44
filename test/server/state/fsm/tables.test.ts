/** What must hold for every table. A new table needs a command in `filled`. */

import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { subscriberUpdateOf } from '../../../../server/notify/decide/subscribers/event-content.ts';
import type { StateRecord } from '../../../../server/state/fsm/core-state.ts';
import { clientIndex } from '../../../../server/state/fsm/events/skipped-indexes.ts';
import { listProblems } from '../../../../server/state/fsm/problems/list.ts';
import type { RemovedInstances } from '../../../../server/state/fsm/problems/state.ts';
import { isRestored, recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import {
  encodeState,
  recordKinds,
  StateBuilder,
  stateOf,
  viewState,
} from '../../../../server/state/fsm/snapshot.ts';
import {
  emptyState,
  type State,
  type TableName,
  tableIndex,
  tables,
} from '../../../../server/state/fsm/state.ts';
import { silenceCommand } from '../../../sim/histories/commands.ts';
import { loginOf, methodOf, roleOf, ruleOf } from '../../api/acl/fixtures.ts';
import { applicant, hostOf, joinTokenOf, tokenFields } from '../../api/enrollment/fixtures.ts';
import { checkOf, FsmHarness, membershipOf, put, serviceOf, turned } from '../../fsm-harness.ts';
import { operationOf, sessionOf } from './kv/fixtures.ts';
import { operatorSettings } from './operator-settings.ts';

/** Has records of every kind. */
function filled(): FsmHarness {
  const harness = new FsmHarness();
  restore(harness, harness.fsm.state);
  harness.commitMembership(membershipOf(['id-s1', 'id-s2']));
  harness.commit({ kind: 'events.skip', to: 100, reason: 'recovered' });
  const service = {
    kind: 'service.put',
    revision: 1,
    observedAtWallMs: 0,
    service: serviceOf('shop'),
  } as const;
  harness.journal('web-1', [service, put(2, checkOf('http'))]);
  harness.commit({ kind: 'restart.begin', node: 'web-1' });
  harness.failed('web-1');
  const cart = { ...service, service: serviceOf('cart') };
  harness.journal('web-9', [
    cart,
    put(2, checkOf('cart', { serviceId: 'cart' })),
    turned(3, 'cart', 'critical'),
  ]);
  harness.clusterMs += 60_000;
  harness.journal('web-9', [
    { kind: 'service.remove', revision: 4, observedAtWallMs: harness.wallMs, service: 'cart' },
  ]);
  harness.journal('web-9', [
    { ...service, revision: 5, service: serviceOf('till') },
    put(6, checkOf('till', { serviceId: 'till', status: 'critical' })),
    { kind: 'service.remove', revision: 7, observedAtWallMs: harness.wallMs, service: 'till' },
  ]);
  harness.journal('db-1', [
    put(1, checkOf('a', { status: 'critical' })),
    turned(2, 'a', 'passing'),
    turned(3, 'a', 'critical'),
    put(4, checkOf('b', { status: 'pending' })),
  ]);
  harness.commit({ kind: 'node.retire', node: 'db-1', isLeaving: true });
  harness.alive('db-2');
  harness.journal('db-4', [
    put(1, checkOf('_node_maintenance', { type: 'maintenance', status: 'critical' })),
  ]);
  harness.commit({ kind: 'node.left', node: 'db-4', life: 1, cause: 'leave' });
  for (const id of ['held', 'ended']) {
    harness.commit({ kind: 'session.create', id, session: sessionOf('db-1', { behavior: 'delete' }) });
    harness.commit({
      kind: 'kv.write',
      operations: [operationOf('lock', id, { session: id })],
      bytesMax: 1e6,
    });
  }
  harness.commit({ kind: 'session.destroy', id: 'ended' });
  harness.commit({ kind: 'node.left', node: 'db-2', life: 1, cause: 'leave' });
  harness.commit({ kind: 'node.reap', node: 'db-2', life: 1 });
  const initial = {
    host: hostOf('s1', 'server'),
    caFingerprint: 'ca',
    joinTokens: [joinTokenOf('join')],
    ...tokenFields(),
  };
  harness.commit({ kind: 'enrollment.init', ...initial });
  harness.commit({ kind: 'enrollment.enroll', ...applicant('gone'), ...tokenFields() });
  harness.commit({ kind: 'node.retire', node: 'gone', isLeaving: false });
  for (const body of operatorSettings) harness.commit(body);
  harness.commit({ kind: 'acl.role.put', create: true, role: roleOf('web') });
  harness.commit({ kind: 'acl.authMethod.put', method: methodOf({ JWKSURL: 'http://nomad' }) });
  harness.commit({ kind: 'acl.bindingRule.put', create: true, rule: ruleOf('role', 'web') });
  harness.commit(loginOf(harness.fsm.state.acl, 'secret', { roles: [{ id: '', name: 'web' }] }));
  harness.commit({ kind: 'cursor.put', name: 'pager', offset: 1 }, { client: 'c', key: 'k' });
  harness.commit({
    kind: 'leader.elected',
    node: 's1',
    nodeId: 'id-s1',
    term: 1,
    leaderlessSinceWallMs: 1,
  });
  harness.commit({ kind: 'level.supported', level: commandLevels.supported + 1 });
  harness.commit({ kind: 'cluster.timezone', timezone: 'Europe/Berlin' });
  // Only an upgrade adds these.
  harness.fsm.state.keptZones.add('status_page  UTC');
  harness.commit({ kind: 'clock.step', stepMs: 0 });
  harness.commit({ kind: 'server.ban', id: 'id-s2', banned: true });
  harness.commit({
    kind: 'outage.begin',
    scope: 'tag a',
    members: [],
    failing: 5,
    total: 9,
    withinMs: 1,
  });
  harness.commit(silenceCommand('long', 'x', 3_600_000));
  harness.commit({ kind: 'indexes.skip' });
  harness.commit({ kind: 'notify.linkKey', key: 'key' });
  harness.commit({ kind: 'notify.settings', pageUrl: 'https://a.example', timezone: '' });
  const warning = { kind: 'disk', subject: 'id-s1', node: 's1', output: 'full', receivers: ['ops'] } as const;
  harness.commit({ kind: 'warning.begin', warning });
  const head = { id: '1', receiver: 'ops', lane: 'a', kind: 'single', scope: '', hasEnded: false } as const;
  const about = { sequence: 1, receiver: 'ops', incident: '1', number: 2, kind: 'repeat' } as const;
  const notification = {
    ...about,
    lane: 'a',
    severity: 'critical',
    alerts: [],
    total: 0,
    createdWallMs: 1,
  } as const;
  const result = { ...about, atWallMs: 1, title: '', result: 'failed', detail: '' } as const;
  const record = {
    severity: null,
    suppressedBy: null,
    isAcknowledged: false,
    releasedClusterMs: null,
    parent: '',
  };
  harness.commit({
    kind: 'notify.store',
    rows: [
      ['incidents', 'ops/1', { ...head, number: 1, notifiedClusterMs: 0, alerts: [] }],
      ['problems', '1', { ...record, due: [], announced: null, ended: null }],
      ['flaps', 'a', { atClusterMs: 1, samples: 0, flapping: false }],
      ['queued', '1', notification],
      ['failed', '1', { notification, result }],
      ['recent', '1', result],
      ['receivers', 'ops', { delivered: 0, failed: 0, destination: 'a' }],
      ['position', '', { offset: 1, sequence: 1 }],
    ],
    receipts: [['ops/1', { acceptedNumber: 1 }]],
    updates: [subscriberUpdateOf('problem 1', listProblems(harness.fsm.state, harness)[0]!, 'critical')],
  });
  harness.define({
    targets: [
      { name: 'blog', meta: { site: 'porto' }, checks: [{ id: 'port', tcp: 'blog:80', interval: '5s' }] },
    ],
  });
  harness.define({
    cron_jobs: [{ name: 'backup', every: '24h' }],
    fleet_checks: [{ id: 'old', tcp: 'db:80', interval: '5s' }],
  });
  harness.commit({
    kind: 'definitions.store',
    statusKeys: ['title'],
    fromPage: [],
    toPage: ['ops'],
    choices: [{ name: 'ops', destination: '1a2b3c4d', choice: 'defaults' }],
    author: { by: 'ann', marks: [] },
    after: harness.fsm.state.appliedRevision,
    datacenter: 'dc1',
    put: [],
    remove: [{ kind: 'fleet_checks', name: 'old' }],
    prune: {},
    notify: JSON.stringify({ receivers: [{ name: 'ops', type: 'slack', url: 'https://example.com' }] }),
    statusPage: JSON.stringify({ title: 'Status' }),
    event: { Output: '', Evidence: null },
  });
  harness.commit({
    kind: 'fleet.maintenance',
    node: 'backup',
    enable: true,
    reason: '',
    durationMs: 60_000,
  });
  harness.commit({ kind: 'targets.assign', moves: [['blog', ['db-1']]] });
  const times = { atWallMs: 0, count: 1, lowMs: 5, meanMs: 5, highMs: 5, lastMs: 5, agents: ['db-1'] };
  harness.commit({ kind: 'responseTimes.add', batchId: 'b', entries: [{ id: 'blog/port', ...times }] });
  harness.fsm.state.failingDependents.set('blog', { nodes: ['internet'], services: [], recoveryMs: 20_000 });
  // The session would end in a restore while its node is away.
  harness.fsm.state.restarts.set('db-3', {
    durationMs: 1,
    index: 1,
    term: 1,
    endClusterMs: 1,
    nodeId: 'id-db-3',
    offset: 1,
  });
  harness.fsm.state.remoteSilentMs.set('till-1', 20_000);
  // Only the failure of a site that has a host is restored.
  const { catalog } = harness.fsm.state;
  catalog.putNode({ ...catalog.node('blog')!, name: 'lisbon', appliedAs: 'sites' });
  catalog.removedTitles.set('shop', 'Shop');
  const [{ node, subject, minPassing }] = [...harness.fsm.state.removedInstances.values()] as [
    RemovedInstances,
  ];
  harness.fsm.state.awaitedServices.set(subject.serviceName, {
    node,
    subject,
    minPassing,
    goneWallMs: 1,
    missingClusterMs: null,
  });
  const remote = { site: 'lisbon', failedAfterMs: 60_000, sleeps: false };
  catalog.putNode({
    ...catalog.node('web-1')!,
    name: 'till-1',
    id: 'id-till-1',
    meta: { site: 'lisbon' },
    remote,
  });
  harness.fsm.state.siteFailures.set('lisbon', {
    offset: 1,
    changedClusterMs: 1,
    returns: null,
    missed: { hosts: ['till-1'], times: 1 },
  });
  Object.assign(harness.fsm.state, { remoteOutage: { isOpen: false, changedClusterMs: 1 } });
  // It would take 10,000 removed nodes.
  harness.fsm.state.tracks.node.forgottenRecordedMs = 1;
  harness.commit({ kind: 'restore.begin', id: 'next' });
  const staged = { ...emptyState('log'), keys: harness.fsm.state.keys };
  harness.commit({ kind: 'restore.piece', id: 'next', number: 1, records: bytesOf(staged) });
  return harness;
}

const bytesOf = (state: State) => encode(viewState(state).records);
const kindsOf = (state: State) => [...new Set(viewState(state).records.map(([kind]) => kind))];

function restore(harness: FsmHarness, saved: State): void {
  const records = encode(recordsIn(1, bytesOf(saved), commandLevels.supported));
  harness.commit({ kind: 'restore.begin', id: 'r' });
  harness.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
  expect(harness.commit({ kind: 'restore.finish', id: 'r', pieces: 1 }).error).toBeNull();
}

function changedTables({ fsm: { state } }: FsmHarness): TableName[] {
  return tables.map(({ name }) => name).filter((name) => tableIndex(state, name) === clientIndex(state));
}

test('no two tables share a name, a field, a record kind or a command kind', () => {
  const lists = [
    tables.map(({ name }) => name),
    tables.flatMap((table) => Object.keys(table.empty())),
    ['head', ...tables.flatMap(({ records }) => Object.keys(records))],
    tables.flatMap(({ commands }) => Object.keys(commands)),
  ];
  for (const names of lists) expect(names).toEqual([...new Set(names)]);
});

test('no command needs a higher command level than this version supports', () => {
  const levels = tables.flatMap(({ commands }) => Object.values(commands).map(({ level = 0 }) => level));
  expect(Math.max(...levels)).toBeLessThanOrEqual(commandLevels.supported);
});

test('empty tables write no records, which an older server could not read', () => {
  expect(kindsOf(emptyState('log'))).toEqual(['head', 'indexFloor']);
});

test('every field of every table is saved and loaded', () => {
  const { state } = filled().fsm;
  // Only snapshots of earlier command levels have the kind `notify`.
  expect(kindsOf(state)).toEqual(['head', ...recordKinds.keys().filter((kind) => kind !== 'notify')]);
  const stillEmpty = tables
    .flatMap((table) => Object.entries(table.empty()))
    .filter(([field, empty]) => isDeepStrictEqual(state[field as keyof State], empty));
  // Private fields of classes cannot be compared; the bytes below cover them.
  expect(stillEmpty.map(([field]) => field)).toEqual(['idempotencyKeys']);
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(state))) builder.addPiece(piece);
  expect(builder.finish()).toEqual(state);
  expect(bytesOf(builder.finish())).toEqual(bytesOf(state));
});

test('a restore brings back the rows of every table that is restored, and raises all indexes', () => {
  const { state } = filled().fsm;
  const harness = new FsmHarness();
  // Enrolled hosts are restored only into a cluster with the same CA.
  harness.fsm.replace({ ...harness.fsm.state, caFingerprint: state.caFingerprint });
  restore(harness, state);
  // No incident counts as rejected, because the failed notifications are left out.
  const rejected = (of: State) =>
    [...of.notify.incidents.values()].filter(({ receipt }) => receipt?.rejectedNumber);
  expect([state, harness.fsm.state].map((each) => rejected(each).length)).toEqual([1, 0]);
  const changedByRestore = new Set([
    'index',
    'createIndex',
    'modifyIndex',
    'journalId',
    'revision',
    'rejectedNumber',
  ]);
  // These are merged by time: see `test/server/state/fsm/availability/record.slow.test.ts`.
  // A cluster keeps its own steps of the clock: see `clock.test.ts`.
  // Its subscribers have not heard what another cluster has announced.
  // Of the notifier's rows, it takes only the incidents. The others are for a restore on a new host.
  // A target keeps only remote agents: see `test/sim/remote/restored-backup.slow.test.ts`.
  const isCopied = ([kind]: StateRecord) =>
    kind === 'incident' ||
    (kind !== 'targetAgents' &&
      !['availability', 'clock', 'notify'].includes(recordKinds.get(kind)!.table.name));
  const rowsOf = (of: State) =>
    JSON.stringify(
      viewState(of).records.slice(1).filter(isRestored).filter(isCopied),
      (key, value) => (changedByRestore.has(key) ? undefined : value),
      1,
    );
  // A cron job that this cluster did not have counts from the restore.
  const withoutJobTimes = (rows: string) =>
    rows.replace(/"(created|changed)WallMs": \d+(?=,\s+"(changed|expected)WallMs)/g, '');
  expect(withoutJobTimes(rowsOf(harness.fsm.state))).toBe(withoutJobTimes(rowsOf(state)));
  const omitted = kindsOf(state).filter((kind) => !kindsOf(harness.fsm.state).includes(kind));
  expect(omitted).toEqual([
    'index',
    'agentRestart',
    'remoteSilence',
    'remoteOutage',
    'electedTerm',
    'leaderless',
    'votersIndex',
    'banned',
    'upgraded',
    'clock',
    'outage',
    'problemRecord',
    'flap',
    'queuedNotification',
    'failedNotification',
    'recentNotification',
    'receiverRecord',
    'notifierPosition',
    'announced',
    'serverWarning',
    'lockDelay',
    'restart',
    'tombstone',
    'earlierProblem',
    'failedStarts',
    'awaitedService',
    'retiringNode',
    'targetAgents',
    'forgottenTracks',
    'failingDependent',
    'timesBatchId',
    'restoring',
    'staged',
    'stagedKey',
    'keptMaintenance',
  ]);
  expect(changedTables(harness)).toHaveLength(tables.length);
});

/** A new cluster that has restored the snapshot of an older one. */
function moved(): { before: State; after: State } {
  const before = filled().fsm.state;
  before.events.logId = 'another log';
  const harness = new FsmHarness();
  restore(harness, before);
  return { before, after: harness.fsm.state };
}

test('a snapshot with rows that are older than its cluster can be restored', () => {
  const { after } = moved();
  expect(after.nodeExits.get('web-1')!.clusterMs).toBeLessThan(0);
  restore(new FsmHarness(), after);
});

test('a token has the same time left in the cluster that restores it', () => {
  const { before, after } = moved();
  const leftMs = ({ acl, clusterMs }: State) =>
    [...acl.tokens.values()].find(({ expiresWallMs }) => expiresWallMs !== null)!.expiresClusterMs! -
    clusterMs;
  expect(leftMs(before)).toBeGreaterThan(0);
  expect(leftMs(after)).toBe(leftMs(before));
});

test.each([
  [{ format: 1, level: 3 }, /format 1.*early development version/],
  [{ format: 5 }, /format 5.*early development version.*rollcall export/],
  [{ format: 9 }, /format 9.*Upgrade this server/],
  [{ level: 99 }, /needs command level 99.*upgrade/],
])('a snapshot with %j is not loaded and does not enter the Raft log', (fields, message) => {
  const [, head] = viewState(emptyState('log')).records[0]!;
  const records = [['head', { ...(head as object), ...fields }]] as const;
  expect(() => stateOf(records)).toThrow(message);
  expect(() => recordsIn(1, encode(records), commandLevels.supported)).toThrow(message);
});

test('a restore cannot omit the header with an empty first piece', () => {
  expect(() => recordsIn(1, encode([]), commandLevels.supported)).toThrow('expected a list of records');
});

test('records of an unknown table are not dropped', () => {
  const { records } = viewState(emptyState('log'));
  expect(() => stateOf([...records, ['quota', 1]])).toThrow(/unknown kind "quota".*Upgrade/);
});

test('a snapshot can be taken during the restore of 200,000 records', () => {
  const { state } = filled().fsm;
  for (let i = 0; i < 200_000; i++) state.pendingRestore!.records.push(['cursor', ['pager', i]]);
  expect(viewState(state).records.length).toBeGreaterThan(200_000);
});

test('a command raises the indexes of the tables that it changes', () => {
  const harness = filled();
  harness.commit({ kind: 'silence.remove', id: 'a' });
  expect(changedTables(harness)).toEqual(['silences']);
  harness.commit({ kind: 'silence.remove', id: 'a' });
  expect(changedTables(harness)).toEqual([]);
  harness.commit({ kind: 'cursor.put', name: 'pager', offset: 999 });
  expect(changedTables(harness)).toEqual([]);
  harness.alive('web-2');
  expect(changedTables(harness)).toEqual(['catalog']);
  harness.failed('web-2');
  expect(changedTables(harness)).toEqual(['catalog', 'nodeExits', 'problems']);
  harness.commit({ kind: 'node.reap', node: 'web-2', life: 1 });
  expect(changedTables(harness)).toEqual(['catalog', 'problems']);
  harness.commit({ kind: 'node.retire', node: 'web-2', isLeaving: false });
  expect(changedTables(harness)).toEqual(expect.arrayContaining(['nodeExits', 'problems']));
  expect([...harness.fsm.state.nodeExits.keys()]).toEqual(['web-1', 'db-4', 'db-2']);
});

test('an event that a table emits in reaction reaches earlier tables, within the same command', () => {
  const harness = filled();
  const last = tables.findLast(({ onEvent }) => onEvent !== undefined)!;
  const original = last.onEvent;
  onTestFinished(() => void Object.assign(last, { onEvent: original }));
  const onEvent: typeof original = (change, { Kind }) => {
    if (Kind === 'node.joined') change.emit({ Kind: 'node.reaped', Node: 'web-1' });
    return false;
  };
  Object.assign(last, { onEvent });
  const { offset } = harness.alive('web-2');
  expect(harness.events.at(-1)).toMatchObject({ Kind: 'node.reaped' });
  expect(harness.log.at(-1)!.Offset).toBe(offset);
  expect(harness.fsm.state.nodeExits.has('web-1')).toBe(false);
});
