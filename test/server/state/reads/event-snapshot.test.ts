/** A snapshot and the later events give the next snapshot, under every filter and for every token. */
import { describe, expect, test } from 'vitest';
import { Access, fullAccess } from '../../../../proto/acl/access.ts';
import { Authorizer } from '../../../../proto/acl/authorizer.ts';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import type { EventFilter } from '../../../../proto/rpc/rpc.ts';
import type { JournalRecord } from '../../../../proto/schema/journal.ts';
import { catalogRead } from '../../../../server/state/reads/catalog.ts';
import { eventSnapshotRead } from '../../../../server/state/reads/event-snapshot.ts';
import { randomFilter } from '../../../sim/checkers/random-filters.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { checkOf, FsmHarness, identityOf, put, serviceOf, turned } from '../../fsm-harness.ts';
import { receivedOf, StateSubscriber, snapshotOf } from '../state-subscriber.ts';
import { RandomChanges, words } from './random-changes.ts';

const readsShopOnWeb = new Access(
  new Authorizer(
    [
      { resource: 'node', name: 'web-', isPrefix: true, access: 'read' },
      { resource: 'service', name: 'shop', isPrefix: false, access: 'read' },
    ],
    'deny',
  ),
  'a',
  '',
);

const seeds = Number(process.env.ROLLCALL_SNAPSHOT_SEEDS ?? 6);

test('subscribers with random filters and tokens follow random changes, however late they read', () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= seeds; seed++) {
    const random = new SeededRandom(`snapshots ${seed}`);
    const harness = new FsmHarness();
    const changes = new RandomChanges(harness, random);
    const subscribers = Array.from(
      { length: 15 },
      () =>
        new StateSubscriber(
          harness.fsm,
          randomFilter(random, words),
          random.chance(0.2) ? readsShopOnWeb : fullAccess,
        ),
    );
    for (let step = 0; step < 200; step++) {
      changes.next();
      for (const subscriber of subscribers.filter(() => random.chance(0.1))) {
        const difference = subscriber.catchUp(harness.log);
        if (difference !== '') expect.fail(`seed ${seed}, step ${step}, ${subscriber}: ${difference}`);
      }
    }
    for (const { Kind, Cause, Unlisted } of harness.log)
      kinds.add(`${Kind} ${Unlisted ? 'unlisted' : Cause}`.trim());
  }
  expect([...kinds]).toEqual(
    expect.arrayContaining([
      ...['node.updated', 'service.updated', 'check.updated check', 'check.updated cascade'],
      ...['check.changed unlisted', 'check.added cascade', 'service.registered raft'],
      ...['maintenance.started cascade', 'maintenance.ended cascade', 'service.deregistered cascade'],
    ]),
  );
});

const filterWith = (parts: Partial<EventFilter>): EventFilter => ({ ...everyEvent, ...parts });
const labelled = (team: string) => checkOf('http', { definition: { Labels: { team } } });
const at = (revision: number) => ({ revision, observedAtWallMs: 0 });
const putShop = (revision: number, tags: string[] = []): JournalRecord => ({
  kind: 'service.put',
  ...at(revision),
  service: serviceOf('shop', { tags }),
});
const shutDown = (harness: FsmHarness) =>
  harness.commit({ kind: 'node.left', node: 'web-1', life: 1, cause: 'leave' });

function received(harness: FsmHarness, parts: Partial<EventFilter>): string[] {
  return receivedOf(harness.fsm, harness.log, filterWith(parts)).map(({ Kind, To, Unlisted }) =>
    [Kind, To, Unlisted && 'unlisted'].filter(Boolean).join(' '),
  );
}

describe.each<[string, Partial<EventFilter>, (harness: FsmHarness) => void, RegExp]>([
  [
    'a check with a label is removed',
    { labels: ['team=shop'] },
    (harness) => harness.journal('web-1', [{ kind: 'check.remove', ...at(2), check: 'http' }]),
    /check web-1\/http is passing .* should be gone/,
  ],
  ['a host is shut down', {}, shutDown, /check web-1\/http is passing .* should be gone/],
  [
    'a result comes before the registration of its service',
    {},
    (harness) => {
      const result = { ...turned(2, 'port', 'passing'), service: { id: 'shop', name: 'shop' } };
      harness.journal('web-1', [result as JournalRecord, putShop(3)]);
    },
    /check web-1\/port comes before its service/,
  ],
])('%s', (_, parts, change, faultAtLevel8) => {
  function differenceAt(level?: number): string {
    const harness = new FsmHarness(level);
    harness.journal('web-1', [put(1, labelled('shop'))]);
    const subscriber = new StateSubscriber(harness.fsm, {
      filter: filterWith(parts),
      hasServices: !parts.labels,
    });
    change(harness);
    return subscriber.catchUp(harness.log);
  }

  test('the copy follows', () => expect(differenceAt()).toBe(''));
  test('the checker finds that it did not under the rules of 2.0', () =>
    expect(differenceAt(8)).toMatch(faultAtLevel8));
});

