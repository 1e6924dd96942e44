/** The key/value store. Its rules are in `server/kv/`. */
import { z } from 'zod';
import { keyRow } from '../../../proto/schema/rpc/kv.ts';
import { KeyStore } from '../../kv/key-store.ts';
import type { KeysState } from '../../kv/state.ts';
import { applyTransaction } from '../../kv/transaction.ts';
import { count, defineTable } from '../table.ts';

export const keysTable = defineTable({
  name: 'keys',
  empty: (): KeysState => ({ keys: new KeyStore() }),
  records: {
    key: {
      schema: keyRow,
      save: ({ keys }) => keys.rows.valuesArray(),
      load: ({ keys }, row) => keys.load(row),
    },
    tombstone: {
      schema: z.tuple([z.string(), count]),
      save: ({ keys }) => keys.tombstones(),
      load: ({ keys }, row) => keys.addTombstone(...row),
      isRestored: false,
    },
    tombstoneFloor: {
      schema: count,
      save: ({ keys }) => (keys.floor === 0 ? [] : [keys.floor]),
      load({ keys }, floor) {
        keys.floor = floor;
      },
      isRestored: false,
    },
  },
  /** The saved keys replace all others. They get the index of the restore, so that no index goes back and every `cas` from before fails. */
  restore({ state, index }, saved) {
    saved.keys.rows.editAll((_key, row) => ({ value: { ...row, createIndex: index, modifyIndex: index } }));
    saved.keys.floor = index;
    state.keys = saved.keys;
  },
  commands: {
    'kv.write': { level: 1, version: 1, apply: applyTransaction },
  },
});
