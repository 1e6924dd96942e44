/** The key that signs the links in notifications. */
import { z } from 'zod';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { defineTable } from '../table.ts';

export interface LinkKeyState {
  /** '' until a leader has created it. Must not be shown. */
  linkKey: string;
}

export const linkKeyTable = defineTable({
  name: 'linkKey',
  empty: (): LinkKeyState => ({ linkKey: '' }),
  records: {
    linkKey: {
      schema: z.string(),
      save: ({ linkKey }) => (linkKey === '' ? [] : [linkKey]),
      load(state, key) {
        state.linkKey = key;
      },
    },
  },
  restore({ state }, saved) {
    state.linkKey ||= saved.linkKey;
  },
  commands: {
    'notify.linkKey': { level: 1, version: 1, apply: applyLinkKey },
  },
});

/** The first key stays, so that links in old messages remain valid. */
function applyLinkKey({ state }: Change<LinkKeyState>, { key }: { key: string }): ApplyResult {
  if (state.linkKey !== '') return unchanged;
  state.linkKey = key;
  return {};
}
