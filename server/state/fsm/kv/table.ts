/** The key/value store. Its rules are in `server/state/fsm/kv/`. */
import * as z from 'zod';
import { keyRow } from '../../../../proto/schema/rpc/kv.ts';
import { count, defineTable } from '../table.ts';
import { KeyStore } from './key-store.ts';
import type { KeysState } from './state.ts';
import { applyTransaction, transactionBody } from './transaction.ts';

export const keysTable = defineTable({
  name: 'keys',
  empty: (): KeysState => ({ keys: new KeyStore() }),
  records: {
    key: {
      schema: keyRow,
      save: ({ keys }) => keys.frozenRows(),
      isImmutable: true,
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
  /**
   * Replaces all keys with those of the snapshot. They get the Raft index of the restore, so that no index
   * goes backwards and every `cas` with an older index fails.
   */
  restore({ state, index }, saved) {
    saved.keys.setAllIndexes(index);
    state.keys = saved.keys;
  },
  commands: {
    'kv.write': { schema: transactionBody, apply: applyTransaction },
  },
});
