/** RPC methods for the notices that editors post on the status page. */

import { makeUuid } from '../../../../proto/parse/uuid.ts';
import { customerNoticesRpc } from '../../../../proto/schema/rpc/customer-notices.ts';
import type { Notice } from '../../../../proto/schema/status-page.ts';
import { isoTime } from '../../../../proto/time/iso-time.ts';
import { invalidFields } from '../../../leader/applied/edit-plan.ts';
import type { CustomerNotice } from '../../../state/fsm/notify/customer-notices.ts';
import { defineMethods, leaderRead, type MethodRequest } from '../method.ts';
import { authorOf } from './definitions.ts';
import { editors } from './editor-access.ts';

// A second attempt would post the notice twice, or report a conflict with the first one.
const write = { access: editors, ...leaderRead, idempotency: 'notIdempotent' } as const;

export const customerNoticeMethods = defineMethods(customerNoticesRpc, {
  'customerNotice.list': {
    access: editors,
    ...leaderRead,
    handle: (_, { consensus }) => ({
      HasPage: consensus.fsm.state.appliedStatusPage !== '',
      Notices: Array.from(consensus.fsm.state.customerNotices.values(), (row) => ({
        ...publishedNotice(row),
        ChangedBy: row.by,
        Revision: row.revision,
      })),
    }),
  },
  'customerNotice.put': {
    ...write,
    handle: async (
      { notice: { Kind: kind = 'incident', Title: title, Text: text, Start, End }, seen, by, newId },
      request,
    ) => {
      const { consensus, context } = request;
      const nowWallMs = Math.floor(consensus.now().wallMs);
      // The form has only minutes, so an end in the same minute must not be before the start.
      const startWallMs = Start === 'now' ? nowWallMs - (nowWallMs % 60_000) : Date.parse(Start);
      const endWallMs = End === '' ? null : End === 'now' ? nowWallMs : Date.parse(End);
      if (endWallMs !== null && endWallMs < startWallMs)
        throw invalidFields([{ path: ['End'], message: 'must not be before the start' }]);
      const { id, revision } = seen ?? { id: newId ?? makeUuid(context.random), revision: 0 };
      const content = { title, text, startWallMs, endWallMs, ...(kind !== 'incident' && { kind }) };
      await consensus.raftNode.propose({ ...editBy(request, by), id, revision, content });
      return { id };
    },
  },
  'customerNotice.remove': {
    ...write,
    handle: async ({ seen, by }, request) => {
      await request.consensus.raftNode.propose({ ...editBy(request, by), ...seen, content: null });
      return {};
    },
  },
});

function editBy(request: MethodRequest, by: string) {
  return { kind: 'customerNotice.put', author: authorOf(request, by) } as const;
}

/** Returns what visitors may see of a notice, which does not include its author. */
export function publishedNotice(row: CustomerNotice): Notice {
  return {
    ID: row.id,
    Kind: row.kind ?? 'incident',
    Title: row.title,
    Text: row.text,
    Start: isoTime(row.startWallMs),
    End: isoTime(row.endWallMs),
    Updated: isoTime(row.updatedWallMs),
  };
}
