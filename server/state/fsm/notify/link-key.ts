/** The key that signs the links in notifications, and the indexes that the leader sends to agents. */
import * as z from 'zod';
import { boundedName } from '../../../../proto/schema/bounded.ts';
import type { Change } from '../change.ts';
import { type ApplyResult, unchanged } from '../outcome.ts';
import { defineTable } from '../table.ts';

export interface LinkKeyState {
  /** The signing key; '' until a leader has created it. It is a secret and must never be shown. */
  linkKey: string;
}

const linkKeyBody = z.object({ key: boundedName });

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
    'notify.linkKey': { schema: linkKeyBody, apply: applyLinkKey },
  },
});

/** Stores the signing key unless one exists already, so that the links in old notifications remain valid. */
function applyLinkKey({ state }: Change<LinkKeyState>, { key }: z.infer<typeof linkKeyBody>): ApplyResult {
  if (state.linkKey !== '') return unchanged;
  state.linkKey = key;
  return {};
}