test('a check that gets another label leaves one filter and enters another, also for a later reader', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [put(1, labelled('shop')), put(2, labelled('ops')), turned(3, 'http', 'warning')]);
  shutDown(harness);
  expect(received(harness, { labels: ['team=shop'] })).toEqual([
    'check.added passing',
    'check.updated passing unlisted',
  ]);
  expect(received(harness, { labels: ['team=ops'] })).toEqual([
    'check.updated passing',
    'check.changed warning',
    'check.removed',
  ]);
});

test('a filter by status gets the end of that status, unless it asks for single kinds or for an output', () => {
  const harness = new FsmHarness();
  harness.journal('web-1', [
    put(1, checkOf('http')),
    turned(2, 'http', 'critical'),
    turned(3, 'http', 'passing'),
  ]);
  const failure = 'check.changed critical';
  expect(received(harness, { statuses: ['critical'] })).toEqual([failure, 'check.changed passing unlisted']);
  expect(received(harness, { statuses: ['critical'], kinds: ['check.changed'] })).toEqual([failure]);
  expect(received(harness, { expression: 'To == "critical" and Output matches "run"' })).toEqual([failure]);
});

test('maintenance goes on during a reboot, and ends when the host is no longer expected back', () => {
  const harness = new FsmHarness();
  const definition = { Labels: { source: 'command' } };
  harness.journal('web-1', [
    put(1, checkOf('_node_maintenance', { type: 'maintenance', status: 'critical', definition })),
  ]);
  shutDown(harness);
  expect(snapshotOf(harness.fsm, everyEvent).Checks).toMatchObject([{ RollcallStatus: 'maintenance' }]);
  harness.alive('web-1');
  harness.commit({ kind: 'node.left', node: 'web-1', life: 2, cause: 'leave' });
  expect(received(harness, { kinds: ['maintenance.*'] })).toEqual(['maintenance.started maintenance']);
  harness.commit({ kind: 'node.retire', node: 'web-1', isLeaving: false });
  expect(received(harness, { kinds: ['maintenance.*'] }).slice(1)).toEqual(['maintenance.ended']);
});

test('the tags of a remote host select its services, although the snapshot hides them', () => {
  const harness = new FsmHarness();
  new RandomChanges(harness, new SeededRandom(1));
  harness.journal('till-1', [putShop(1, ['blue'])]);
  const filter = filterWith({ tags: ['blue'], sites: ['lisbon'] });
  expect(snapshotOf(harness.fsm, filter, fullAccess, eventSnapshotRead(catalogRead)).Services).toEqual([
    { Node: 'till-1', ServiceID: 'shop', ServiceName: 'shop', ServiceTags: [] },
  ]);
});

test('a target is in the site of the host that checks it or on which it depends', () => {
  const harness = new FsmHarness();
  new RandomChanges(harness, new SeededRandom(1));
  harness.alive('till-1');
  const inLisbon = () =>
    snapshotOf(harness.fsm, filterWith({ sites: ['lisbon'] })).Nodes.map(({ Node }) => Node);
  const define = (more: object) =>
    harness.define({
      targets: [{ name: 'blog', checks: [{ id: 'port', tcp: 'blog:80', interval: '5s', ...more }] }],
    });
  define({ depends_on: [{ node: 'till-1' }] });
  expect(inLisbon()).toEqual(['blog', 'lisbon', 'till-1']);
  define({});
  expect(inLisbon()).toEqual(['lisbon', 'till-1']);
  harness.commit({ kind: 'targets.assign', moves: [['blog', ['till-1']]] });
  expect(inLisbon()).toEqual(['blog', 'lisbon', 'till-1']);
});

test('the finalization keeps the sites of the nodes, and only later events have a scope', () => {
  const harness = new FsmHarness(8);
  const identity = { ...identityOf('web-1'), meta: { site: 'porto' } };
  harness.commit({ kind: 'node.alive', identity, incarnation: 1 });
  const inPorto = () => snapshotOf(harness.fsm, filterWith({ sites: ['porto'] })).Nodes;
  const before = inPorto();
  harness.commit({ kind: 'level.raise', level: 9 });
  expect([before.length, inPorto()]).toEqual([1, before]);
  harness.failed('web-1');
  expect(harness.log.map(({ Scope }) => Scope)).toEqual([undefined, { Site: 'porto' }]);
  expect(received(harness, { sites: ['porto'] })).toEqual(['node.joined alive', 'node.failed failed']);
});
