/**
 * Works out what restoring a snapshot into a running cluster would change. The comparison runs the servers'
 * own code on copies of the compared tables, so it cannot disagree with the real restore about what is kept.
 */

import type { KeyRow } from '../../proto/rpc/rpc.ts';
import { forEachSliced } from '../../proto/runtime/slices/lists.ts';
import type { Work } from '../../proto/runtime/slices/scheduler.ts';
import type { AclToken } from '../../proto/schema/acl.ts';
import type { CheckRow } from '../../proto/schema/catalog.ts';
import type { RestoreChange, RestoreComparison } from '../../proto/schema/rpc/snapshots.ts';
import { cronCheckId } from '../state/fsm/applied/state.ts';
import { Change } from '../state/fsm/change.ts';
import type { StateRecord } from '../state/fsm/core-state.ts';
import { joinTokenState } from '../state/fsm/enrollment/rules.ts';
import { isSameData } from '../state/fsm/plain-data.ts';
import { restoreSnapshot } from '../state/fsm/restore-snapshot.ts';
import { lastEnd } from '../state/fsm/silences/table.ts';
import { recordKinds, StateBuilder } from '../state/fsm/snapshot.ts';
import type { State, TableName } from '../state/fsm/state.ts';
import { upgradeState } from '../state/upgrade/steps.ts';
import { partsOf } from './applied/notify-plan.ts';

/** One thing in the state. Things with the same `id` are compared by `content`. */
interface Item {
  readonly id: string;
  readonly name?: string;
  readonly details?: string;
  readonly content?: unknown;
}

const appliedItems = (kind: keyof State['applied']) => (state: State) =>
  [...state.applied[kind].values()].map(({ name, source }) => ({
    id: name,
    // A job that was removed and applied again has a new URL.
    content: [source, kind === 'cron_jobs' && state.cronRuns.get(name)?.secret],
  }));

/**
 * What is compared besides the keys. Tokens, join tokens and silences that have ended are left out, because
 * they have no effect.
 */
const kinds: Readonly<Record<string, (state: State, wallMs: number) => Item[]>> = {
  token: (state, wallMs) =>
    [...state.acl.tokens.values()]
      .filter(({ expiresWallMs }) => expiresWallMs === null || expiresWallMs > wallMs)
      .map((token) => ({
        id: token.accessorId,
        details: tokenText(state, token),
        content: contentOf(token),
      })),
  policy: ({ acl }) => [...acl.policies.values()].map(named),
  role: ({ acl }) => [...acl.roles.values()].map(named),
  'auth method': ({ acl }) => [...acl.authMethods].map(([id, row]) => ({ id, content: contentOf(row) })),
  'binding rule': ({ acl }) => [...acl.bindingRules].map(([id, row]) => ({ id, content: contentOf(row) })),
  'join token': ({ joinTokens }, wallMs) =>
    [...joinTokens]
      .filter(([, row]) => joinTokenState(row, wallMs) === 'valid')
      .map(([id, { role }]) => ({ id, details: `for the role ${role}` })),
  'cron job': appliedItems('cron_jobs'),
  target: appliedItems('targets'),
  'fleet check': appliedItems('fleet_checks'),
  'notification rule': ({ appliedNotify }) =>
    [...partsOf(JSON.parse(appliedNotify || '{}'))].map(([id, { value }]) => ({ id, content: value })),
  'status page key': ({ appliedStatusPage }) =>
    Object.entries(JSON.parse(appliedStatusPage || '{}')).map(([id, content]) => ({ id, content })),
  'notice for customers': ({ customerNotices }) =>
    [...customerNotices.values()].map(({ id, title }) => ({ id, name: title })),
  silence: ({ silences }, wallMs) =>
    [...silences.values()]
      .filter((silence) => lastEnd(silence) > wallMs)
      .map(({ id, by, reason }) => ({ id, details: `by ${by}: ${reason}` })),
  node: ({ catalog }) =>
    catalog
      .nodes()
      .filter(({ state, appliedAs }) => state !== 'left' && appliedAs === undefined)
      .map(({ name, address }) => ({ id: name, details: address })),
  session: ({ sessions }) => [...sessions.values()].map(({ id, node }) => ({ id, details: `on ${node}` })),
};

