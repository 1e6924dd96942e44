/** Reads of keys and of sessions. */

import type { KeyQuery, KeyRow, KeyRows, SessionQuery, SessionRow } from '../../../proto/rpc/rpc.ts';
import { filterSliced, forEachSliced, sortSliced } from '../../../proto/runtime/slices/lists.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { tableTopic } from '../fsm/change.ts';
import { keyTopic, valuesWithPrefix } from '../fsm/kv/key-store.ts';
import { sessionsOf } from '../fsm/kv/sessions.ts';
import { tableIndex } from '../fsm/state.ts';
import { prefixTopic } from './index-notifier.ts';
import type { Read } from './read.ts';

export const keyRead: Read<KeyQuery, KeyRows> = {
  table: 'kv',
  topics: (_, { of, key }) => [of === 'key' ? keyTopic(key) : prefixTopic(keyTopic(key))],
  index: ({ keys }, { of, key }) => (of === 'key' ? keys.indexOfKey(key) : keys.indexOfPrefix(key)),
  rows({ keys }, { of, key }, access) {
    if (of !== 'key' && !access.allowsAny('key:read')) {
      // All keys will be hidden, and one key is enough for `filterInSlices` to say so.
      const first = keys.rows.getPairOrNextHigher(key)?.[1];
      return { entries: first?.key.startsWith(key) ? [first] : [] };
    }
    if (of !== 'key') return { entries: valuesWithPrefix(keys.rows, key) };
    access.require('key:read', key);
    const row = keys.rows.get(key);
    return { entries: row === undefined ? [] : [row] };
  },
  // Nothing is filtered here: `rows` has already checked access to a single key, and `filterInSlices` handles
  // prefixes.
  filter: (_access, _query, rows) => ({ rows, isFiltered: false }),
  *filterInSlices(access, { key }, rows) {
    if (access.allowsPrefix('key:read', key)) return { rows, isFiltered: false };
    const entries = yield* filterSliced(rows.entries, (row) => access.allows('key:read', row.key));
    return { rows: { entries }, isFiltered: entries.length < rows.entries.length };
  },
  *select({ of, key: prefix, separator }, rows) {
    if (of === 'key') return rows;
    let newest = 0;
    let hasSurrogates = false;
    yield* forEachSliced(rows.entries, ({ key, modifyIndex }) => {
      newest = Math.max(newest, modifyIndex);
      hasSurrogates ||= /[\ud800-\udbff]/.test(key);
    });
    // The count and the newest index identify the result: any write raises the newest index, and a deletion
    // without a write lowers the count.
    const digest = `${rows.entries.length} ${newest}`;
    // Keys must be returned in the order of their UTF-8 bytes. The tree sorts them by UTF-16 code units,
    // which differs only if there are surrogate pairs.
    const entries = hasSurrogates ? yield* sortSliced(rows.entries, compareBytes) : rows.entries;
    return of === 'tree'
      ? { entries, digest }
      : { entries: [], names: yield* namesOf(entries, prefix, separator), digest };
  },
  isCheap: ({ of }) => of === 'key',
  // Count each key as one row, plus one more for each full kilobyte of its key and value.
  count: ({ entries, names = [] }) =>
    entries.reduce((sum, { key, value }) => sum + 1 + ((key.length + value.length) >> 10), names.length),
};

function compareBytes(a: KeyRow, b: KeyRow): number {
  return Buffer.compare(Buffer.from(a.key), Buffer.from(b.key));
}

function* namesOf(rows: readonly KeyRow[], prefix: string, separator: string): Work<string[]> {
  const names: string[] = [];
  yield* forEachSliced(rows, ({ key }) => {
    const at = separator === '' ? -1 : key.indexOf(separator, prefix.length);
    const name = at === -1 ? key : key.slice(0, at + separator.length);
    if (name !== names.at(-1)) names.push(name);
  });
  return names;
}

export const sessionRead: Read<SessionQuery, readonly SessionRow[]> = {
  table: 'session',
  topics: () => [tableTopic('sessions')],
  // A session never changes while it exists, so a query for one session uses its `createIndex`.
  index: (state, { of, name }) =>
    (of === 'id' ? state.sessions.get(name)?.createIndex : undefined) ?? tableIndex(state, 'sessions'),
  rows(state, { of, name }, access) {
    if (of === 'all' && !access.allowsAny('session:read')) {
      // All sessions will be hidden, and one session is enough for `filter` to say so.
      const [first] = state.sessions.values();
      return first === undefined ? [] : [first];
    }
    if (of === 'all') return [...state.sessions.values()];
    if (of === 'id') return state.sessions.has(name) ? [state.sessions.get(name)!] : [];
    return sessionsOf(
      state,
      (state.catalog.node(name) ?? state.catalog.nodeIgnoringCase(name))?.name ?? name,
    );
  },
  filter(access, _, all) {
    const rows = all.filter(({ node }) => access.allows('session:read', node));
    return { rows, isFiltered: rows.length < all.length };
  },
  select: (_, rows) => sortSliced(rows, (a, b) => (a.id < b.id ? -1 : 1)),
  isCheap: ({ of }) => of === 'id',
  count: (rows) => rows.length,
};