/** These tables hold most of a state, and do not decide what a restore does to the compared things. */
const ignoredTables: readonly TableName[] = [
  'problems',
  'notify',
  'availability',
  'responseTimes',
  'restore',
];

/** Whether `compareForRestore` needs this record. */
export function isCompared([kind, row]: StateRecord): boolean {
  // A cron job is only restored together with its check.
  if (kind === 'check') return (row as CheckRow).id === cronCheckId;
  if (kind === 'service' || kind === 'index') return false;
  const table = recordKinds.get(kind)?.table;
  return table === undefined || !ignoredTables.includes(table.name);
}

/** Compares the records of the running cluster with those of a snapshot. The changes are ordered by kind. */
export function* compareForRestore(
  currentRecords: Iterable<StateRecord>,
  savedRecords: Iterable<StateRecord>,
  wallMs: number,
): Work<RestoreComparison> {
  const { state, keys } = yield* comparedPart(currentRecords);
  const saved = yield* comparedPart(savedRecords);
  const isOtherCa = ![state.caFingerprint, ''].includes(saved.state.caFingerprint);
  const before = yield* itemsOf(state, wallMs);
  yield* restoreSnapshot(new Change(state, state.index + 1, wallMs), upgradeState(saved.state, state.level));
  const after = yield* itemsOf(state, wallMs);
  const changes: RestoreChange[] = [];
  for (const [kind, items] of before)
    yield* addChanges(changes, kind, items, after.get(kind)!, (item) => item);
  yield* addChanges(changes, 'key', keys, saved.keys, (row) => ({ id: row.key, content: contentOf(row) }));
  return { isOtherCa, changes };
}

/** The keys stay outside of the state, because there can be millions, and a restore simply replaces them. */
function* comparedPart(records: Iterable<StateRecord>): Work<{ state: State; keys: Map<string, KeyRow> }> {
  const builder = new StateBuilder();
  const keys = new Map<string, KeyRow>();
  yield* forEachSliced(records, (record) => {
    if (record[0] === 'key') keys.set((record[1] as KeyRow).key, record[1] as KeyRow);
    else if (isCompared(record)) builder.share(record);
  });
  return { state: upgradeState(builder.finish()), keys };
}

function* itemsOf(state: State, wallMs: number): Work<Map<string, Map<string, Item>>> {
  const items = new Map<string, Map<string, Item>>();
  for (const [kind, list] of Object.entries(kinds)) {
    yield;
    items.set(kind, new Map(list(state, wallMs).map((item) => [item.id, item])));
  }
  return items;
}

function* addChanges<Row>(
  changes: RestoreChange[],
  Kind: string,
  before: ReadonlyMap<string, Row>,
  after: ReadonlyMap<string, Row>,
  itemOf: (row: Row) => Item,
): Work<void> {
  const add = (Effect: RestoreChange['Effect'], row: Row) => {
    const { id, name = id, details = '' } = itemOf(row);
    changes.push({ Effect, Kind, Name: name, Details: details });
  };
  yield* forEachSliced(after, ([id, row]) => {
    if (!before.has(id)) add('returns', row);
  });
  yield* forEachSliced(before, ([id, row]) => {
    if (!after.has(id)) add('disappears', row);
  });
  yield* forEachSliced(after, ([id, row]) => {
    const old = before.get(id);
    if (old !== undefined && !isSameData(itemOf(old).content, itemOf(row).content)) add('changes', row);
  });
}

function named(row: { readonly id: string; readonly name: string }): Item {
  return { id: row.id, name: row.name, content: contentOf(row) };
}

/** Returns a row without the fields that a restore sets anew. */
function contentOf(row: object): unknown {
  return { ...row, createIndex: 0, modifyIndex: 0, expiresClusterMs: 0 };
}

/** Returns the description of a token and its rights, such as `deploy (global-management)`. */
function tokenText({ acl }: State, token: AclToken): string {
  const rights = [
    ...token.policyIds.flatMap((id) => acl.policies.get(id)?.name ?? []),
    ...(token.roleIds ?? []).flatMap((id) => acl.roles.get(id)?.name ?? []),
  ];
  return [token.description, rights.length === 0 ? '' : `(${rights.join(', ')})`].join(' ').trim();
}
